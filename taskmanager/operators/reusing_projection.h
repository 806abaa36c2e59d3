/*
 * The projection of a CALC that calls non-deterministic functions directly before a RECALL. A retraction
 * takes the stored value of its row, and so does the new row of an update, unless a column that the
 * expression reads has changed (RECALL-2). Only the other rows are evaluated. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_REUSING_PROJECTION_H
#define WEIR_TASKMANAGER_OPERATORS_REUSING_PROJECTION_H

#include "taskmanager/operators/op.h"

struct weir_reusing_projection;

/* `calc` has a projection and ctx->recall. *out_projection stays NULL if nothing can be reused. The
 * caller destroys it after an error too. The watermark outlives it. */
enum weir_rc weir_reusing_projection_create(const struct weir_op *calc, const int64_t *watermark_ms,
                                            struct weir_reusing_projection **out_projection, struct weir_error *err) WEIR_CHECKED;
void weir_reusing_projection_destroy(struct weir_reusing_projection *self); /* accepts NULL */

/* As weir_expr_prog_eval. */
enum weir_rc weir_reusing_projection_eval(struct weir_reusing_projection *self, const struct weir_batch *batch,
                                          struct weir_column *out_cols, struct weir_error *err) WEIR_CHECKED;

#endif
