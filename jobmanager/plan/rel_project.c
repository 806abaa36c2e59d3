/* PROJECT computes columns. */
#include "common/expr/expr_facts.h"
#include "jobmanager/plan/calc_nodes.h"
#include "jobmanager/plan/recall_nodes.h"
#include "jobmanager/plan/rel_class.h"

static void project_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    draft->u.project.exprs = weir__refs_exprs(refs, draft->u.project.exprs);
}

static struct weir_time_traits time_of(const struct weir_planner *planner, const struct weir_traits *input,
                                       const struct weir_expr *expr)
{
    if (expr->kind == WEIR_EXPR_COLUMN) {
        return input->columns[expr->column].time;
    }
    if (weir_bound_is_call(expr, "PROCTIME") && !weir_planner_is_batch(planner)) {
        return input->updates == NULL ? (struct weir_time_traits){.attribute = WEIR_TIME_PROCESSING}
                                      : (struct weir_time_traits){.for_windows = WEIR_TIME_PROCESSING};
    }
    int64_t by_ms = 0;
    uint32_t column = weir_bound_moved_column(expr, &by_ms);
    if (column == WEIR_NOWHERE || !input->columns[column].time.bounded) {
        return (struct weir_time_traits){0};
    }
    return (struct weir_time_traits){.bounded = true, .lag_ms = input->columns[column].time.lag_ms - by_ms};
}

/* The key survives if each of its columns does, as it is or in a wider type. */
static void project_key(const struct weir_traits *input, struct weir_exprs exprs, struct weir_traits *traits)
{
    struct weir_column_set found = {0};
    for (uint32_t i = 0; i < exprs.count && i < WEIR_COLUMNS_MAX; i++) {
        const struct weir_expr *expr = exprs.items[i];
        while (weir_expr_node_is_widening(expr)) {
            expr = expr->args[0];
        }
        if (expr->kind == WEIR_EXPR_COLUMN && weir_column_set_has(&input->key, expr->column) &&
            !weir_column_set_has(&found, expr->column)) {
            weir_column_set_add(&found, expr->column);
            weir_column_set_add(&traits->key, i);
        }
    }
    traits->has_key = input->has_key && weir_column_set_within(input->key, found);
}

static void project_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    struct weir_rel_project *project = &draft->u.project;
    const struct weir_traits *input = draft->inputs.items[0]->traits;
    if (project->exprs.count == 0) { /* a batch needs a column */
        weir_exprs_add(planner, &project->exprs, weir_bound_bool(planner, true));
        project->names = NULL;
    }
    for (uint32_t i = 0; i < project->exprs.count; i++) {
        const struct weir_expr *expr = project->exprs.items[i];
        struct weir_field field = {project->names != NULL ? project->names[i] : NULL, expr->type};
        if (field.name == NULL && expr->kind == WEIR_EXPR_COLUMN) {
            field.name = expr->name;
        }
        weir__shape_add(shape, field, weir__meaning_of_expr(input->columns, expr))->time = time_of(planner, input, expr);
    }
    project_key(input, project->exprs, &shape->traits);
}

static struct weir_column_set project_narrow(struct weir_planner *planner, struct weir_rel *draft,
                                             struct weir_column_set wanted)
{
    return weir__narrow_exprs(planner, draft, wanted, &draft->u.project.exprs, &draft->u.project.names);
}

static void project_format(const struct weir_rel *rel, struct weir_buf *out)
{
    weir__format_exprs(rel->u.project.exprs, out);
}

static struct weir_node *project_lower(struct weir_physical *physical, const struct weir_rel *rel,
                                       struct weir_node **inputs)
{
    struct weir_exprs exprs = rel->u.project.exprs;
    struct weir_node *from = weir__recall_is_needed(physical) ? weir__recall_append(physical, inputs[0], &exprs) : inputs[0];
    return weir__calc_project(physical, from, exprs, rel->schema);
}

const struct weir_rel_class weir__project_rel = {
    .refs = project_refs,
    .derive = project_derive,
    .narrow = project_narrow,
    .format = project_format,
    .lower = project_lower,
};
