#include "jobmanager/plan/bound.h"

#include "common/base/assert.h"
#include "common/expr/bind.h"
#include "common/expr/expr_facts.h"
#include "common/expr/spec_function.h"

enum { INLINED_NODES_MAX = 1000, INLINED_DEPTH_MAX = 50 };

void weir_exprs_add(struct weir_planner *planner, struct weir_exprs *list, const struct weir_expr *expr)
{
    /* A copy of the list may have taken the next place. */
    if (list->count >= list->cap || list->items[list->count] != NULL) {
        list->cap = 2 * list->count + 2;
        const struct weir_expr **items = weir_planner_array(planner, list->cap, sizeof(*items));
        for (uint32_t i = 0; i < list->count; i++) {
            items[i] = list->items[i];
        }
        list->items = items;
    }
    list->items[list->count++] = expr;
}

uint32_t weir_exprs_intern(struct weir_planner *planner, struct weir_exprs *list, const struct weir_expr *expr)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (weir_bound_equal(list->items[i], expr)) {
            return i;
        }
    }
    weir_exprs_add(planner, list, expr);
    return list->count - 1;
}

/* --- making ----------------------------------------------------------------------------------- */

static struct weir_expr *copy_node(struct weir_planner *planner, struct weir_expr node)
{
    struct weir_expr *copy = weir_arena_alloc(planner->arena, sizeof(*copy));
    *copy = node;
    return copy;
}

const struct weir_expr *weir_bound_column(struct weir_planner *planner, const struct weir_schema *schema,
                                          uint32_t column)
{
    const struct weir_field *field = weir_schema_field(schema, column);
    return copy_node(planner, (struct weir_expr){.kind = WEIR_EXPR_COLUMN, .type = field->type, .name = field->name,
                                                 .column = column, .nodes = 1, .depth = 1});
}

struct weir_exprs weir_bound_columns(struct weir_planner *planner, const struct weir_schema *schema)
{
    struct weir_exprs columns = {0};
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        weir_exprs_add(planner, &columns, weir_bound_column(planner, schema, i));
    }
    return columns;
}

const struct weir_expr *weir_bound_literal(struct weir_planner *planner, struct weir_value value)
{
    value.type.not_null = !value.is_null;
    return copy_node(planner, (struct weir_expr){.kind = WEIR_EXPR_LITERAL, .type = value.type, .value = value,
                                                 .nodes = 1, .depth = 1});
}

const struct weir_expr *weir_bound_null(struct weir_planner *planner, struct weir_type type)
{
    return weir_bound_literal(planner, (struct weir_value){.type = type, .is_null = true});
}

const struct weir_expr *weir_bound_bool(struct weir_planner *planner, bool value)
{
    return weir_bound_literal(planner, (struct weir_value){.type = weir_type_of(WEIR_TYPE_BOOLEAN), .u.boolean = value});
}

const struct weir_expr *weir_bound_bigint(struct weir_planner *planner, int64_t value)
{
    return weir_bound_literal(planner, (struct weir_value){.type = weir_type_of(WEIR_TYPE_BIGINT), .u.i64 = value});
}

const struct weir_expr *weir_bound_interval(struct weir_planner *planner, int64_t ms)
{
    struct weir_value value = {.type = weir_type_of(WEIR_TYPE_INTERVAL_DAY), .u.i64 = ms * 1000};
    return weir_bound_literal(planner, value);
}

static const struct weir_expr *bind_node(struct weir_planner *planner, struct weir_expr node,
                                         const struct weir_expr *const *args)
{
    for (uint32_t i = 0; i < node.nargs; i++) {
        if (args[i] == NULL) {
            return NULL;
        }
        node.pos = node.pos.line != 0 ? node.pos : args[i]->pos;
    }
    const struct weir_expr *bound = NULL;
    struct weir_error err;
    if (weir_expr_bind_node(&node, args, NULL, &planner->options.exprs, planner->arena, &bound, &err) != WEIR_OK) {
        weir_sql_problem_of_error(planner->problems, node.pos, &err);
        return NULL;
    }
    return bound;
}

const struct weir_expr *weir_bound_call(struct weir_planner *planner, const char *name, struct weir_exprs args,
                                        struct weir_expr_pos pos)
{
    struct weir_expr call = {.kind = WEIR_EXPR_CALL, .name = name, .nargs = args.count, .pos = pos};
    return bind_node(planner, call, args.items);
}

