/*
 * Decides whether one operator can take over the state of another. What a state holds, its layout,
 * follows from the operator's specification, so a savepoint needs no other description than its graph.
 *
 * [LAYOUT-1] Keys and stored rows must have the same meanings in the same order, and the same bytes.
 *     A VARCHAR may grow and a DECIMAL may get digits.
 * [LAYOUT-2] Aggregates are found by meaning, so they may be added, removed and reordered. Their
 *     arguments may widen, since accumulators have the widest type anyway.
 * [LAYOUT-3] An aggregate cannot be added over updated rows: it would take back rows it never got.
 * [LAYOUT-4] The fields and maps of a process function are found by name. They may be added,
 *     removed (USERSTATE-2) and reordered, and their values may widen. So may the columns of the
 *     rows that wait for its ORDER BY.
 * [LAYOUT-5] The columns of a MERGE are found by name, too, and only its key must stay as it is.
 * [LAYOUT-6] Over insert-only input, an aggregate without DISTINCT keeps its accumulator when its
 *     argument is edited, if it has the same function and the same place in the output (call_uses.h).
 * [LAYOUT-7] An existing output column never restarts without the user's consent. Over insert-only
 *     input, the other aggregates of its operator then keep their accumulators.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_LAYOUT_STATE_LAYOUT_H
#define WEIR_COMMON_LAYOUT_STATE_LAYOUT_H

#include "common/layout/row_flow.h"
#include "common/plan/spec_keys.h"

#define WEIR_NO_CALL UINT32_MAX

struct weir_layout_change {
    const char *obstacle;  /* why the state cannot be taken over, with the field and both types; or NULL */
    const char *notes;     /* what is converted, for people; NULL if nothing is */
    const char *restarts;  /* (LAYOUT-7) which existing columns restart, and why; or NULL */
    const uint32_t *calls; /* of an aggregate: for each call the saved one, or WEIR_NO_CALL */
};

/* Everything in the result lies in the arena. */
struct weir_layout_change weir_layout_compare(const struct weir_flow_node *saved, const struct weir_flow_node *node,
                                              struct weir_arena *arena);

/* The rows of an input as the state sees them, and their keys. `schema` is NULL if there is no such input. */
struct weir_layout_input {
    const struct weir_schema *schema;
    struct weir_spec_keys keys;
};

struct weir_layout_input weir_layout_input(const struct weir_opspec *op, uint32_t input);

/* True if an operator with state keeps it by key groups. The others talk to the outside. */
bool weir_layout_is_keyed(const struct weir_opspec *op);

/* The first DISTINCT call with the same argument as this DISTINCT call. They all share one state. */
uint32_t weir_layout_first_distinct(const struct weir_opspec *op, uint32_t call);

/* The operator in a few words, without the options of its table: "GROUP_AGG by (id)". */
const char *weir_layout_title(const struct weir_flow_node *node, struct weir_arena *arena);

#endif
