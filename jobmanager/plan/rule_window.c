/*
 * The rules `window` and `session` make a WINDOW_AGG of an AGG above a WINDOW. Filters and
 * projections between the two move below the window, if they only pass its columns on. The rule
 * `window_sets` also moves the EXPAND of grouping sets, if every set has the window.
 */
#include "jobmanager/plan/firing_nodes.h"
#include "jobmanager/plan/local_window.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rule.h"
#include "jobmanager/plan/session_filters.h"

static bool is_calc(const struct weir_rel *rel)
{
    return rel->kind == WEIR_REL_FILTER || rel->kind == WEIR_REL_PROJECT;
}

static enum weir_window_part part_of(const struct weir_rel *rel, uint32_t column)
{
    return rel->traits->columns[column].time.part;
}

static bool computes_with_window(struct weir_planner *planner, const struct weir_rel *rel)
{
    struct weir_exprs refs = weir__rel_refs(planner, rel);
    for (uint32_t i = 0; i < refs.count; i++) {
        struct weir_columns reads = weir_column_set_list(planner, weir_bound_reads(refs.items[i]));
        for (uint32_t k = 0; k < reads.count && refs.items[i]->kind != WEIR_EXPR_COLUMN; k++) {
            if (part_of(rel->inputs.items[0], reads.items[k]) != WEIR_PART_NONE) {
                return true;
            }
        }
    }
    return false;
}

static bool expands_within_window(const struct weir_rel *rel)
{
    if (rel->kind != WEIR_REL_EXPAND) {
        return false;
    }
    const struct weir_rel *input = rel->inputs.items[0];
    for (uint32_t i = 0; i < rel->u.expand.keys.count; i++) {
        if (part_of(input, rel->u.expand.keys.items[i]) != part_of(rel, weir_rel_width(input) + i)) {
            return false;
        }
    }
    return true;
}

/* The WINDOW that the aggregate can take in, or NULL. */
static const struct weir_rel *find_window(struct weir_planner *planner, const struct weir_rel *rel, bool needs_expand)
{
    if (rel->kind != WEIR_REL_AGG || weir__traits_window_end(rel->inputs.items[0], rel->u.agg.keys) == WEIR_NOWHERE ||
        weir__firing_is_on(planner)) {
        return NULL;
    }
    bool has_expand = false;
    do {
        has_expand |= rel->kind == WEIR_REL_EXPAND;
        if (computes_with_window(planner, rel)) {
            return NULL;
        }
        rel = rel->inputs.items[0];
    } while (is_calc(rel) || expands_within_window(rel));
    return rel->kind == WEIR_REL_WINDOW && has_expand == needs_expand && weir__local_window_can_slice(planner, &rel->u.window) ? rel : NULL;
}

/* The columns of `old` within `expand`, whose input has additional columns at its end. */
static struct weir_exprs expanded_columns(struct weir_planner *planner, const struct weir_rel *expand, const struct weir_rel *old)
{
    uint32_t passed = weir_schema_count(old->scope), added = weir_rel_width(expand) - weir_rel_width(old);
    struct weir_exprs exprs = {0};
    for (uint32_t i = 0; i < weir_rel_width(old); i++) {
        weir_exprs_add(planner, &exprs, weir_bound_column(planner, expand->schema, i < passed ? i : i + added));
    }
    return exprs;
}

/* Makes the rels down to the WINDOW anew without it. NULLs, which nothing reads, hold the places of
 * its columns. Projections also pass on what the window needs, and `window` says where that is. */
static const struct weir_rel *remove_window(struct weir_planner *planner, const struct weir_rel *rel,
                                            struct weir_rel_window *window)
{
    if (rel->kind == WEIR_REL_WINDOW) {
        struct weir_exprs exprs = weir_bound_columns(planner, rel->scope);
        while (exprs.count < weir_rel_width(rel)) {
            weir_exprs_add(planner, &exprs, weir_bound_null(planner, weir_schema_field(rel->schema, exprs.count)->type));
        }
        *window = rel->u.window;
        return weir__rule_project_like(planner, rel->inputs.items[0], exprs, rel);
    }
    const struct weir_rel *input = remove_window(planner, rel->inputs.items[0], window);
    if (rel->kind != WEIR_REL_PROJECT) {
        input = weir_rel_make1(planner, input, *rel);
    }
    if (input == NULL || rel->kind == WEIR_REL_FILTER) {
        return input;
    }
    struct weir_exprs exprs = rel->kind == WEIR_REL_EXPAND ? expanded_columns(planner, input, rel) : rel->u.project.exprs;
    window->time_column = weir_exprs_intern(planner, &exprs, weir_bound_column(planner, input->schema, window->time_column));
    struct weir_columns partition = {0};
    for (uint32_t i = 0; i < window->partition.count; i++) {
        const struct weir_expr *column = weir_bound_column(planner, input->schema, window->partition.items[i]);
        weir_columns_add(planner, &partition, weir_exprs_intern(planner, &exprs, column));
    }
    window->partition = partition;
    return weir__rule_project_like(planner, input, exprs, rel);
}

