/*
 * Writes lines to the process's standard output or standard error, without blocking the task. Lines
 * of different writers are never mixed. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_IO_STD_WRITER_H
#define WEIR_TASKMANAGER_IO_STD_WRITER_H

#include "taskmanager/io/out_buffer.h"

#include <stdio.h>

struct weir_std_writer {
    struct weir_out_buffer out; /* the owner appends whole lines to out.fill */
    FILE *stream;
};

/* `ctx` outlives the writer. Its task is woken after each write. */
void weir_std_writer_init(struct weir_std_writer *writer, const struct weir_conn_ctx *ctx, FILE *stream);
void weir_std_writer_fini(struct weir_std_writer *writer); /* no write is in flight */

/* OK if more lines may be appended. AGAIN: the buffers are full. IO: an earlier write has failed. */
enum weir_rc weir_std_writer_check_room(const struct weir_std_writer *writer, struct weir_error *err) WEIR_CHECKED;

/* Starts to write the appended lines. */
void weir_std_writer_submit(struct weir_std_writer *writer);

/* OK if all submitted lines were written. AGAIN, IO. */
enum weir_rc weir_std_writer_flush(const struct weir_std_writer *writer, struct weir_error *err) WEIR_CHECKED;

#endif
