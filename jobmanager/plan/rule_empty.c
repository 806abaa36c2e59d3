/*
 * In batch mode an aggregate without GROUP BY gives a row even if it has no input. The rule `empty`
 * makes it the right side of a left join with one row. COUNT and SUM0, which are never NULL, become 0.
 * A user's aggregate gives the value of a new accumulator, as it does in Flink.
 *
 * The grouping set () gets such a row too, by a union, so that the other groups pass through no join.
 */
#include "jobmanager/plan/rule.h"

static const struct weir_rel *one_row(struct weir_planner *planner, struct weir_expr_pos pos)
{
    static const struct weir_field field = {"$row", {.id = WEIR_TYPE_BOOLEAN, .not_null = true}};
    struct weir_rel draft = {.kind = WEIR_REL_VALUES, .pos = pos, .u.values = {.fields = &field, .nfields = 1, .nrows = 1}};
    weir_exprs_add(planner, &draft.u.values.cells, weir_bound_bool(planner, true));
    return weir_rel_make(planner, draft);
}

static bool calls_users_code(const struct weir_rel *agg)
{
    for (uint32_t i = 0; i < agg->u.agg.calls.count; i++) {
        if (agg->u.agg.calls.items[i]->user != NULL) {
            return true;
        }
    }
    return false;
}

const struct weir_rel *weir__rule_join_to_one_row(struct weir_planner *planner, const struct weir_rel *rel)
{
    struct weir_rel left_join = {.kind = WEIR_REL_JOIN, .u.join = {.kind = WEIR_JOIN_LEFT, .condition = weir_bound_bool(planner, true)}};
    return rel == NULL ? NULL : weir_rel_make2(planner, one_row(planner, rel->pos), rel, left_join);
}

/* A copy of the aggregate over `rows`, whose calls filter all rows out. */
static const struct weir_rel *aggregate_nothing(struct weir_planner *planner, const struct weir_rel *agg, const struct weir_rel *rows,
                                                struct weir_columns keys)
{
    const struct weir_rel *input = agg->inputs.items[0];
    struct weir_exprs nulls = {0};
    for (uint32_t i = 0; i < weir_rel_width(input); i++) {
        weir_exprs_add(planner, &nulls, weir_bound_null(planner, weir_schema_field(input->schema, i)->type));
    }
    struct weir_rel copy = {.kind = WEIR_REL_AGG, .pos = agg->pos, .u.agg = {.keys = keys, .names = agg->u.agg.names, .defaulted = true}};
    for (uint32_t i = 0; i < agg->u.agg.calls.count; i++) {
        struct weir_expr *call = weir_arena_alloc(planner->arena, sizeof(*call));
        *call = *weir_bound_substitute(planner, agg->u.agg.calls.items[i], nulls);
        call->nodes += call->filter == NULL ? 1 : 1 - call->filter->nodes;
        call->depth = call->depth < 2 ? 2 : call->depth;
        call->filter = weir_arena_alloc(planner->arena, sizeof(*call->filter));
        *call->filter = *weir_bound_bool(planner, false);
        weir_exprs_add(planner, &copy.u.agg.calls, call);
    }
    return weir_rel_make1(planner, rows, copy);
}

/* Unites the aggregate with a copy that gets one row only if the input is empty. So users' code sees
 * a new accumulator only if there really are no rows. */
static const struct weir_rel *unite_with_empty(struct weir_planner *planner, const struct weir_rel *agg)
{
    struct weir_exprs mark = {0};
    weir_exprs_add(planner, &mark, weir_bound_bool(planner, true));
    const struct weir_rel *join = weir__rule_join_to_one_row(planner, weir_rel_project(planner, agg, mark, NULL));
    if (join == NULL) {
        return NULL;
    }
    const struct weir_rel *if_empty = weir_rel_filter(planner, join, weir_bound_call1(planner, "IS NULL", weir_bound_column(planner, join->schema, 1)));
    return weir_rel_make2(planner, agg, aggregate_nothing(planner, agg, if_empty, (struct weir_columns){0}),
                          (struct weir_rel){.kind = WEIR_REL_UNION, .pos = agg->pos});
}