const struct weir_expr *weir_bound_call1(struct weir_planner *planner, const char *name, const struct weir_expr *arg)
{
    return bind_node(planner, (struct weir_expr){.kind = WEIR_EXPR_CALL, .name = name, .nargs = 1}, &arg);
}

const struct weir_expr *weir_bound_call2(struct weir_planner *planner, const char *name, const struct weir_expr *left,
                                         const struct weir_expr *right)
{
    const struct weir_expr *args[] = {left, right};
    return bind_node(planner, (struct weir_expr){.kind = WEIR_EXPR_CALL, .name = name, .nargs = 2}, args);
}

const struct weir_expr *weir_bound_cast(struct weir_planner *planner, const struct weir_expr *expr,
                                        struct weir_type type)
{
    return bind_node(planner, (struct weir_expr){.kind = WEIR_EXPR_CAST, .type = type, .nargs = 1}, &expr);
}

const struct weir_expr *weir_bound_and(struct weir_planner *planner, struct weir_exprs conditions)
{
    if (conditions.count <= 1) {
        return conditions.count == 0 ? weir_bound_bool(planner, true) : conditions.items[0];
    }
    return weir_bound_call(planner, "AND", conditions, (struct weir_expr_pos){0});
}

const struct weir_expr *weir_bound_guard(struct weir_planner *planner, const struct weir_expr *condition)
{
    struct weir_exprs parts = weir_bound_conjuncts(planner, condition);
    bool guards = false;
    for (uint32_t i = parts.count; i-- > 0;) {
        const struct weir_expr *part = parts.items[i];
        if (part == NULL) {
            return NULL;
        }
        if (guards && !part->type.not_null) {
            parts.items[i] = weir_bound_call1(planner, "IS TRUE", part);
        }
        guards = guards || weir_bound_may_fail(part);
    }
    return weir_bound_and(planner, parts);
}

/* --- looking ---------------------------------------------------------------------------------- */

/* COALESCE(day = TRY_CAST(text AS DATE), FALSE), which binding makes of `day = text`. It is TRUE for
 * the same rows as the test inside, which may be a join's key. */
static bool is_tolerant_test(const struct weir_expr *expr)
{
    if (!weir_bound_is_call(expr, "COALESCE") || expr->nargs != 2 || expr->args[1]->kind != WEIR_EXPR_LITERAL ||
        expr->args[1]->value.u.boolean) {
        return false;
    }
    const struct weir_expr *test = expr->args[0];
    bool is_written = expr->pos.line != test->pos.line || expr->pos.column != test->pos.column;
    return !is_written && test->nargs == 2 && (test->args[0]->safe || test->args[1]->safe);
}

static void add_conjuncts(struct weir_planner *planner, const struct weir_expr *condition, struct weir_exprs *parts)
{
    if (weir_bound_is_call(condition, "AND")) {
        for (uint32_t i = 0; i < condition->nargs; i++) {
            add_conjuncts(planner, condition->args[i], parts);
        }
    } else if (is_tolerant_test(condition)) {
        weir_exprs_add(planner, parts, condition->args[0]);
    } else if (!weir_bound_is_true(condition)) {
        weir_exprs_add(planner, parts, condition);
    }
}

struct weir_exprs weir_bound_conjuncts(struct weir_planner *planner, const struct weir_expr *condition)
{
    struct weir_exprs parts = {0};
    add_conjuncts(planner, condition, &parts);
    return parts;
}

static bool nodes_equal(const struct weir_expr *a, const struct weir_expr *b)
{
    if (a->kind != b->kind || a->nargs != b->nargs || !weir_type_same(a->type, b->type)) {
        return false;
    }
    switch (a->kind) {
    case WEIR_EXPR_LITERAL:
        return weir_value_same(&a->value, &b->value);
    case WEIR_EXPR_COLUMN:
    case WEIR_EXPR_FIELD:
        return a->column == b->column;
    case WEIR_EXPR_CALL:
    case WEIR_EXPR_AGG:
        return strcmp(a->name, b->name) == 0 && a->distinct == b->distinct && a->star == b->star && weir_user_call_same(a->user, b->user);
    case WEIR_EXPR_CAST:
    case WEIR_EXPR_CASE:
        return a->safe == b->safe && a->type.padded == b->type.padded;
    case WEIR_EXPR_SUBQUERY:
    case WEIR_EXPR_OVER:
        break;
    }
    return false;
}

