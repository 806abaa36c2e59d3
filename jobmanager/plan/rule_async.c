/*
 * The rule `async` takes the calls of asynchronous functions out of expressions. Each becomes an
 * ASYNC_FUNCTION and a MATCHES below its rel, which then reads the result as a column.
 *
 * A call within CASE, COALESCE, AND or OR gets a guard, so it is still made only for the rows that
 * need it. The rule comes first, so no other rule meets such a call or moves it into a join.
 */
#include "common/expr/expr_facts.h"
#include "common/expr/spec_function.h"
#include "jobmanager/plan/random_copies.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rule.h"

/* One call on its way out of a rel. */
struct taking {
    struct weir_planner *planner;
    uint32_t column; /* that gets its result */
    const struct weir_expr *call, *result;
    struct weir_exprs guards;
};

static bool is_async(const struct weir_expr *node)
{
    return node->user != NULL && node->user->description.kind == WEIR_FUNCTION_ASYNC_SCALAR;
}

static const struct weir_expr *find_async(const struct weir_expr *expr)
{
    if (expr == NULL || is_async(expr)) {
        return expr;
    }
    const struct weir_expr *found = find_async(expr->filter);
    for (uint32_t i = 0; found == NULL && i < expr->nargs; i++) {
        found = find_async(expr->args[i]);
    }
    return found;
}

static const struct weir_expr *find_among(struct weir_exprs exprs)
{
    const struct weir_expr *found = NULL;
    for (uint32_t i = 0; found == NULL && i < exprs.count; i++) {
        found = find_async(exprs.items[i]);
    }
    return found;
}

/* Adds what holds for the rows for which the node evaluates operand `idx`. */
static void add_guards(struct taking *taking, const struct weir_expr *node, uint32_t idx)
{
    struct weir_planner *planner = taking->planner;
    const char *test = weir_bound_is_call(node, "AND")        ? "IS NOT FALSE"
                       : weir_bound_is_call(node, "OR")       ? "IS NOT TRUE"
                       : weir_bound_is_call(node, "COALESCE") ? "IS NULL"
                                                              : NULL;
    for (uint32_t i = 0; i < idx; i++) {
        if (node->kind == WEIR_EXPR_CASE) {
            test = i % 2 == 1 ? NULL : i + 1 == idx ? "IS TRUE" : "IS NOT TRUE";
        }
        if (test != NULL) {
            weir_exprs_add(planner, &taking->guards, weir_bound_call1(planner, test, node->args[i]));
        }
    }
    if (node->filter != NULL) {
        weir_exprs_add(planner, &taking->guards, weir_bound_call1(planner, "IS TRUE", node->filter));
    }
}

/* Replaces the call that is evaluated first, of which the expression has one. So neither its
 * arguments nor its guards have another. */
static struct weir_expr *take_first(struct taking *taking, const struct weir_expr *expr)
{
    struct weir_expr *copy = weir_planner_array(taking->planner, 1, sizeof(*copy));
    *copy = *expr;
    if (find_async(expr->filter) != NULL) {
        copy->filter = take_first(taking, expr->filter);
        return copy;
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        if (find_async(expr->args[i]) != NULL) {
            add_guards(taking, expr, i);
            copy->args = (struct weir_expr **)weir_planner_array(taking->planner, expr->nargs, sizeof(*copy->args));
            memcpy((void *)copy->args, (void *)expr->args, expr->nargs * sizeof(*copy->args));
            copy->args[i] = take_first(taking, expr->args[i]);
            return copy;
        }
    }
    *copy = (struct weir_expr){
        .kind = WEIR_EXPR_COLUMN, .type = expr->type, .pos = expr->pos, .column = taking->column, .nodes = 1, .depth = 1};
    taking->call = expr;
    taking->result = copy;
    return copy;
}

static const struct weir_expr *take_from_ref(struct weir_planner *planner, const struct weir_expr *ref, void *ctx)
{
    (void)planner;
    struct taking *taking = ctx;
    return taking->call == NULL && find_async(ref) != NULL ? take_first(taking, ref) : ref;
}