/* The numbers of the empty grouping sets if the aggregate has no rows, and else none. */
static const struct weir_rel *missing_sets(struct weir_planner *planner, const struct weir_rel *agg, struct weir_exprs sets)
{
    static const struct weir_field field = {"$set", {.id = WEIR_TYPE_BIGINT, .not_null = true}};
    struct weir_rel values = {.kind = WEIR_REL_VALUES, .pos = agg->pos, .u.values = {&field, 1, sets, sets.count}};
    const struct weir_expr *set = weir_bound_column(planner, agg->schema, agg->u.agg.keys.count - 1);
    const struct weir_rel *total = weir_rel_filter(planner, agg, weir_bound_call2(planner, "=", set, sets.items[0]));
    struct weir_rel anti_join = {.kind = WEIR_REL_JOIN, .u.join = {.kind = WEIR_JOIN_ANTI, .condition = weir_bound_bool(planner, true)}};
    return weir_rel_make2(planner, weir_rel_make(planner, values), total, anti_join);
}

static const struct weir_rel *add_empty_totals(struct weir_planner *planner, const struct weir_rel *rel)
{
    struct weir_rel draft = *rel;
    draft.u.agg.empty_sets = (struct weir_exprs){0};
    const struct weir_rel *agg = weir_rel_make(planner, draft);
    const struct weir_rel *totals = agg != NULL ? missing_sets(planner, agg, rel->u.agg.empty_sets) : NULL;
    if (calls_users_code(rel)) {
        totals = aggregate_nothing(planner, rel, totals, weir_columns_range(planner, 0, 1));
    }
    uint32_t set_column = rel->u.agg.keys.count - 1;
    struct weir_exprs results = {0};
    for (uint32_t i = 0; totals != NULL && i < weir_rel_width(rel); i++) {
        struct weir_type type = weir_schema_field(rel->schema, i)->type;
        if (i >= set_column && i - set_column < weir_rel_width(totals)) {
            weir_exprs_add(planner, &results, weir_bound_column(planner, totals->schema, i - set_column));
        } else {
            weir_exprs_add(planner, &results,
                           type.not_null ? weir_bound_cast(planner, weir_bound_bigint(planner, 0), type) : weir_bound_null(planner, type));
        }
    }
    return weir_rel_make2(planner, agg, weir__rule_project_like(planner, totals, results, rel),
                          (struct weir_rel){.kind = WEIR_REL_UNION, .pos = rel->pos});
}

/* A materialized view should equal its batch query. But a TTL would expire the join's one row, and a user's
 * aggregate may be unable to retract. */
static bool needs_row(const struct weir_planner *planner, const struct weir_rel *agg)
{
    return weir_planner_is_batch(planner) || (planner->fills_view && planner->options.state_ttl_ms == 0 && !calls_users_code(agg));
}

const struct weir_rel *weir__rule_empty(struct weir_pass *pass, const struct weir_rel *rel)
{
    struct weir_planner *planner = pass->planner;
    if (rel->kind == WEIR_REL_AGG && rel->u.agg.empty_sets.count > 0 && weir_planner_is_batch(planner) &&
        weir_planner_may_correct(planner, rel->pos, "the grouping set () has no row for empty input")) {
        return add_empty_totals(planner, rel);
    }
    if (rel->kind == WEIR_REL_AGG && rel->u.agg.empty_sets.count > 0 && planner->fills_view && !weir_planner_is_batch(planner) &&
        planner->options.notices != NULL) {
        weir_sql_problem(planner->options.notices, rel->pos,
                         "the view has no grand total while its input is empty; for one, use UNION ALL with an aggregate without GROUP BY");
    }
    if (rel->kind != WEIR_REL_AGG || rel->u.agg.keys.count > 0 || rel->u.agg.defaulted || !needs_row(planner, rel)) {
        return rel;
    }
    struct weir_rel draft = *rel;
    draft.u.agg.defaulted = true;
    const struct weir_rel *agg = weir_rel_make(planner, draft);
    if (agg != NULL && calls_users_code(agg)) {
        return unite_with_empty(planner, agg);
    }
    const struct weir_rel *join = weir__rule_join_to_one_row(planner, agg);
    struct weir_exprs results = {0};
    for (uint32_t i = 0; join != NULL && i < weir_rel_width(rel); i++) {
        struct weir_type type = weir_schema_field(rel->schema, i)->type;
        const struct weir_expr *result = weir_bound_column(planner, join->schema, 1 + i);
        if (type.not_null) {
            result = weir_bound_call2(planner, "COALESCE", result, weir_bound_cast(planner, weir_bound_bigint(planner, 0), type));
        }
        weir_exprs_add(planner, &results, result);
    }
    return weir__rule_project_like(planner, join, results, rel);
}
