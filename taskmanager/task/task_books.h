/*
 * A task's part of its job's books (proto/books.h). The source, the writer and the sink tally what
 * they do in this attempt. This module adds those tallies to what the restored checkpoint had.
 *
 * It belongs to the task's thread. Every function accepts NULL, which stands for a task that keeps
 * no books.
 */
#ifndef WEIR_TASKMANAGER_TASK_TASK_BOOKS_H
#define WEIR_TASKMANAGER_TASK_TASK_BOOKS_H

#include "proto/books.h"
#include "taskmanager/exchange/writer.h"
#include "taskmanager/operators/op.h"
#include "taskmanager/operators/source.h"
#include "taskmanager/task/snap_file.h"

struct weir_task_books;

/* NULL if the job keeps no books. conn is borrowed, and gets its `news` and `told_news` from here.
 * restored: the checkpoint that the task begins with, or 0. */
struct weir_task_books *weir_task_books_create(struct weir_conn_ctx *conn, uint64_t restored);
void weir_task_books_destroy(struct weir_task_books *books);

/* The books store the checksums of the task's sink. The keeper is borrowed until `close`, and may be NULL. */
struct weir_checksum_keeper *weir_task_books_checksums(const struct weir_task_books *books);
void weir_task_books_close_checksums(struct weir_task_books *books);

/* Takes over what is this task's in one part of the checkpoint, after the source has. CORRUPT. */
enum weir_rc weir_task_books_restore(struct weir_task_books *books, const struct weir_snap *snap, const struct weir_source_op *source,
                                     const struct weir_op *sink, struct weir_error *err) WEIR_CHECKED;

/* The source was filled from a savepoint: the ranges of its splits begin where they stand now.
 * They inherit the row counts of the splits in `saved`. */
void weir_task_books_begin_here(struct weir_task_books *books, const struct weir_source_op *source, const struct weir_books *saved);

/* Takes the encoded news of a committed checkpoint, unless it has newer ones. */
void weir_task_books_hear_news(struct weir_task_books *books, struct weir_slice bytes);

void weir_task_books_note_received(struct weir_task_books *books, const struct weir_batch *batch);

/* A barrier enters the chain: enters the task's input up to it. source may be NULL. */
void weir_task_books_enter_input(struct weir_task_books *books, uint64_t checkpoint, const struct weir_source_op *source);

/* The barrier has left the chain: enters the output up to it, and sets snap->books. writer and sink
 * may be NULL. Returns the part for the JobManager. Both are borrowed until the next barrier has left. */
struct weir_slice weir_task_books_enter_output(struct weir_task_books *books, const struct weir_writer *writer, const struct weir_op *sink,
                                               struct weir_stored_input input, struct weir_snap *snap);

#endif
