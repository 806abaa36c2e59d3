/* Helps the binder and the rules to keep the copies of a random call in one expression (RANDOM-2). */
#ifndef WEIR_JOBMANAGER_PLAN_RANDOM_COPIES_H
#define WEIR_JOBMANAGER_PLAN_RANDOM_COPIES_H

#include "jobmanager/plan/bound.h"

/* Asks for the correction (planner.h) that gives the copies of a random expression one value. */
bool weir_random_may_correct(struct weir_planner *planner, struct weir_expr_pos pos);

/* True if `expr` must be evaluated together with one of `others`, since they share a random call. The
 * item at the index `except`, which may be WEIR_NOWHERE, is ignored. This asks for the correction. */
bool weir_random_is_shared(struct weir_planner *planner, const struct weir_expr *expr, struct weir_exprs others, uint32_t except);

#endif
