/* As in Flink, LAST(A.x + 1) means LAST(A.x) + 1: FIRST and LAST only say in which row columns are read. */
#include "jobmanager/sql/bind_terms.h"

#include "common/expr/random_calls.h"
#include "jobmanager/plan/random_copies.h"
#include "jobmanager/sql/bind_function.h"

#include "jobmanager/sql/bind_parts.h"

/* The call of FIRST, LAST or an aggregate whose argument is being bound. */
struct enclosing {
    const struct weir_expr *call;
    uint32_t offset;
    uint32_t variable; /* of the columns so far, or WEIR_NOWHERE */
    bool is_physical;  /* the offset counts the rows of all variables, as that of PREV does */
};

static const struct weir_expr *bind_part(struct weir_term_scope *scope, const struct weir_expr *expr, struct enclosing *within);

uint32_t weir__pattern_find(const struct weir_recognize_spec *pattern, const char *name)
{
    for (uint32_t i = 0; i < pattern->nvariables; i++) {
        if (strcmp(pattern->variables[i].name, name) == 0) {
            return i;
        }
    }
    return WEIR_NOWHERE;
}

static bool same_term(const struct weir_pattern_term *a, const struct weir_pattern_term *b)
{
    return a->kind == b->kind && a->variable == b->variable && a->column == b->column && a->offset == b->offset &&
           (a->aggregate == NULL || weir_bound_equal(a->aggregate, b->aggregate));
}

/* The column that stands for the term. */
static const struct weir_expr *read_term(struct weir_term_scope *scope, struct weir_pattern_term term, struct weir_type type,
                                         struct weir_expr_pos pos)
{
    struct weir_binding *binding = scope->input->binding;
    uint32_t place = 0;
    while (place < scope->terms.count && !same_term(&scope->terms.items[place], &term)) {
        place++;
    }
    if (place == WEIR_COLUMNS_MAX) {
        weir__problem(binding, pos, "%s can read at most %d different values of a match; read fewer", scope->input->clause,
                      WEIR_COLUMNS_MAX);
        binding->exhausted = true;
        return NULL;
    }
    if (place == scope->terms.count) {
        WEIR_SQL_ADD(binding->planner->arena, scope->terms, term);
    }
    struct weir_expr *column = weir_planner_array(binding->planner, 1, sizeof(*column));
    *column = (struct weir_expr){.kind = WEIR_EXPR_COLUMN, .type = type, .pos = pos, .column = place, .nodes = 1, .depth = 1};
    column->name = weir_arena_fmt(binding->planner->arena, "$%u", place);
    column->type.not_null = type.not_null && term.kind == WEIR_TERM_AGGREGATE; /* a variable may have no such row */
    return column;
}

/* --- names ------------------------------------------------------------------------------------ */

/* The name without the pattern's variable in front of it, if it has one. */
static const struct weir_expr *strip_variable(const struct weir_term_scope *scope, const struct weir_expr *name, uint32_t *variable)
{
    if (name->kind == WEIR_EXPR_COLUMN) {
        return name;
    }
    struct weir_planner *planner = scope->input->binding->planner;
    struct weir_expr *copy = memcpy(weir_planner_array(planner, 1, sizeof(*copy)), name, sizeof(*copy));
    uint32_t found = name->args[0]->kind == WEIR_EXPR_COLUMN ? weir__pattern_find(scope->pattern, name->args[0]->name) : WEIR_NOWHERE;
    if (found != WEIR_NOWHERE) {
        *variable = found;
        *copy = (struct weir_expr){.kind = WEIR_EXPR_COLUMN, .name = name->name, .pos = name->pos, .nodes = 1, .depth = 1};
        return copy;
    }
    struct weir_expr *qualifier = weir_planner_array(planner, 1, sizeof(*qualifier));
    *qualifier = *strip_variable(scope, name->args[0], variable);
    copy->args = weir_planner_array(planner, 1, sizeof(struct weir_expr *));
    copy->args[0] = qualifier;
    return copy;
}

