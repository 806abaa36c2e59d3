/*
 * Keeps one subtask's checksums of a sink's table (common/plan/spec_checksums.h), and opens a journal
 * for each verification. In subtask 0 it also owns the verifier. The task's thread makes all calls,
 * and all accept NULL, which stands for a task without such a sink.
 */
#ifndef WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_KEEPER_H
#define WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_KEEPER_H

#include "taskmanager/io/conn_ctx.h"

struct weir_checksum_keeper;

/* `ctx` is the task's, and is borrowed. NULL if its vertex has no such sink. */
struct weir_checksum_keeper *weir_checksum_keeper_create(const struct weir_conn_ctx *ctx);

/* Only when none of its work is in flight. */
void weir_checksum_keeper_destroy(struct weir_checksum_keeper *keeper);

/* Adds what one saved subtask has encoded. The caller gives each part to one subtask, and that of subtask 0 to subtask 0.
 * Empty bytes, or those of other columns, make the checksums unknown. CORRUPT. */
enum weir_rc weir_checksum_keeper_restore(struct weir_checksum_keeper *keeper, struct weir_slice bytes, struct weir_error *err)
    WEIR_CHECKED;

/* The table has rows that the checksums do not account for, so it cannot be verified any more. */
void weir_checksum_keeper_forget(struct weir_checksum_keeper *keeper);

/* The operator has received these changes. Those of other operators than the summed one are ignored. */
void weir_checksum_keeper_note_input(struct weir_checksum_keeper *keeper, const struct weir_opspec *op, const struct weir_batch *batch);

/* At the barrier of that checkpoint: appends the state, and adds to ctx->told_news. */
void weir_checksum_keeper_snapshot(struct weir_checksum_keeper *keeper, uint64_t checkpoint, struct weir_buf *out);

/* Does a little work, and never fails the task. Returns how soon the next call is due without a wake; -1: it is not. */
int64_t weir_checksum_keeper_step(struct weir_checksum_keeper *keeper);

#endif
