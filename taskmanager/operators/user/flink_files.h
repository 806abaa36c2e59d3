/*
 * Serves a chain's READ of a piece of Flink's savepoint (common/plan/flink_start.h). The file is read
 * on the executor, since it may lie on S3. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_FLINK_FILES_H
#define WEIR_TASKMANAGER_OPERATORS_USER_FLINK_FILES_H

#include "common/store/flink_savepoint.h"
#include "taskmanager/io/conn_ctx.h"

/* Zeroed at first. */
struct weir_flink_files {
    struct weir_work work; /* first member */
    struct weir_flink_savepoint savepoint;
    char *name;
    uint64_t offset, bytes_max;
    struct weir_buf *reply;
    struct weir_error failure;
};

/* No read is in flight. */
void weir_flink_files_fini(struct weir_flink_files *files);

/* True if a READ asks for a file, and not for the chain's state. */
bool weir_flink_files_are_asked_for(struct weir_slice request);

/* `reply` is empty, and belongs to the executor until weir_flink_files_check no longer returns AGAIN.
 * CORRUPT: the request is malformed, or the job names no savepoint of Flink. */
enum weir_rc weir_flink_files_begin_read(struct weir_flink_files *files, const struct weir_conn_ctx *conn, struct weir_slice request,
                                         struct weir_buf *reply, struct weir_error *err) WEIR_CHECKED;

/* AGAIN: a read is in flight, and its end wakes the task. Otherwise the outcome of the last read, if any. */
enum weir_rc weir_flink_files_check(const struct weir_flink_files *files, struct weir_error *err) WEIR_CHECKED;

#endif
