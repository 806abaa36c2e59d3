/*
 * Lets the operator directly before a RECALL read the results that it has given earlier rows, so that
 * an update with unchanged arguments needs no new call. The task's thread.
 *
 * [RECALL-2] A result passes only from the old row of an update to its new row. If it is not found, as
 *     after a TTL, the call is made again.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_RECALL_H
#define WEIR_TASKMANAGER_OPERATORS_RECALL_H

#include "taskmanager/operators/op.h"

/* In both functions the batch needs only the RECALL's key columns. They return an item for each
 * logical row, in the arena. */
const struct weir_slice *weir_recall_keys(const struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena);

/* The stored row (rowbytes.h) of each retraction whose key has exactly one; else empty. The RECALL is between events. */
const struct weir_slice *weir_recall_find(struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena);

#endif
