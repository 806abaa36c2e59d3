/*
 * In batch mode an aggregate without GROUP BY gives a row even if it has no input. The rule `empty`
 * makes it the right side of a left join with one row. COUNT and SUM0, which are never NULL, become 0.
 * A user's aggregate gives the value of a new accumulator, as it does in Flink.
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

static const struct weir_rel *join_to_one_row(struct weir_planner *planner, const struct weir_rel *rel)
{
    struct weir_rel left_join = {.kind = WEIR_REL_JOIN, .u.join = {.kind = WEIR_JOIN_LEFT, .condition = weir_bound_bool(planner, true)}};
    return rel == NULL ? NULL : weir_rel_make2(planner, one_row(planner, rel->pos), rel, left_join);
}

/* Unites the aggregate with a copy that gets one row only if the input is empty, and whose calls all
 * filter that row out. So users' code sees a new accumulator only if there really are no rows. */
static const struct weir_rel *unite_with_empty(struct weir_planner *planner, const struct weir_rel *agg)
{
    const struct weir_rel *input = agg->inputs.items[0];
    struct weir_exprs mark = {0};
    weir_exprs_add(planner, &mark, weir_bound_bool(planner, true));
    const struct weir_rel *join = join_to_one_row(planner, weir_rel_project(planner, agg, mark, NULL));
    if (join == NULL) {
        return NULL;
    }
    const struct weir_rel *if_empty = weir_rel_filter(planner, join, weir_bound_call1(planner, "IS NULL", weir_bound_column(planner, join->schema, 1)));
    struct weir_exprs nulls = {0};
    for (uint32_t i = 0; i < weir_rel_width(input); i++) {
        weir_exprs_add(planner, &nulls, weir_bound_null(planner, weir_schema_field(input->schema, i)->type));
    }
    struct weir_rel copy = {.kind = WEIR_REL_AGG, .pos = agg->pos, .u.agg = {.names = agg->u.agg.names, .defaulted = true}};
    for (uint32_t i = 0; i < agg->u.agg.calls.count; i++) {
        struct weir_expr *call = weir_arena_alloc(planner->arena, sizeof(*call));
        *call = *weir_bound_substitute(planner, agg->u.agg.calls.items[i], nulls);
        call->nodes += call->filter == NULL ? 1 : 1 - call->filter->nodes;
        call->depth = call->depth < 2 ? 2 : call->depth;
        call->filter = weir_arena_alloc(planner->arena, sizeof(*call->filter));
        *call->filter = *weir_bound_bool(planner, false);
        weir_exprs_add(planner, &copy.u.agg.calls, call);
    }
    return weir_rel_make2(planner, agg, weir_rel_make1(planner, if_empty, copy), (struct weir_rel){.kind = WEIR_REL_UNION, .pos = agg->pos});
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
    if (rel->kind != WEIR_REL_AGG || rel->u.agg.keys.count > 0 || rel->u.agg.defaulted || !needs_row(planner, rel)) {
        return rel;
    }
    struct weir_rel draft = *rel;
    draft.u.agg.defaulted = true;
    const struct weir_rel *agg = weir_rel_make(planner, draft);
    if (agg != NULL && calls_users_code(agg)) {
        return unite_with_empty(planner, agg);
    }
    const struct weir_rel *join = join_to_one_row(planner, agg);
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