bool weir_bound_equal(const struct weir_expr *a, const struct weir_expr *b)
{
    if (a == b || a == NULL || b == NULL) {
        return a == b;
    }
    bool equal = nodes_equal(a, b) && weir_bound_equal(a->filter, b->filter);
    for (uint32_t i = 0; equal && i < a->nargs; i++) {
        equal = weir_bound_equal(a->args[i], b->args[i]);
    }
    return equal;
}

bool weir_bound_is_call(const struct weir_expr *expr, const char *name)
{
    return expr != NULL && expr->kind == WEIR_EXPR_CALL && strcmp(expr->name, name) == 0;
}

bool weir_bound_is_equality(const struct weir_expr *expr)
{
    return weir_bound_is_call(expr, "=") || weir_bound_is_call(expr, "IS NOT DISTINCT FROM") ||
           weir_bound_is_call(expr, "$SAME_GROUP");
}

bool weir_bound_may_be_nan(const struct weir_expr *expr)
{
    return expr != NULL && (expr->type.id == WEIR_TYPE_FLOAT || expr->type.id == WEIR_TYPE_DOUBLE);
}

static bool is_truth(const struct weir_expr *expr, bool truth)
{
    return expr != NULL && expr->kind == WEIR_EXPR_LITERAL && expr->type.id == WEIR_TYPE_BOOLEAN &&
           !expr->value.is_null && expr->value.u.boolean == truth;
}

bool weir_bound_is_true(const struct weir_expr *expr)
{
    return is_truth(expr, true);
}

static void add_reads(const struct weir_expr *expr, struct weir_column_set *reads)
{
    if (expr == NULL) {
        return;
    }
    if (expr->kind == WEIR_EXPR_COLUMN) {
        weir_column_set_add(reads, expr->column);
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        add_reads(expr->args[i], reads);
    }
    add_reads(expr->filter, reads);
}

struct weir_column_set weir_bound_reads(const struct weir_expr *expr)
{
    struct weir_column_set reads = {0};
    add_reads(expr, &reads);
    return reads;
}

const struct weir_expr *weir_bound_find_volatile(const struct weir_expr *expr)
{
    return weir_expr_find_node(expr, weir_expr_node_is_volatile);
}

bool weir_bound_may_fail(const struct weir_expr *expr)
{
    return weir_expr_find_node(expr, weir_expr_node_may_fail) != NULL;
}

bool weir_bound_is_identity(struct weir_exprs exprs)
{
    bool same = true;
    for (uint32_t i = 0; same && i < exprs.count; i++) {
        same = exprs.items[i]->kind == WEIR_EXPR_COLUMN && exprs.items[i]->column == i;
    }
    return same;
}

bool weir_bound_is_path(const struct weir_expr *expr)
{
    while (expr->kind == WEIR_EXPR_FIELD && expr->nargs == 1) {
        expr = expr->args[0];
    }
    return expr->kind == WEIR_EXPR_COLUMN;
}

static bool is_null_with(const struct weir_expr *expr, const struct weir_column_set *nulls)
{
    bool is_null = expr->kind == WEIR_EXPR_COLUMN && weir_column_set_has(nulls, expr->column);
    for (uint32_t i = 0; !is_null && weir_expr_node_is_strict(expr) && i < expr->nargs; i++) {
        is_null = is_null_with(expr->args[i], nulls);
    }
    return is_null;
}

bool weir_bound_rejects_nulls(const struct weir_expr *condition, const struct weir_column_set *nulls)
{
    bool is_or = weir_bound_is_call(condition, "OR");
    if (is_or || weir_bound_is_call(condition, "AND") || weir_bound_is_call(condition, "IS TRUE")) {
        uint32_t rejecting = 0;
        for (uint32_t i = 0; i < condition->nargs; i++) {
            rejecting += weir_bound_rejects_nulls(condition->args[i], nulls);
        }
        return is_or ? rejecting == condition->nargs : rejecting > 0;
    }
    return is_null_with(weir_bound_is_call(condition, "IS NOT NULL") ? condition->args[0] : condition, nulls);
}

static bool is_whole_ms(const struct weir_expr *expr)
{
    return expr->kind == WEIR_EXPR_LITERAL && expr->type.id == WEIR_TYPE_INTERVAL_DAY && !expr->value.is_null &&
           expr->value.u.i64 % 1000 == 0;
}