/* False after it has reported that `x` in `x.a` is nothing that the input or the pattern has. */
static bool check_qualifier(const struct weir_term_scope *scope, const struct weir_expr *name)
{
    const struct weir_scope_tables *input = &scope->input->from;
    if (name->kind != WEIR_EXPR_FIELD || name->args[0]->kind != WEIR_EXPR_COLUMN) {
        return true;
    }
    const struct weir_expr *qualifier = name->args[0];
    for (uint32_t i = 0; i < input->ncolumns; i++) {
        if (weir__scope_qualifies(qualifier, &input->columns[i]) || strcmp(input->columns[i].name, qualifier->name) == 0) {
            return true;
        }
    }
    const char *names[WEIR_PATTERN_VARIABLES_MAX];
    for (uint32_t i = 0; i < scope->pattern->nvariables; i++) {
        names[i] = scope->pattern->variables[i].name;
    }
    weir__problem(scope->input->binding, qualifier->pos, "the pattern has no variable `%s`%s", qualifier->name,
                  weir__suggest(scope->input->binding, qualifier->name, names, scope->pattern->nvariables));
    return false;
}

/* The value of the input that the name means. It reads the input's columns by their places. */
static const struct weir_expr *resolve(struct weir_term_scope *scope, const struct weir_expr *name, uint32_t *out_variable)
{
    struct weir_binding *binding = scope->input->binding;
    *out_variable = WEIR_PATTERN_ANY;
    name = strip_variable(scope, name, out_variable);
    const struct weir_expr *value =
        *out_variable != WEIR_PATTERN_ANY || check_qualifier(scope, name) ? weir__scope_resolve(scope->input, name, false) : NULL;
    return value == NULL ? NULL : weir__relation_lower(binding, &scope->input->from.rows, weir__list_of(binding, value)).items[0];
}

/* A column, or a field within it, as it is in the row that the term names. */
static const struct weir_expr *read_in_row(struct weir_term_scope *scope, const struct weir_expr *value, struct weir_pattern_term term)
{
    if (value->kind == WEIR_EXPR_FIELD) {
        struct weir_binding *binding = scope->input->binding;
        return weir__typed_node(binding, value, weir__list_of(binding, read_in_row(scope, value->args[0], term)), NULL);
    }
    term.column = value->column;
    return value->kind == WEIR_EXPR_COLUMN ? read_term(scope, term, value->type, value->pos) : value;
}

static const struct weir_expr *bind_name(struct weir_term_scope *scope, const struct weir_expr *name, struct enclosing *within)
{
    struct weir_pattern_term term = {.kind = WEIR_TERM_LAST};
    const struct weir_expr *value = resolve(scope, name, &term.variable);
    if (value == NULL || within == NULL) {
        return value == NULL ? NULL : read_in_row(scope, value, term);
    }
    if (within->variable != WEIR_NOWHERE && within->variable != term.variable) {
        weir__problem(scope->input->binding, name->pos, "the columns in %s must all be of one pattern variable, or all without one",
                      within->call->name);
        return NULL;
    }
    within->variable = term.variable;
    term.kind = strcmp(within->call->name, "FIRST") == 0 ? WEIR_TERM_FIRST : WEIR_TERM_LAST;
    term.offset = within->offset;
    term.variable = within->is_physical ? WEIR_PATTERN_ANY : term.variable;
    return within->call->kind == WEIR_EXPR_AGG ? value : read_in_row(scope, value, term);
}

/* --- calls ------------------------------------------------------------------------------------ */

static struct weir_exprs bind_args(struct weir_term_scope *scope, const struct weir_expr *call, struct enclosing *within)
{
    struct weir_exprs args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        weir_exprs_add(scope->input->binding->planner, &args, bind_part(scope, call->args[i], within));
    }
    return args;
}

static const struct weir_expr *bind_user_call(struct weir_term_scope *scope, struct weir_sql_function *function,
                                              const struct weir_expr *call, struct enclosing *within)
{
    struct weir_binding *binding = scope->input->binding;
    if (call->kind == WEIR_EXPR_AGG) {
        weir__problem(binding, call->pos, "a user's aggregate is not supported in MATCH_RECOGNIZE; give ARRAY_AGG(x) to a scalar function");
        return NULL;
    }
    struct weir_call_args args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        struct weir_call_arg arg = weir_function_call_written_arg(call->args[i]);
        arg.value = bind_part(scope, arg.value, within);
        WEIR_SQL_ADD(binding->planner->arena, args, arg);
    }
    binding->in_pattern = true;
    const struct weir_expr *typed = weir__typed_call(binding, function, call, args, NULL);
    binding->in_pattern = false;
    return typed;
}

