#include "jobmanager/plan/random_copies.h"

#include "common/expr/random_calls.h"

bool weir_random_may_correct(struct weir_planner *planner, struct weir_expr_pos pos)
{
    return weir_planner_may_correct(planner, pos, "this random expression is evaluated more than once for a row");
}

bool weir_random_is_shared(struct weir_planner *planner, const struct weir_expr *expr, struct weir_exprs others, uint32_t except)
{
    if (!weir_expr_is_random(expr)) {
        return false;
    }
    for (uint32_t i = 0; i < others.count; i++) {
        if (i != except && others.items[i] != NULL && weir_random_calls_overlap(expr, others.items[i])) {
            return weir_random_may_correct(planner, expr->pos);
        }
    }
    return false;
}