uint32_t weir_bound_moved_column(const struct weir_expr *expr, int64_t *out_by_ms)
{
    const int64_t by_ms_max = INT64_C(1) << 45; /* 1,000 years; sums of many such lags cannot overflow */
    int64_t by_ms = 0;
    while ((expr->type.id == WEIR_TYPE_TIMESTAMP || expr->type.id == WEIR_TYPE_TIMESTAMP_LTZ) &&
           by_ms < by_ms_max && by_ms > -by_ms_max) {
        bool adds = weir_bound_is_call(expr, "+");
        if (expr->kind == WEIR_EXPR_COLUMN) {
            *out_by_ms = by_ms;
            return expr->column;
        }
        if (weir_expr_node_is_widening(expr)) {
            expr = expr->args[0];
        } else if ((adds || weir_bound_is_call(expr, "-")) && is_whole_ms(expr->args[1])) {
            by_ms += expr->args[1]->value.u.i64 / (adds ? 1000 : -1000);
            expr = expr->args[0];
        } else if (adds && is_whole_ms(expr->args[0])) {
            by_ms += expr->args[0]->value.u.i64 / 1000;
            expr = expr->args[1];
        } else {
            break;
        }
    }
    return WEIR_NOWHERE;
}

/* --- rewriting -------------------------------------------------------------------------------- */

typedef const struct weir_expr *replacer(const struct weir_expr *node, void *ctx);

/* The operands of a node are not const, since parser and codec complete them in place. */
static struct weir_expr *as_operand(const struct weir_expr *expr)
{
    return (struct weir_expr *)(uintptr_t)expr;
}

static void count_nodes(struct weir_expr *node)
{
    uint64_t nodes = 1;
    node->depth = 1;
    for (uint32_t i = 0; i < node->nargs; i++) {
        nodes += node->args[i]->nodes;
        node->depth = node->args[i]->depth >= node->depth ? node->args[i]->depth + 1 : node->depth;
    }
    node->nodes = nodes > UINT32_MAX ? UINT32_MAX : (uint32_t)nodes;
}

/* Returns the node itself if no operand changes. */
static const struct weir_expr *rewrite_operands(struct weir_planner *planner, const struct weir_expr *expr,
                                                replacer *replace, void *ctx)
{
    struct weir_expr node = *expr;
    for (uint32_t i = 0; i < expr->nargs; i++) {
        const struct weir_expr *arg = weir_bound_rewrite(planner, expr->args[i], replace, ctx);
        if (arg == expr->args[i]) {
            continue;
        }
        if (node.args == expr->args) {
            node.args = weir_planner_array(planner, expr->nargs, sizeof(*node.args));
            memcpy(node.args, expr->args, expr->nargs * sizeof(*node.args));
        }
        node.args[i] = as_operand(arg);
    }
    node.filter = as_operand(weir_bound_rewrite(planner, expr->filter, replace, ctx));
    if (node.args == expr->args && node.filter == expr->filter) {
        return expr;
    }
    count_nodes(&node);
    return copy_node(planner, node);
}

const struct weir_expr *weir_bound_rewrite(struct weir_planner *planner, const struct weir_expr *expr,
                                           replacer *replace, void *ctx)
{
    if (expr == NULL) {
        return NULL;
    }
    const struct weir_expr *replacement = replace(expr, ctx);
    return replacement != NULL ? replacement : rewrite_operands(planner, expr, replace, ctx);
}

const struct weir_expr *weir_bound_with_filter(struct weir_planner *planner, const struct weir_expr *call, const struct weir_expr *filter)
{
    struct weir_expr node = *call;
    node.filter = as_operand(filter);
    return filter != NULL ? copy_node(planner, node) : NULL;
}

struct move {
    struct weir_planner *planner;
    const uint32_t *places; /* NULL: `by` applies */
    int32_t by;
};

static const struct weir_expr *move_column(const struct weir_expr *node, void *ctx)
{
    const struct move *move = ctx;
    if (node->kind != WEIR_EXPR_COLUMN) {
        return NULL;
    }
    struct weir_expr moved = *node;
    moved.column = move->places != NULL ? move->places[node->column] : node->column + (uint32_t)move->by;
    return moved.column == node->column ? node : copy_node(move->planner, moved);
}

const struct weir_expr *weir_bound_remap(struct weir_planner *planner, const struct weir_expr *expr,
                                         const uint32_t *places)
{
    return weir_bound_rewrite(planner, expr, move_column, &(struct move){.planner = planner, .places = places});
}

const struct weir_expr *weir_bound_shift(struct weir_planner *planner, const struct weir_expr *expr, int32_t by)
{
    return weir_bound_rewrite(planner, expr, move_column, &(struct move){.planner = planner, .by = by});
}

