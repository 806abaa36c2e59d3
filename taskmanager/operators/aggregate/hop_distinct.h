/*
 * COUNT(DISTINCT) over hopping windows, with two state entries for a value instead of one for each window.
 *
 * The windows are cut into *blocks* of size / slide. A row is in at least that many consecutive windows:
 * the last ones of one block, and the first ones of the next. So the windows of a block that lack a
 * value are one range, which each row can only narrow, in whatever order the rows arrive.
 *
 * Each call has two states. Their space is the end of a block's last window.
 *
 *     group | value -> u16 leading windows that have the value | u16 trailing ones
 *     group         -> u32 count for each window
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_AGGREGATE_HOP_DISTINCT_H
#define WEIR_TASKMANAGER_OPERATORS_AGGREGATE_HOP_DISTINCT_H

#include "taskmanager/operators/aggregate/agg_keys.h"
#include "taskmanager/operators/aggregate/window_output.h"

struct weir_hop_distinct;

/* Declares the states, in `open`. Returns NULL if no call is DISTINCT, and all functions accept that. */
struct weir_hop_distinct *weir_hop_distinct_create(const struct weir_op *op, const struct weir_agg_set *set, struct weir_slices slices);
void weir_hop_distinct_destroy(struct weir_hop_distinct *hop);

/* Adds the set's begun batch. The windows that end up to fired_ms have fired. RESOURCE, CORRUPT. */
enum weir_rc weir_hop_distinct_add(struct weir_hop_distinct *hop, const struct weir_agg_rows *rows, int64_t fired_ms,
                                   struct weir_arena *arena, struct weir_error *err) WEIR_CHECKED;

/* These read one window. Its groups are asked for in the order of walks, and each result is valid until the next. */
void weir_hop_distinct_begin_window(struct weir_hop_distinct *hop, int64_t end_ms);
struct weir_window_counts weir_hop_distinct_read(struct weir_hop_distinct *hop, const struct weir_state_entry *group);

/* Ends the reading, if any, and drops the blocks whose windows all end up to end_ms. */
void weir_hop_distinct_drop(struct weir_hop_distinct *hop, int64_t end_ms);

#endif