/* BETWEEN has one node twice. Calls that are written twice are one only if they are deterministic. */
static const struct weir_expr *replace_twin(const struct weir_expr *node, void *ctx)
{
    const struct taking *taking = ctx;
    bool is_written_once = node->pos.line != 0 && node->pos.line == taking->call->pos.line && node->pos.column == taking->call->pos.column;
    bool is_twin = is_async(node) && weir_bound_equal(node, taking->call) &&
                   (node == taking->call || is_written_once || weir_bound_find_volatile(node) == NULL);
    return is_twin ? taking->result : NULL;
}

static const struct weir_expr *replace_twins(struct weir_planner *planner, const struct weir_expr *ref, void *ctx)
{
    return weir_bound_rewrite(planner, ref, replace_twin, ctx);
}

/* Projects the input's columns, then the guard if there is one, then the arguments. */
static const struct weir_rel *compute_arguments(const struct taking *taking, const struct weir_rel *input)
{
    struct weir_planner *planner = taking->planner;
    const struct weir_expr *guard = taking->guards.count > 0 ? weir_bound_and(planner, taking->guards) : NULL;
    if (guard != NULL && weir_bound_find_volatile(guard) != NULL) {
        weir_sql_problem(
            planner->problems, taking->call->pos,
            "%s is asynchronous, and whether it is called depends on %s, which is not deterministic; compute that in a subquery",
            taking->call->user->def.name, weir_bound_find_volatile(guard)->name);
        return NULL;
    }
    struct weir_exprs exprs = weir_bound_columns(planner, input->schema);
    if (taking->guards.count > 0) {
        weir_exprs_add(planner, &exprs, guard);
    }
    for (uint32_t i = 0; i < taking->call->nargs; i++) {
        const struct weir_expr *arg = taking->call->args[i];
        const struct weir_expr *choice[] = {guard, arg, weir_bound_null(planner, arg->type)};
        bool is_plain = guard == NULL || arg->kind == WEIR_EXPR_COLUMN || arg->kind == WEIR_EXPR_LITERAL;
        weir_exprs_add(planner, &exprs,
                       is_plain ? arg : weir_bound_call(planner, "IF", (struct weir_exprs){.items = choice, .count = 3}, arg->pos));
    }
    return weir_rel_project(planner, input, exprs, NULL);
}

/* The input with the call's result as a further column. */
static const struct weir_rel *add_result(const struct taking *taking, const struct weir_rel *input)
{
    struct weir_planner *planner = taking->planner;
    const struct weir_rel *rows = compute_arguments(taking, input);
    struct weir_field result = {taking->call->user->def.name, taking->call->type};
    const struct weir_schema *row = weir_rel_schema(planner, &result, 1, taking->call->pos);
    if (rows == NULL || row == NULL) {
        return NULL;
    }
    struct weir_expr *call = weir_planner_array(planner, 1, sizeof(*call));
    *call = *taking->call;
    call->args = (struct weir_expr **)weir_planner_array(planner, call->nargs, sizeof(*call->args));
    for (uint32_t i = 0; i < call->nargs; i++) {
        call->args[i] = weir_planner_array(planner, 1, sizeof(*call));
        *call->args[i] = *weir_bound_column(planner, rows->schema, weir_rel_width(rows) - call->nargs + i);
    }
    const struct weir_expr *guard = taking->guards.count > 0 ? weir_bound_column(planner, rows->schema, taking->column) : NULL;
    const struct weir_rel async = {.kind = WEIR_REL_ASYNC_FUNCTION, .pos = call->pos, .u.async_function = {call, guard, row}};
    const struct weir_rel matches = {.kind = WEIR_REL_MATCHES, .u.matches = {.column = weir_rel_width(rows), .row = row, .outer = true}};
    struct weir_columns kept = {0};
    for (uint32_t i = 0; i <= taking->column; i++) {
        weir_columns_add(planner, &kept, i < taking->column ? i : weir_rel_width(rows) + 1);
    }
    return weir_rel_select(planner, weir_rel_make1(planner, weir_rel_make1(planner, rows, async), matches), kept);
}

