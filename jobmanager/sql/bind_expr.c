/* Expressions: the scope resolves their names, and common/expr types all other nodes. */
#include "common/expr/random_calls.h"
#include "common/sql/sql_calls.h"
#include "jobmanager/plan/random_copies.h"
#include "jobmanager/sql/bind_function.h"

static const struct weir_expr *bind_tree(struct weir_scope *scope, const struct weir_expr *expr, bool in_choice);

/* The value of a call that grouping or OVER has computed, if the call stands where it may. */
static const struct weir_expr *computed_call(const struct weir_scope *scope, const struct weir_expr *expr)
{
    for (const struct weir_scope_call *call = scope->calls; call != NULL; call = call->next) {
        if (call->written == expr) {
            bool is_variable = call->value != NULL && call->value->kind == WEIR_EXPR_COLUMN;
            return is_variable ? weir__read(scope->binding, call->value, expr->pos) : call->value;
        }
    }
    if (expr->kind == WEIR_EXPR_OVER) {
        weir__problem(scope->binding, expr->pos,
                      "OVER is not allowed in %s; compute it in the select list of a subquery", scope->clause);
    } else {
        weir__problem(scope->binding, expr->pos, "%s is computed for groups and is not allowed in %s; %s", expr->name,
                      scope->clause, strcmp(scope->clause, "WHERE") == 0 ? "use HAVING" : "compute it in a subquery");
    }
    return NULL;
}

/* On a stream, a subquery's count is 0 until its first row arrives, and a CASE that guards with a copy
 * of a subquery sees its updates at another moment. Neither must fail the job: the quotient is NULL
 * until the divisor is updated. A 0 that is there to stay, and that nothing guards, is an error. */
static const struct weir_expr *guard_divisor(struct weir_binding *binding, const struct weir_expr *divisor, bool in_choice)
{
    struct weir_planner *planner = binding->planner;
    bool is_exact = divisor != NULL && (weir_type_is_integer(divisor->type.id) || divisor->type.id == WEIR_TYPE_DECIMAL);
    if (!is_exact || weir_planner_is_batch(planner) || !weir__is_provisional(binding, divisor) ||
        (!in_choice && weir__is_set_once(binding, divisor))) {
        return divisor;
    }
    return weir_bound_call2(planner, "NULLIF", divisor, weir_bound_cast(planner, weir_bound_bigint(planner, 0), divisor->type));
}

/* Whether some operands decide if the others are evaluated. */
static bool is_choice(const struct weir_expr *expr)
{
    return expr->kind == WEIR_EXPR_CASE || weir_bound_is_call(expr, "IF") || weir_bound_is_call(expr, "AND") ||
           weir_bound_is_call(expr, "OR") || weir_bound_is_call(expr, "COALESCE") || weir_bound_is_call(expr, "IFNULL");
}

static const struct weir_expr *bind_argument(struct weir_scope *scope, const struct weir_expr *expr)
{
    return bind_tree(scope, expr, false);
}

static struct weir_call_args bind_call_args(struct weir_scope *scope, const struct weir_expr *call)
{
    struct weir_call_args args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        weir__add_call_arg(scope, call->args[i], call->kind == WEIR_EXPR_AGG ? weir__bind_expr : bind_argument, &args);
    }
    return args;
}