static const struct weir_expr *substitute_column(const struct weir_expr *node, void *ctx)
{
    const struct weir_exprs *values = ctx;
    weir_assert(node->kind != WEIR_EXPR_COLUMN || node->column < values->count);
    return node->kind == WEIR_EXPR_COLUMN ? values->items[node->column] : NULL;
}

const struct weir_expr *weir_bound_substitute(struct weir_planner *planner, const struct weir_expr *expr,
                                              struct weir_exprs values)
{
    return weir_bound_rewrite(planner, expr, substitute_column, &values);
}

bool weir_bound_is_valid(const struct weir_expr *expr, const struct weir_schema *input)
{
    struct weir_error ignored;
    return weir_expr_resolve(as_operand(expr), input, &ignored) == WEIR_OK;
}

const struct weir_expr *weir_bound_inline(struct weir_planner *planner, const struct weir_expr *expr,
                                          struct weir_exprs values, const struct weir_schema *input)
{
    const struct weir_expr *result = weir_bound_substitute(planner, expr, values);
    if (result == NULL || expr->kind == WEIR_EXPR_COLUMN) {
        return result;
    }
    if (result->nodes > expr->nodes && (result->nodes > INLINED_NODES_MAX || result->depth > INLINED_DEPTH_MAX)) {
        return NULL;
    }
    return weir_bound_is_valid(result, input) ? result : NULL;
}

/* An AND or OR without its constant operands. `decisive` is the truth that decides it alone. */
static const struct weir_expr *fold_logic(struct weir_planner *planner, const struct weir_expr *node, bool decisive)
{
    struct weir_exprs open = {0};
    for (uint32_t i = 0; i < node->nargs; i++) {
        if (is_truth(node->args[i], decisive)) {
            return node->args[i];
        }
        if (!is_truth(node->args[i], !decisive)) {
            weir_exprs_add(planner, &open, node->args[i]);
        }
    }
    if (open.count <= 1) {
        return open.count == 0 ? node->args[0] : open.items[0];
    }
    return open.count == node->nargs ? node : weir_bound_call(planner, node->name, open, node->pos);
}

/* (PLANVERSION-3) The notice has no place of its own, so a statement gets it once. */
static void report_rounding(struct weir_planner *planner, const struct weir_expr *node)
{
    bool gives_text = weir_bound_is_call(node, "JSON_QUERY") || (weir_bound_is_call(node, "JSON_VALUE") && node->type.id == WEIR_TYPE_VARCHAR);
    if (gives_text && planner->options.settings.plan_version < WEIR_LEVEL_0_15 && planner->options.notices != NULL &&
        weir_planner_has_level(planner, WEIR_LEVEL_0_15)) {
        weir_sql_problem(planner->options.notices, (struct weir_expr_pos){0},
                         "JSON_VALUE and JSON_QUERY round fractions of more than 15 digits in this job, since its state may hold such values; "
                         "`weir release --scratch` makes them exact, and loses that state");
    }
}

static const struct weir_expr *fold_node(const struct weir_expr *node, void *ctx)
{
    struct weir_planner *planner = ctx;
    node = rewrite_operands(planner, node, fold_node, planner);
    report_rounding(planner, node);
    if (weir_bound_is_call(node, "AND") || weir_bound_is_call(node, "OR")) {
        return fold_logic(planner, node, weir_bound_is_call(node, "OR"));
    }
    if (node->kind == WEIR_EXPR_AGG || node->nargs == 0 || node->args[0]->kind != WEIR_EXPR_LITERAL) {
        return node;
    }
    const struct weir_expr *folded = planner->options.settings.plan_version < WEIR_LEVEL_0_15 ? weir_expr_fold_rounding_json(node, planner->arena) : node;
    if (folded != node) {
        return folded;
    }
    const struct weir_expr *const *args = (const struct weir_expr *const *)node->args;
    struct weir_error ignored;
    if (weir_expr_bind_node(node, args, NULL, &planner->options.exprs, planner->arena, &folded, &ignored) != WEIR_OK) {
        return node;
    }
    return folded->nodes < node->nodes && weir_type_same(folded->type, node->type) ? folded : node;
}

const struct weir_expr *weir_bound_fold(struct weir_planner *planner, const struct weir_expr *expr)
{
    return weir_bound_rewrite(planner, expr, fold_node, planner);
}