static const struct weir_rel *refuse_random_operand(struct weir_planner *planner, const struct weir_expr *call)
{
    weir_sql_problem(planner->problems, call->pos,
                     "%s is asynchronous, so a random operand here would be evaluated more than once; compute that operand in a subquery",
                     call->user->def.name);
    return NULL;
}

/* Applies the conjuncts in front of the first call to the input (REL-4). */
static const struct weir_rel *filter_before(struct weir_planner *planner, const struct weir_rel *input, struct weir_rel *draft)
{
    struct weir_exprs conjuncts = weir_bound_conjuncts(planner, draft->u.filter);
    uint32_t first = 0;
    const struct weir_expr *call = find_async(conjuncts.items[0]);
    while (call == NULL) {
        call = find_async(conjuncts.items[++first]);
    }
    struct weir_exprs before = {.items = conjuncts.items, .count = first};
    if (weir_random_is_shared(planner, conjuncts.items[first], before, WEIR_NOWHERE)) {
        return refuse_random_operand(planner, call);
    }
    draft->u.filter = weir_bound_and(planner, (struct weir_exprs){.items = conjuncts.items + first, .count = conjuncts.count - first});
    return weir_rel_filter(planner, input, weir_bound_and(planner, before));
}

static const struct weir_expr *find_in_rel(struct weir_planner *planner, const struct weir_rel *rel)
{
    if (rel->kind == WEIR_REL_ASYNC_FUNCTION) {
        return NULL;
    }
    if (rel->kind == WEIR_REL_VALUES) {
        return find_among(rel->u.values.cells);
    }
    return rel->kind == WEIR_REL_MATCHES ? find_async(rel->u.matches.condition) : find_among(weir__rel_refs(planner, rel));
}

const struct weir_rel *weir__rule_async(struct weir_pass *pass, const struct weir_rel *rel)
{
    struct weir_planner *planner = pass->planner;
    const struct weir_expr *call = planner->options.has_functions ? find_in_rel(planner, rel) : NULL;
    if (call == NULL) {
        return rel;
    }
    if (rel->kind != WEIR_REL_PROJECT && rel->kind != WEIR_REL_FILTER && rel->kind != WEIR_REL_AGG) {
        weir_sql_problem(planner->problems, call->pos,
                         "%s is asynchronous, so it cannot appear in %s; call it in the select list of a subquery", call->user->def.name,
                         rel->kind == WEIR_REL_JOIN || rel->kind == WEIR_REL_MATCHES ? "the condition of a join"
                                                                                     : weir__rel_kind_name(rel));
        return NULL;
    }
    struct weir_rel draft = *rel;
    const struct weir_rel *input = rel->inputs.items[0];
    while (input != NULL && find_in_rel(planner, &draft) != NULL) {
        input = rel->kind == WEIR_REL_FILTER ? filter_before(planner, input, &draft) : input;
        if (input == NULL) {
            return NULL;
        }
        struct taking taking = {.planner = planner, .column = weir_rel_width(input)};
        weir__rel_map(planner, &draft, take_from_ref, &taking);
        if (taking.guards.count == 0) {
            weir__rel_map(planner, &draft, replace_twins, &taking);
        }
        if (weir_random_is_shared(planner, taking.call, weir__rel_refs(planner, &draft), WEIR_NOWHERE)) {
            return refuse_random_operand(planner, taking.call);
        }
        input = add_result(&taking, input);
    }
    const struct weir_rel *made = weir_rel_make1(planner, input, draft);
    return rel->kind == WEIR_REL_FILTER ? weir_rel_select(planner, made, weir_columns_range(planner, 0, weir_rel_width(rel))) : made;
}
