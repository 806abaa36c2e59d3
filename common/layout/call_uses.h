/*
 * Finds the output columns that depend on each call of an aggregate. That identifies a call whose
 * argument was edited: in `ROUND(SUM(x), 2) AS total`, it is the SUM that is rounded into `total`.
 *
 * An output column is an input column of a sink or of a user's stateful code.
 *
 * Pure; any thread. Results are allocated in the arena.
 */
#ifndef WEIR_COMMON_LAYOUT_CALL_USES_H
#define WEIR_COMMON_LAYOUT_CALL_USES_H

#include "common/layout/row_flow.h"

struct weir_call_use {
    const char *column; /* NULL: a filter uses the call, as in HAVING */
    uint64_t output;    /* the kin of the column's operator; 0 if only one graph has it, as after a rename */
    uint64_t context;   /* a hash of the expression around the call */
};

struct weir_call_uses {
    struct weir_call_use *items;
    uint32_t count;
};

/* Returns an item for each call. `other` is a node of the graph to compare with. It traces the graph once per call. */
struct weir_call_uses *weir_call_uses_find(const struct weir_flow_node *aggregate, const struct weir_flow_node *other,
                                           struct weir_arena *arena);

/* Removes the uses that the call's successor still has, because no other call can take those places. */
void weir_call_uses_remove(struct weir_call_uses *saved, struct weir_call_uses continued);

/* The name of a column that depends on both calls, or NULL. */
const char *weir_call_uses_shared_column(struct weir_call_uses saved, struct weir_call_uses now);

bool weir_call_uses_share_filter(struct weir_call_uses saved, struct weir_call_uses now);

/* True if the new call has exactly the saved one's place in all columns that they share, of which one
 * belongs to an output of both graphs. A call that feeds no column must have the same place in a filter. */
bool weir_call_uses_agree(struct weir_call_uses saved, struct weir_call_uses now);

#endif
