/*
 * Finds the offset that a job from a savepoint adds to its checkpoint ids for a Flink program. Flink's
 * sinks need ids that only rise, and that are the same in all chains. So every task takes the greatest
 * id that any saved chain has seen, whether or not the new job has that chain. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_TASK_SAVEPOINT_ID_OFFSET_H
#define WEIR_TASKMANAGER_TASK_SAVEPOINT_ID_OFFSET_H

#include "taskmanager/task/savepoint/saved_parts.h"

/* Zeroed at first. The owner finishes `parts`. */
struct weir_id_offset {
    uint64_t value;
    struct weir_saved_parts parts;
    uint32_t vertex, op; /* the saved operator that is read next */
    bool is_reading;
};

/* OK: `value` is final. AGAIN: a file is being read. CORRUPT, IO. */
enum weir_rc weir_id_offset_step(struct weir_id_offset *offset, const struct weir_savepoint *savepoint, const struct weir_conn_ctx *ctx,
                                 struct weir_error *err) WEIR_CHECKED;

#endif