/* Refuses copies of a user's random call (RANDOM-1). Accepts NULL. */
static const struct weir_expr *check_once(struct weir_binding *binding, const struct weir_expr *bound)
{
    struct weir_random_calls repeated =
        bound != NULL ? weir_random_calls_repeated(bound, binding->planner->arena) : (struct weir_random_calls){0};
    for (uint32_t i = 0; i < repeated.count; i++) {
        if (repeated.items[i]->user != NULL && weir_random_may_correct(binding->planner, repeated.items[i]->pos)) {
            return weir_function_call_check_once(binding->session, bound);
        }
    }
    return bound;
}

static const struct weir_expr *bind_aggregate(struct weir_term_scope *scope, const struct weir_expr *call)
{
    struct weir_binding *binding = scope->input->binding;
    if (call->distinct) {
        weir__problem(binding, call->pos,
                      "DISTINCT is not supported in MATCH_RECOGNIZE; CARDINALITY(ARRAY_DISTINCT(ARRAY_AGG(x))) counts different values");
        return NULL;
    }
    struct enclosing within = {.call = call, .variable = WEIR_NOWHERE};
    struct weir_exprs args = bind_args(scope, call, &within);
    const struct weir_expr *bound =
        weir__typed_node(binding, call, args, call->filter == NULL ? NULL : bind_part(scope, call->filter, &within));
    bound = check_once(binding, bound);
    if (bound != NULL && weir_random_is_shared(binding->planner, bound->filter, args, WEIR_NOWHERE)) {
        weir__problem(binding, call->pos,
                      "IGNORE NULLS of a random value is not supported in MATCH_RECOGNIZE; compute the value in its input");
        return NULL;
    }
    struct weir_pattern_term term = {WEIR_TERM_AGGREGATE, within.variable == WEIR_NOWHERE ? WEIR_PATTERN_ANY : within.variable,
                                     .aggregate = bound};
    return bound == NULL ? NULL : read_term(scope, term, bound->type, call->pos);
}

/* The rows of a match are consecutive, so PREV equals LAST wherever the match is certain to have that many earlier rows. */
static bool has_rows_before(const struct weir_term_scope *scope, uint32_t count)
{
    int64_t missing = count;
    for (uint32_t i = 0; !scope->is_measure && i < scope->defined && missing > 0; i++) {
        missing -= scope->pattern->variables[i].min;
    }
    return missing <= 0;
}

static const struct weir_expr *bind_navigation(struct weir_term_scope *scope, const struct weir_expr *call)
{
    struct weir_binding *binding = scope->input->binding;
    const struct weir_expr *offset = call->nargs == 2 ? call->args[1] : NULL;
    bool is_count = offset != NULL && offset->kind == WEIR_EXPR_LITERAL && weir_type_is_integer(offset->type.id) &&
                    offset->value.u.i64 >= 0 && offset->value.u.i64 <= INT32_MAX;
    bool is_next = weir_bound_is_call(call, "NEXT"), is_prev = weir_bound_is_call(call, "PREV");
    struct enclosing within = {
        .call = call, .offset = is_count ? (uint32_t)offset->value.u.i64 : is_next || is_prev, .variable = WEIR_NOWHERE};
    within.is_physical = (is_next || is_prev) && within.offset > 0;
    if (within.is_physical && is_next) {
        weir__problem(binding, call->pos,
                      "NEXT is not supported; add a variable for the next row to the pattern, and compare in its condition");
        return NULL;
    }
    if (within.is_physical && !has_rows_before(scope, within.offset)) {
        weir__problem(binding, call->pos, "PREV works only in DEFINE, and cannot read a row before the match; %s",
                      scope->is_measure ? "LAST(price, 1) is the price in the match's second-to-last row"
                                        : "begin the pattern with a variable for that row, as in PATTERN (Start Down+)");
        return NULL;
    }
    if (call->nargs != 1 && !is_count) {
        weir__problem(binding, call->pos, "%s takes a value and an optional offset, a constant integer of 0 or more, as in %s(A.price, 1)",
                      call->name, call->name);
        return NULL;
    }
    const struct weir_expr *value = bind_part(scope, call->args[0], &within);
    if (value != NULL && within.variable == WEIR_NOWHERE) {
        weir__problem(binding, call->pos, "%s needs a column to read, as in %s(A.price)", call->name, call->name);
        return NULL;
    }
    if (value != NULL && within.is_physical && within.variable != WEIR_PATTERN_ANY && within.variable != scope->defined) {
        weir__problem(binding, call->pos,
                      "PREV counts back from the current row, so its columns cannot be those of another variable; use LAST");
        return NULL;
    }
    return value;
}

