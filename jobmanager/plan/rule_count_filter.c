/*
 * `n > (SELECT COUNT(*) ...)` can hold while the subquery has no row, so it is a filter after a left join,
 * and each new count updates all rows. The rule `count_filter` pads the subquery's side with a row of NULLs
 * instead. The join is then an inner one, which takes the filter and can be a dynamic filter (join_ranges.h).
 */
#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/rule.h"

static bool compares_sides(const struct weir_rel *join, const struct weir_expr *condition)
{
    if (weir_bound_is_call(condition, "<") || weir_bound_is_call(condition, "<=") || weir_bound_is_call(condition, ">") ||
        weir_bound_is_call(condition, ">=")) {
        uint32_t side = weir__join_side_of(join, condition->args[0]);
        return side <= 1 && weir__join_side_of(join, condition->args[1]) == 1 - side;
    }
    return false;
}

/* A TTL would expire the one row that does the padding. */
static bool may_become_inner(const struct weir_planner *planner, const struct weir_rel *join)
{
    return join->kind == WEIR_REL_JOIN && join->u.join.kind == WEIR_JOIN_LEFT && weir_bound_is_true(join->u.join.condition) &&
           join->inputs.items[1]->traits->updates != NULL && planner->options.state_ttl_ms == 0 && join->ttl[0].ms == 0 &&
           join->ttl[1].ms == 0;
}

const struct weir_rel *weir__rule_count_filter(struct weir_pass *pass, const struct weir_rel *rel)
{
    struct weir_planner *planner = pass->planner;
    const struct weir_rel *join = rel->kind == WEIR_REL_FILTER ? rel->inputs.items[0] : NULL;
    if (join == NULL || !may_become_inner(planner, join) || weir__pass_is_shared(pass, join)) {
        return rel;
    }
    struct weir_exprs conjuncts = weir_bound_conjuncts(planner, rel->u.filter);
    bool has_range = false;
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        has_range = has_range || compares_sides(join, conjuncts.items[i]);
    }
    if (!has_range || !weir_planner_has_version(planner, WEIR_LEVEL_0_15, join->pos) ||
        !weir_planner_may_reshape(planner, WEIR_RULE_OF_COUNT_FILTER, join->pos)) {
        return rel;
    }
    const struct weir_rel *right = join->inputs.items[1], *padded = weir__rule_join_to_one_row(planner, right);
    struct weir_exprs columns = {0};
    for (uint32_t i = 0; padded != NULL && i < weir_rel_width(right); i++) {
        weir_exprs_add(planner, &columns, weir_bound_column(planner, padded->schema, 1 + i));
    }
    struct weir_rel inner = *join;
    inner.u.join.kind = WEIR_JOIN_INNER;
    padded = weir__rule_project_like(planner, padded, columns, right);
    return weir_rel_make1(planner, weir_rel_make2(planner, join->inputs.items[0], padded, inner), *rel);
}
