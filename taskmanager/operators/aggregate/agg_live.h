/*
 * The live values of a call whose accumulator cannot take rows back, such as MAX over updates.
 * Inserts go to the accumulator as usual. A group that has lost a value gets its accumulator anew,
 * once for each batch, from as few live values as the function reads.
 *
 * The state is a MAP by group. A value is stored as a row key.
 *
 *     MIN, MAX:   sort key of the value  -> the value, with its weight
 *     others:     'A' | arrival          -> the value
 *                 'V' | value | arrival  -> nothing; a retraction removes the first of these
 *                 'V' | value            -> nothing, with the weight of retractions that came early
 *
 * With packs_values, MIN and MAX of one column share a state. An integer, decimal or time is then stored
 * only as its order: 0x80 + n, or 0x7f - n if it is negative, and its n significant bytes in big endian.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_AGGREGATE_AGG_LIVE_H
#define WEIR_TASKMANAGER_OPERATORS_AGGREGATE_AGG_LIVE_H

#include "taskmanager/operators/aggregate/agg_feed.h"

struct weir_agg_live {
    const struct weir_op *op;
    uint32_t call, column;
    const struct weir_agg *agg;
    struct weir_state *state;
    const struct weir_agg_live *owner; /* the earlier call whose state this is, or NULL */
    uint32_t packed_width;             /* of a value that is stored only as its order, or 0 */
    struct weir_agg_picks added, lost; /* of the present batch */
    int64_t arrivals;
    struct weir_schema *schema; /* of the value alone */
    struct weir_state_scan scan;
    struct weir_buf order;
};

/* The first call that shares its values with this one, which may be the call itself. */
uint32_t weir_agg_live_owner(const struct weir_opspec *spec, uint32_t call);

/* Declares the state in `open`, unless an owner is given. `live` must not move afterwards. */
void weir_agg_live_init(struct weir_agg_live *live, const struct weir_op *op, uint32_t call, const struct weir_agg_live *owner);
void weir_agg_live_fini(struct weir_agg_live *live); /* accepts zeroed */

/* Applies the call's picks to the state and narrows them to the values that were added. out_lost
 * gets the rows by which a group has lost one. An owner comes first. RESOURCE, CORRUPT. */
enum weir_rc weir_agg_live_apply(struct weir_agg_live *live, const struct weir_agg_feed *feed,
                                 struct weir_agg_picks *out_lost, struct weir_error *err) WEIR_CHECKED;

/* Computes the accumulators of the groups of these rows anew. RESOURCE, CORRUPT, DATA. */
enum weir_rc weir_agg_live_rebuild(struct weir_agg_live *live, const struct weir_agg_feed *feed,
                                   struct weir_agg_picks lost, struct weir_error *err) WEIR_CHECKED;

#endif
