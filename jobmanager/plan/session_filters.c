#include "jobmanager/plan/session_filters.h"

#include "jobmanager/plan/rule.h"

/* The filters and projections between the window and the aggregate are split in two. Whatever does not
 * depend on the window moves below it, where computed values become additional columns. */
struct split {
    struct weir_planner *planner;
    const struct weir_rel *window;
    const struct weir_rel *below; /* the window's new input */
    /* By rel id: the place in `below` of each column, or WEIR_NOWHERE if it depends on the window. */
    uint32_t **places;
};

static const struct weir_rel *find_filtered_session(const struct weir_rel *rel)
{
    if (rel->kind != WEIR_REL_AGG || weir__traits_window_end(rel->inputs.items[0], rel->u.agg.keys) == WEIR_NOWHERE) {
        return NULL;
    }
    bool has_filter = false;
    do {
        rel = rel->inputs.items[0];
        has_filter |= rel->kind == WEIR_REL_FILTER;
    } while (rel->kind == WEIR_REL_FILTER || rel->kind == WEIR_REL_PROJECT);
    return has_filter && rel->kind == WEIR_REL_WINDOW && rel->u.window.kind == WEIR_REL_SESSION ? rel : NULL;
}

/* An expression of the rel in terms of split->below, or NULL if it depends on the window. */
static const struct weir_expr *expr_below(const struct split *split, const struct weir_rel *rel, const struct weir_expr *expr)
{
    const uint32_t *places = split->places[rel->inputs.items[0]->id];
    struct weir_columns reads = weir_column_set_list(split->planner, weir_bound_reads(expr));
    for (uint32_t i = 0; i < reads.count; i++) {
        if (places[reads.items[i]] == WEIR_NOWHERE) {
            return NULL;
        }
    }
    return weir_bound_remap(split->planner, expr, places);
}

/* False if a filter depends on the window, or after a problem, which leaves split->below NULL. */
static bool build_below(struct split *split, const struct weir_rel *rel)
{
    struct weir_planner *planner = split->planner;
    uint32_t *places = split->places[rel->id] = weir_planner_array(planner, weir_rel_width(rel), sizeof(*places));
    if (rel == split->window) {
        for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
            places[i] = i < weir_rel_width(split->below) ? i : WEIR_NOWHERE;
        }
        return true;
    }
    if (!build_below(split, rel->inputs.items[0])) {
        return false;
    }
    if (rel->kind == WEIR_REL_FILTER) {
        const struct weir_expr *condition = expr_below(split, rel, rel->u.filter);
        if (condition == NULL) {
            return false;
        }
        split->places[rel->id] = split->places[rel->inputs.items[0]->id];
        split->below = weir_rel_filter(planner, split->below, condition);
        return split->below != NULL;
    }
    struct weir_exprs columns = weir_bound_columns(planner, split->below->schema);
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        const struct weir_expr *expr = expr_below(split, rel, rel->u.project.exprs.items[i]);
        places[i] = expr == NULL ? WEIR_NOWHERE : expr->kind == WEIR_EXPR_COLUMN ? expr->column : columns.count;
        if (places[i] == columns.count) {
            weir_exprs_add(planner, &columns, expr);
        }
    }
    split->below = weir_rel_project(planner, split->below, columns, NULL);
    return split->below != NULL;
}

/* Gives the rel's columns, followed by those that were added below the window. */
static const struct weir_rel *build_above(const struct split *split, const struct weir_rel *rel)
{
    struct weir_planner *planner = split->planner;
    if (rel->kind == WEIR_REL_FILTER) {
        return build_above(split, rel->inputs.items[0]);
    }
    const struct weir_rel *input =
        rel == split->window ? weir_rel_make1(planner, split->below, *rel) : build_above(split, rel->inputs.items[0]);
    if (input == NULL) {
        return NULL;
    }
    uint32_t original = weir_schema_count(split->window->scope), added = weir_rel_width(split->below) - original;
    uint32_t first_added = weir_schema_count(rel->scope);
    struct weir_exprs columns = weir_bound_columns(planner, input->schema), exprs = {0};
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        uint32_t place = split->places[rel->id][i];
        if (rel == split->window) {
            weir_exprs_add(planner, &exprs, columns.items[i < original ? i : i + added]);
        } else if (place != WEIR_NOWHERE && place >= original) {
            weir_exprs_add(planner, &exprs, columns.items[first_added + place - original]);
        } else {
            weir_exprs_add(planner, &exprs, rel->u.project.exprs.items[i]);
        }
    }
    for (uint32_t i = 0; i < added; i++) {
        weir_exprs_add(planner, &exprs, columns.items[first_added + i]);
    }
    return weir__rule_project_like(planner, input, exprs, rel);
}

static bool groups_by_partition(const struct split *split, const struct weir_rel *agg)
{
    struct weir_column_set keys = {0};
    for (uint32_t i = 0; i < agg->u.agg.keys.count; i++) {
        uint32_t place = split->places[agg->inputs.items[0]->id][agg->u.agg.keys.items[i]];
        if (place != WEIR_NOWHERE) {
            weir_column_set_add(&keys, place);
        } else if (agg->traits->columns[i].time.part == WEIR_PART_NONE) {
            return false;
        }
    }
    return weir_column_set_equal(keys, weir_column_set_of(split->window->u.window.partition));
}

const struct weir_rel *weir__session_filters_push(struct weir_planner *planner, const struct weir_rel *rel)
{
    const struct weir_rel *window = find_filtered_session(rel);
    if (window == NULL) {
        return rel;
    }
    struct split split = {.planner = planner, .window = window, .below = window->inputs.items[0]};
    split.places = (uint32_t **)weir_planner_array(planner, planner->nrels, sizeof(*split.places));
    if (!build_below(&split, rel->inputs.items[0]) || !groups_by_partition(&split, rel) ||
        !weir_planner_may_correct(planner, window->pos, "rows that WHERE drops can still extend these sessions")) {
        return split.below != NULL ? rel : NULL;
    }
    return weir_rel_make1(planner, build_above(&split, rel->inputs.items[0]), *rel);
}
