/*
 * Verifies a sink's table by checksums (docs/internals/verification.md). It is the shell around
 * verify_schedule.h in subtask 0 of the vertex that keeps them. It reads the target, collects the
 * journals of all subtasks, and reports the table's status in the news. The task's thread makes all calls.
 */
#ifndef WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_VERIFIER_H
#define WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_VERIFIER_H

#include "common/plan/spec_checksums.h"
#include "taskmanager/io/conn_ctx.h"

#define WEIR_CHECKSUMS_OVERFLOW \
    "the keys that changed during the verification do not fit into memory; raise '" WEIR_OPTION_VERIFY_RATE "', or add memory"

struct weir_checksum_verifier;

/* `ctx` is the task's, and is borrowed. */
struct weir_checksum_verifier *weir_checksum_verifier_create(const struct weir_conn_ctx *ctx, struct weir_checksummed plan);
void weir_checksum_verifier_destroy(struct weir_checksum_verifier *verifier); /* accepts NULL */

/* Accepts empty bytes. False: they are damaged. */
bool weir_checksum_verifier_restore(struct weir_checksum_verifier *verifier, struct weir_slice bytes) WEIR_CHECKED;

/* Before the first step: the checksums are unknown. */
void weir_checksum_verifier_disable(struct weir_checksum_verifier *verifier);

/* As in checksum_keeper.h. */
void weir_checksum_verifier_snapshot(struct weir_checksum_verifier *verifier, uint64_t checkpoint, struct weir_buf *out);
int64_t weir_checksum_verifier_step(struct weir_checksum_verifier *verifier);

#endif