static const struct weir_expr *bind_node(struct weir_scope *scope, const struct weir_expr *expr, bool in_choice)
{
    struct weir_binding *binding = scope->binding;
    if (weir__is_name(expr)) {
        return weir__scope_resolve(scope, expr, false);
    }
    for (uint32_t i = 0; i < scope->pinned.count; i++) {
        if (scope->pinned.items[i]->origin == expr->origin && weir_random_may_correct(binding->planner, expr->pos)) {
            return scope->pinned_values.items[i];
        }
    }
    if (expr->kind == WEIR_EXPR_SUBQUERY) {
        uint32_t random_before = binding->random_exprs;
        const struct weir_expr *value = weir__bind_subquery(scope, expr);
        if (value != NULL && binding->random_exprs > random_before) {
            weir__scope_pin(scope, expr, value);
        }
        return value;
    }
    struct weir_sql_function *function = weir__function_of(scope, expr);
    if (function != NULL && expr->kind == WEIR_EXPR_CALL) {
        return weir__typed_call(binding, function, expr, bind_call_args(scope, expr), NULL);
    }
    if (function == NULL && !weir_function_call_check_built_in(binding->session, expr)) {
        return NULL;
    }
    if (expr->kind == WEIR_EXPR_OVER || weir__is_group_call(expr)) {
        return computed_call(scope, expr);
    }
    if (weir__needs_over(expr)) {
        weir__problem(binding, expr->pos, "%s needs a window: add OVER (PARTITION BY ... ORDER BY ...)", expr->name);
        return NULL;
    }
    if (weir__is_group_window(expr)) {
        weir__problem(binding, expr->pos,
                      "%s can only be an item of GROUP BY; %s_START and %s_END give the window's times", expr->name,
                      expr->name, expr->name);
        return NULL;
    }
    struct weir_exprs args = {0};
    for (uint32_t i = 0; i < expr->nargs; i++) {
        weir_exprs_add(binding->planner, &args, bind_tree(scope, expr->args[i], in_choice || (i > 0 && is_choice(expr))));
    }
    bool is_remainder = expr->kind == WEIR_EXPR_CALL && (strcmp(expr->name, "%") == 0 || strcmp(expr->name, "MOD") == 0);
    if ((is_remainder || weir_bound_is_call(expr, "/")) && args.count == 2) {
        args.items[1] = guard_divisor(binding, args.items[1], in_choice);
    }
    return weir__typed_node(binding, expr, args, NULL);
}

static const struct weir_expr *bind_tree(struct weir_scope *scope, const struct weir_expr *expr, bool in_choice)
{
    if (!weir__enter(scope->binding, WEIR_BIND_TERM)) {
        return NULL;
    }
    const struct weir_expr *bound = bind_node(scope, expr, in_choice);
    weir__leave(scope->binding, WEIR_BIND_TERM);
    return bound;
}

const struct weir_expr *weir__bind_expr(struct weir_scope *scope, const struct weir_expr *expr)
{
    weir_assert(scope->clause != NULL);
    const struct weir_expr *bound = weir__scope_regroup(scope, bind_tree(scope, expr, false));
    scope->binding->random_exprs += weir_expr_is_random(bound);
    return weir_function_call_check_once(scope->binding->session, bound);
}

struct weir_exprs weir__bind_args(struct weir_scope *scope, const struct weir_expr *call)
{
    struct weir_exprs args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        weir_exprs_add(scope->binding->planner, &args, weir__bind_expr(scope, call->args[i]));
    }
    return args;
}

const struct weir_expr *weir__bind_condition(struct weir_scope *scope, const struct weir_expr *expr)
{
    const struct weir_expr *bound = weir__storable(scope->binding, weir__bind_expr(scope, expr));
    if (bound != NULL && bound->type.id != WEIR_TYPE_BOOLEAN) {
        weir__problem(scope->binding, expr->pos, "%s takes a BOOLEAN condition, not %s", scope->clause,
                      weir__type_words(scope->binding, bound->type));
        return NULL;
    }
    return bound;
}

/* With DISTINCT, a value must have only one place in the order. */
static bool check_distinct_order(struct weir_scope *scope, const struct weir_expr *sort_key)
{
    for (uint32_t i = 1; sort_key != NULL && i + 1 < sort_key->nargs; i++) {
        if (!weir_bound_equal(sort_key->args[i], sort_key->args[sort_key->nargs - 1])) {
            weir__problem(scope->binding, sort_key->pos, "an aggregate with DISTINCT can be ordered only by its argument");
            return false;
        }
    }
    return true;
}

