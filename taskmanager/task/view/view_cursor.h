/*
 * Reads rows of a materialized view from a checkpoint's files, in batches: those of some keys, or all.
 * No task of the view's job takes part. The same options give the same rows in the same order, and a
 * file that is missing or damaged is an error. Calls block. One thread at a time.
 */
#ifndef WEIR_TASKMANAGER_TASK_VIEW_VIEW_CURSOR_H
#define WEIR_TASKMANAGER_TASK_VIEW_VIEW_CURSOR_H

#include "common/layout/state_key.h"
#include "common/plan/view_table.h"
#include "proto/ckpt_codec.h"
#include "taskmanager/state/query/run_index.h"
#include "taskmanager/task/snap_file.h"

struct weir_view_checkpoint {
    const struct weir_ckpt_manifest *manifest;
    const char *dir;
    struct weir_view_layout layout;
    const struct weir_query_io *io; /* only keys need its cache */
};

/* Reads one task's file. The result points into `file` and the arena. */
enum weir_rc weir_view_read_task(const struct weir_view_checkpoint *checkpoint, uint32_t task, struct weir_buf *file,
                                 struct weir_arena *arena, struct weir_snap *out_snap, struct weir_error *err) WEIR_CHECKED;

/* What is pointed to outlives the cursor. */
struct weir_view_cursor_options {
    struct weir_view_checkpoint checkpoint;
    const struct weir_table_spec *table; /* batches have its stored columns */
    const struct weir_state_keys *keys;  /* NULL: all rows of the saved subtasks first, first + step, and so on */
    uint32_t first, step;
    struct weir_mem *mem;
};

struct weir_view_cursor;

struct weir_view_cursor *weir_view_cursor_create(const struct weir_view_cursor_options *options);
void weir_view_cursor_destroy(struct weir_view_cursor *cursor); /* accepts NULL */

/* Gives the caller a batch. END. No call follows an error. */
enum weir_rc weir_view_cursor_next(struct weir_view_cursor *cursor, struct weir_batch **out_batch, struct weir_error *err) WEIR_CHECKED;

#endif
