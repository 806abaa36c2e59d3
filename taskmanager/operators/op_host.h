/*
 * An operator together with its keyed state (OP-5), for the chain and for tests. Each function that
 * is named like a hook of op.h has that hook's contract. It goes to the operator's states if it has
 * declared any, and else to the hook, if there is one.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_OP_HOST_H
#define WEIR_TASKMANAGER_OPERATORS_OP_HOST_H

#include "taskmanager/operators/op.h"
#include "taskmanager/state/states.h"

/* ctx is the operator's own, and outlives it. *out_op is set and to be closed after an error, too. */
enum weir_rc weir_op_open(const struct weir_op_vtable *vtable, const struct weir_opspec *spec, struct weir_op_ctx *ctx,
                          struct weir_op **out_op, struct weir_error *err) WEIR_CHECKED;
void weir_op_close(struct weir_op *op); /* frees it; accepts NULL */

bool weir_op_has_state(const struct weir_op *op);
bool weir_op_has_keyed_state(const struct weir_op *op);
bool weir_op_needs_ticks(const struct weir_op *op);

/* Called before each event of a running operator: sets its clock and sweeps its states. CORRUPT. */
enum weir_rc weir_op_advance(struct weir_op *op, int64_t now_ms, struct weir_error *err) WEIR_CHECKED;

/* As in state/states.h. The host also gives the operator no rows while weir_states_lack_room, and no
 * barrier while weir_states_are_spilling. */
enum weir_rc weir_op_upkeep(struct weir_op *op, enum weir_upkeep upkeep, bool *out_any, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_op_check_states(const struct weir_op *op, struct weir_error *err) WEIR_CHECKED;

enum weir_rc weir_op_tick(struct weir_op *op, int64_t now_ms, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_op_snapshot(struct weir_op *op, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_op_background(struct weir_op *op, struct weir_buf *out, bool *out_any, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_op_notify(struct weir_op *op, uint64_t checkpoint, struct weir_error *err) WEIR_CHECKED;
/* False if weir_op_restore would ignore the part of this old subtask, so that it need not be read. */
bool weir_op_needs_part(const struct weir_op *op, uint32_t subtask, uint32_t parallelism);
enum weir_rc weir_op_restore(struct weir_op *op, uint64_t checkpoint, struct weir_slice state, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_op_restored(struct weir_op *op, struct weir_error *err) WEIR_CHECKED;
void weir_op_reset_watermark(struct weir_op *op, struct weir_watermark_reset reset);
enum weir_rc weir_op_resume(struct weir_op *op, struct weir_error *err) WEIR_CHECKED;

#endif
