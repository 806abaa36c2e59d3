/*
 * Lets the operator directly before a RECALL read the results that it has given earlier rows, so that
 * an update with unchanged arguments needs no new call. The task's thread.
 *
 * [RECALL-2] A result passes only from the old row of an update to its new row. If it is not found, as
 *     after a TTL, the call is made again.
 * [RECALL-3] A filter or a shuffle can put one row's -U directly before another row's +U. The two count as
 *     one update only if the input has a unique key, and they agree in it.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_RECALL_H
#define WEIR_TASKMANAGER_OPERATORS_RECALL_H

#include "taskmanager/operators/op.h"

/* (RECALL-3) True if the logical row is the new row of an update. The batch has only the columns that are not recalled. */
bool weir_recall_ends_update(const struct weir_op *op, const struct weir_batch *batch, uint32_t row);

/* In the next two functions the batch needs only the RECALL's key columns. They return an item for each
 * logical row, in the arena. */
const struct weir_slice *weir_recall_keys(const struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena);

/* The stored row (rowbytes.h) of each retraction whose key has exactly one; else empty. The RECALL is between events. */
const struct weir_slice *weir_recall_find(struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena);

#endif
