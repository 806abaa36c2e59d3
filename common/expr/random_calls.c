#include "common/expr/random_calls.h"

#include "common/expr/fn.h"
#include "common/sql/sql_ast.h"

bool weir_expr_node_is_random(const struct weir_expr *node)
{
    return node->kind == WEIR_EXPR_CALL &&
           (node->fn == WEIR_FN_RAND || node->fn == WEIR_FN_RAND_INTEGER || node->fn == WEIR_FN_UUID || node->fn == WEIR_FN_USER_VOLATILE);
}

bool weir_expr_is_random(const struct weir_expr *expr)
{
    if (expr == NULL) {
        return false;
    }
    bool is_random = weir_expr_node_is_random(expr);
    for (uint32_t i = 0; !is_random && i < expr->nargs; i++) {
        is_random = weir_expr_is_random(expr->args[i]);
    }
    return is_random;
}

static bool is_copy(const struct weir_expr *node, const struct weir_expr *call)
{
    return node->origin == call->origin && node->kind == call->kind && node->fn == call->fn;
}

static bool has_copy(const struct weir_expr *expr, const struct weir_expr *call)
{
    bool found = is_copy(expr, call);
    for (uint32_t i = 0; !found && i < expr->nargs; i++) {
        found = has_copy(expr->args[i], call);
    }
    return found;
}

bool weir_random_calls_overlap(const struct weir_expr *a, const struct weir_expr *b)
{
    bool found = a->origin != 0 && weir_expr_node_is_random(a) && has_copy(b, a);
    for (uint32_t i = 0; !found && i < a->nargs; i++) {
        found = weir_random_calls_overlap(a->args[i], b);
    }
    return found;
}

uint32_t weir_random_calls_number(struct weir_random_calls calls, const struct weir_expr *node)
{
    for (uint32_t i = 0; node->origin != 0 && i < calls.count; i++) {
        if (is_copy(node, calls.items[i])) {
            return i + 1;
        }
    }
    return 0;
}

static void collect(const struct weir_expr *expr, struct weir_arena *arena, struct weir_random_calls *seen,
                    struct weir_random_calls *repeated)
{
    if (expr->origin != 0 && weir_expr_node_is_random(expr) && weir_random_calls_number(*repeated, expr) == 0) {
        struct weir_random_calls *list = weir_random_calls_number(*seen, expr) == 0 ? seen : repeated;
        WEIR_SQL_ADD(arena, *list, expr);
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        collect(expr->args[i], arena, seen, repeated);
    }
    if (expr->filter != NULL) {
        collect(expr->filter, arena, seen, repeated);
    }
}

struct weir_random_calls weir_random_calls_repeated(const struct weir_expr *expr, struct weir_arena *arena)
{
    struct weir_random_calls seen = {0}, repeated = {0};
    collect(expr, arena, &seen, &repeated);
    return repeated;
}