static const struct weir_expr *bind_match_time(struct weir_term_scope *scope, const struct weir_expr *call)
{
    struct weir_binding *binding = scope->input->binding;
    if (!scope->is_measure) {
        weir__problem(binding, call->pos, "%s is known only when a match is complete, so it belongs in MEASURES", call->name);
        return NULL;
    }
    if (weir_bound_is_call(call, "MATCH_PROCTIME")) {
        return weir_bound_call(binding->planner, "PROCTIME", bind_args(scope, call, NULL), call->pos);
    }
    uint32_t variable = 0;
    bool has_name = call->nargs == 1 && weir__is_name(call->args[0]);
    const struct weir_expr *time = has_name ? resolve(scope, call->args[0], &variable) : scope->time;
    if (time != NULL && (call->nargs != has_name || !weir_bound_equal(time, scope->time))) {
        weir__problem(binding, call->pos, "MATCH_ROWTIME takes no argument, or the column with which ORDER BY begins");
        return NULL;
    }
    scope->pattern->has_time = true;
    return time == NULL
               ? NULL
               : read_term(scope, (struct weir_pattern_term){.kind = WEIR_TERM_TIME, .variable = WEIR_PATTERN_ANY}, time->type, call->pos);
}

static bool is_navigation(const struct weir_expr *expr)
{
    return weir_bound_is_call(expr, "FIRST") || weir_bound_is_call(expr, "LAST") || weir_bound_is_call(expr, "PREV") ||
           weir_bound_is_call(expr, "NEXT");
}

static const struct weir_expr *bind_node(struct weir_term_scope *scope, const struct weir_expr *expr, struct enclosing *within)
{
    struct weir_binding *binding = scope->input->binding;
    bool is_time = weir_bound_is_call(expr, "MATCH_ROWTIME") || weir_bound_is_call(expr, "MATCH_PROCTIME");
    if (weir__is_name(expr)) {
        return bind_name(scope, expr, within);
    }
    struct weir_sql_function *function = is_navigation(expr) ? NULL : weir__function_of(scope->input, expr);
    if (function != NULL) {
        return bind_user_call(scope, function, expr, within);
    }
    if (!weir_function_call_check_built_in(binding->session, expr)) {
        return NULL;
    }
    if (expr->kind == WEIR_EXPR_SUBQUERY || expr->kind == WEIR_EXPR_OVER) {
        weir__problem(binding, expr->pos, "%s is not allowed in %s; compute it in the input of MATCH_RECOGNIZE",
                      expr->kind == WEIR_EXPR_OVER ? "OVER" : "a subquery", scope->input->clause);
    } else if (weir_bound_is_call(expr, "CLASSIFIER")) {
        weir__problem(binding, expr->pos, "CLASSIFIER is not supported; COUNT(A.price) > 0 tells whether A has rows");
    } else if (weir_bound_is_call(expr, "MATCH_NUMBER")) {
        weir__problem(binding, expr->pos,
                      "MATCH_NUMBER is not supported; number the matches with ROW_NUMBER, ordered by a measure MATCH_ROWTIME()");
    } else if (expr->kind != WEIR_EXPR_AGG && !is_navigation(expr) && !is_time) {
        return weir__typed_node(binding, expr, bind_args(scope, expr, within), NULL);
    } else if (within != NULL) {
        weir__problem(binding, expr->pos, "%s cannot appear within %s, whose argument is computed from one row; move it out of %s",
                      expr->name, within->call->name, within->call->name);
    } else {
        return is_time                       ? bind_match_time(scope, expr)
               : expr->kind == WEIR_EXPR_AGG ? bind_aggregate(scope, expr)
                                             : bind_navigation(scope, expr);
    }
    return NULL;
}

static const struct weir_expr *bind_part(struct weir_term_scope *scope, const struct weir_expr *expr, struct enclosing *within)
{
    if (!weir__enter(scope->input->binding, WEIR_BIND_TERM)) {
        return NULL;
    }
    const struct weir_expr *bound = bind_node(scope, expr, within);
    weir__leave(scope->input->binding, WEIR_BIND_TERM);
    return bound;
}

const struct weir_expr *weir__bind_terms(struct weir_term_scope *scope, const struct weir_expr *written)
{
    return weir__storable(scope->input->binding, check_once(scope->input->binding, bind_part(scope, written, NULL)));
}