/* The WINDOW_AGG's columns in the order of the AGG that it replaces. */
static const struct weir_rel *reorder(struct weir_planner *planner, const struct weir_rel *fused, const struct weir_rel *agg)
{
    static const uint32_t places[] = {[WEIR_PART_START] = 0, [WEIR_PART_END] = 1, [WEIR_PART_TIME] = 2};
    uint32_t next = fused->u.agg.with_time ? 3 : 2;
    struct weir_exprs exprs = {0};
    for (uint32_t i = 0; i < weir_rel_width(agg); i++) {
        uint32_t column = part_of(agg, i) != WEIR_PART_NONE ? places[part_of(agg, i)] : next++;
        weir_exprs_add(planner, &exprs, weir_bound_column(planner, fused->schema, column));
    }
    return weir__rule_project_like(planner, fused, exprs, agg);
}

static const struct weir_rel *take_window_in(struct weir_planner *planner, const struct weir_rel *agg,
                                             const struct weir_rel *window)
{
    struct weir_rel draft = *agg;
    draft.kind = WEIR_REL_WINDOW_AGG;
    draft.pos = window->pos;
    draft.u.agg.keys = (struct weir_columns){0};
    for (uint32_t i = 0; i < agg->u.agg.keys.count; i++) {
        draft.u.agg.with_time = draft.u.agg.with_time || part_of(agg, i) == WEIR_PART_TIME;
        if (part_of(agg, i) == WEIR_PART_NONE) {
            weir_columns_add(planner, &draft.u.agg.keys, agg->u.agg.keys.items[i]);
        }
    }
    const struct weir_rel *input = remove_window(planner, agg->inputs.items[0], &draft.u.agg.window);
    if (input == NULL) {
        return NULL;
    }
    /* The operator finds the sessions of each group, so groups and partitions must be the same. */
    if (window->u.window.kind == WEIR_REL_SESSION &&
        !weir_column_set_equal(weir_column_set_of(draft.u.agg.keys), weir_column_set_of(draft.u.agg.window.partition))) {
        return agg;
    }
    const struct weir_rel *fused = weir_rel_make1(planner, input, draft);
    return fused != NULL ? reorder(planner, fused, agg) : NULL;
}

/* Whether the operator WINDOW_AGG can put such windows together from slices. */
static bool has_slices(const struct weir_rel_window *window)
{
    return window->kind != WEIR_REL_SESSION && window->slide_ms <= window->size_ms;
}

const struct weir_rel *weir__rule_window(struct weir_pass *pass, const struct weir_rel *rel)
{
    const struct weir_rel *window = find_window(pass->planner, rel, false);
    return window != NULL && has_slices(&window->u.window) ? take_window_in(pass->planner, rel, window) : rel;
}

/* A row is in only one tumbling window, so slices would save nothing there. */
const struct weir_rel *weir__rule_window_sets(struct weir_pass *pass, const struct weir_rel *rel)
{
    const struct weir_rel *window = weir_planner_uses(pass->planner, WEIR_RULE_OF_WINDOW) ? find_window(pass->planner, rel, true) : NULL;
    bool gains = window != NULL && window->u.window.kind != WEIR_REL_TUMBLE && has_slices(&window->u.window);
    return gains && weir_planner_may_reshape(pass->planner, WEIR_RULE_OF_WINDOW_SETS, rel->pos) ? take_window_in(pass->planner, rel, window) : rel;
}

const struct weir_rel *weir__rule_session(struct weir_pass *pass, const struct weir_rel *rel)
{
    const struct weir_rel *window = find_window(pass->planner, rel, false);
    bool is_session = window != NULL && window->u.window.kind == WEIR_REL_SESSION;
    const struct weir_rel *fused = is_session ? take_window_in(pass->planner, rel, window) : rel;
    return fused == rel ? weir__session_filters_push(pass->planner, rel) : fused;
}