const struct weir_expr *weir__bind_aggregate(struct weir_scope *scope, const struct weir_expr *call)
{
    weir_assert(call->kind == WEIR_EXPR_AGG);
    scope->clause = "an aggregate";
    struct weir_sql_function *function = weir__function_of(scope, call);
    if (function == NULL && !weir_function_call_check_built_in(scope->binding->session, call)) {
        return NULL;
    }
    struct weir_exprs args = function == NULL ? weir__bind_args(scope, call) : (struct weir_exprs){0};
    struct weir_call_args user_args = function != NULL ? bind_call_args(scope, call) : (struct weir_call_args){0};
    if (args.count > 0 && call->distinct && weir_sql_has_order(call) && !check_distinct_order(scope, args.items[args.count - 1])) {
        return NULL;
    }
    scope->clause = "FILTER";
    const struct weir_expr *filter = call->filter == NULL ? NULL : weir__bind_condition(scope, call->filter);
    if (filter != NULL && args.count > 0 && args.items[0] != NULL && weir_random_calls_overlap(args.items[0], filter)) {
        /* IGNORE NULLS has copied the argument into the filter. */
        args.items[0] = weir__relation_compute_random(scope->binding, &scope->from.rows, args.items[0]);
        weir__scope_pin(scope, call->args[0], args.items[0]);
        args = weir_sql_has_order(call) ? weir__bind_args(scope, call) : args;
        filter = weir__bind_condition(scope, call->filter);
    }
    return function != NULL ? weir__typed_call(scope->binding, function, call, user_args, filter)
                            : weir__typed_node(scope->binding, call, args, filter);
}

bool weir__bind_duration(struct weir_scope *scope, const struct weir_expr *expr, const char *what, int64_t *out_ms)
{
    const struct weir_expr *bound = weir__bind_expr(scope, expr);
    if (bound == NULL) {
        return false;
    }
    if (bound->kind != WEIR_EXPR_LITERAL || bound->type.id != WEIR_TYPE_INTERVAL_DAY || bound->value.is_null ||
        bound->value.u.i64 % 1000 != 0) {
        weir__problem(scope->binding, expr->pos, "%s must be a constant interval of days down to milliseconds, "
                                                 "such as INTERVAL '10' MINUTE", what);
        return false;
    }
    *out_ms = bound->value.u.i64 / 1000;
    return true;
}

bool weir__contains(const struct weir_expr *expr, enum weir_expr_kind kind)
{
    if (expr == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        if (weir__contains(expr->args[i], kind)) {
            return true;
        }
    }
    return expr->kind == kind || weir__contains(expr->filter, kind);
}

struct search {
    struct weir_binding *binding;
    bool (*wanted)(const struct weir_expr *expr);
    struct weir_exprs found;
};

static void search_expr(struct search *search, const struct weir_expr *expr);

static void search_window(struct search *search, const struct weir_sql_over *over)
{
    for (uint32_t i = 0; i < over->partition.count; i++) {
        search_expr(search, over->partition.items[i]);
    }
    for (uint32_t i = 0; i < over->order.count; i++) {
        search_expr(search, over->order.items[i].expr);
    }
}

static void search_expr(struct search *search, const struct weir_expr *expr)
{
    struct weir_binding *binding = search->binding;
    if (expr == NULL || !weir__spend(binding, expr->nargs > 0 ? 1 : 0)) {
        return;
    }
    if (search->wanted(expr)) {
        weir_exprs_add(binding->planner, &search->found, expr);
        if (search->found.count > WEIR_SELECT_CALLS_MAX) {
            weir__problem(binding, expr->pos, "a SELECT can have at most %d aggregates; split it",
                          WEIR_SELECT_CALLS_MAX);
            binding->exhausted = true;
        }
        return;
    }
    if (expr->kind == WEIR_EXPR_OVER) { /* in SUM(COUNT(*)) OVER w, only COUNT belongs to GROUP BY */
        search_window(search, expr->over);
        expr = expr->args[0];
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        search_expr(search, expr->args[i]);
    }
    search_expr(search, expr->filter);
}

struct weir_exprs weir__find_calls(const struct weir_scope *scope, bool (*wanted)(const struct weir_expr *expr))
{
    const struct weir_sql_query *select = scope->select;
    struct search search = {.binding = scope->binding, .wanted = wanted};
    for (uint32_t i = 0; i < select->items.count; i++) {
        search_expr(&search, select->items.items[i].expr);
    }
    search_expr(&search, select->having);
    for (uint32_t i = 0; i < select->windows.count; i++) {
        search_window(&search, &select->windows.items[i]);
    }
    for (uint32_t i = 0; i < select->order.count; i++) {
        search_expr(&search, select->order.items[i].expr);
    }
    search_expr(&search, select->qualify);
    return search.found;
}
