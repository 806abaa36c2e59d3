#include "jobmanager/plan/recall_nodes.h"

#include "common/plan/spec_recall.h"
#include "jobmanager/plan/calc_nodes.h"
#include "jobmanager/plan/replay_keys.h"

bool weir__recall_is_needed(const struct weir_physical *physical)
{
    const struct weir_rel *rel = physical->rel;
    return rel->traits->unrepeatable != NULL && !physical->planner->options.as_written &&
           (rel->kind != WEIR_REL_PROJECT || physical->old_values_read[rel->id]);
}

struct weir_node *weir__recall_by(struct weir_physical *physical, struct weir_node *from, const struct weir_rel *rows,
                                  struct weir_columns keys, const char *origin)
{
    struct weir_planner *planner = physical->planner;
    struct weir_recall_spec *spec = weir_arena_zalloc(planner->arena, sizeof(*spec));
    const char *uid = weir__physical_uid(physical, "recall", weir__meaning_of_keys(rows, keys));
    struct weir_node *node = weir__node_add_keyed(physical, WEIR_OP_RECALL, uid, from, keys, &spec->keys);
    node->op.output = from->op.output;
    node->op.u.own = spec;
    node->op.state_ttl_ms[0] = weir__physical_ttl_ms(physical, 0);
    node->state = "the live rows";
    node->note = weir_arena_fmt(planner->arena, "a retraction needs the value that %s had for its row", origin);
    return node;
}

/* Some of the rel's columns that identify its rows, or else `otherwise`. */
static struct weir_columns find_identity(struct weir_planner *planner, const struct weir_rel *rel, struct weir_columns otherwise)
{
    struct weir_columns kept = {0};
    if (!weir__rows_are_unique(planner, rel, weir_column_set_range(0, weir_rel_width(rel)))) {
        return otherwise;
    }
    for (uint32_t column = weir_rel_width(rel); column-- > 0;) {
        struct weir_column_set others = weir_column_set_range(0, column);
        for (uint32_t i = 0; i < kept.count; i++) {
            weir_column_set_add(&others, kept.items[i]);
        }
        if (!weir__rows_are_unique(planner, rel, others)) {
            weir_columns_add(planner, &kept, column);
        }
    }
    return weir_column_set_list(planner, weir_column_set_of(kept));
}

struct weir_node *weir__recall_add_caller(struct weir_physical *physical, enum weir_op_tag tag, const char *uid, struct weir_node *from,
                                          struct weir_columns arguments)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_rel *input = physical->rel->inputs.items[0];
    struct weir_columns all = weir_columns_range(planner, 0, weir_rel_width(input)), order, spread = {0};
    bool needs_shuffle = input->traits->updates != NULL && weir__node_match_spread(physical, from, all, &order) == 0;
    if (needs_shuffle && planner->options.settings.plan_version >= WEIR_LEVEL_0_15) {
        spread = find_identity(planner, input, arguments.count > 0 ? weir_column_set_list(planner, weir_column_set_of(arguments)) : all);
    } else if (needs_shuffle && planner->options.state_ttl_ms > 0 && planner->options.notices != NULL) {
        weir_sql_problem(planner->options.notices, physical->rel->pos, "the job keeps a plan from before 0.15.0, in which rescaling while "
                         "rows wait for this call can leave a deleted row in the sink; rescale only while none wait, or use "
                         "`weir release --scratch` after the upgrade, which loses the job's state");
    }
    return spread.count > 0 ? weir__node_add_keyed(physical, tag, uid, from, spread, &(struct weir_spec_keys){0})
                            : weir__node_add_stateless(physical, tag, uid, from);
}

static struct weir_node *add_recall(struct weir_physical *physical, struct weir_node *from, bool by_key, const char *origin)
{
    const struct weir_rel *input = physical->rel->inputs.items[0];
    struct weir_columns keys = by_key ? weir_column_set_list(physical->planner, input->traits->key)
                                      : weir_columns_range(physical->planner, 0, weir_rel_width(input));
    struct weir_planner *planner = physical->planner;
    struct weir_node *node = weir__recall_by(physical, from, input, keys, origin);
    if (planner->options.settings.plan_version >= WEIR_LEVEL_0_15 &&
        weir__rows_are_unique(planner, input, weir_column_set_range(0, weir_rel_width(input)))) { /* (RECALL-3) */
        struct weir_columns identity =
            input->traits->has_key ? weir_column_set_list(planner, input->traits->key) : find_identity(planner, input, keys);
        struct weir_recall_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
        *spec = (struct weir_recall_spec){.keys = ((const struct weir_recall_spec *)node->op.u.own)->keys,
                                          .has_identity = true,
                                          .identity = identity.items,
                                          .nidentity = identity.count};
        node->op.u.own = spec;
    }
    return node;
}

/* The clock is written into a copy of the column. The original tells equal rows of different times apart. */
struct weir_node *weir__recall_proctime(struct weir_physical *physical, struct weir_node *from, uint32_t column)
{
    const struct weir_rel *input = physical->rel->inputs.items[0];
    const struct weir_expr *time = weir_bound_column(physical->planner, input->schema, column);
    from = weir__calc_append(physical, from, (struct weir_exprs){.items = &time, .count = 1}, "$clock");
    if (from == NULL) {
        return NULL;
    }
    from = weir__node_add_proctime(physical, from, weir_rel_width(input));
    from->updates = true;
    from = add_recall(physical, from, input->traits->has_key, "PROCTIME");
    from->updates = true;
    struct weir_columns columns = {0};
    for (uint32_t i = 0; i < weir_rel_width(input); i++) {
        weir_columns_add(physical->planner, &columns, i == column ? weir_rel_width(input) : i);
    }
    return weir__calc_select(physical, from, columns, input->schema);
}

struct weir_node *weir__recall_append(struct weir_physical *physical, struct weir_node *from, struct weir_exprs *exprs)
{
    struct weir_planner *planner = physical->planner;
    uint32_t column = weir_schema_count(from->op.output);
    struct weir_exprs volatiles = {0};
    for (uint32_t i = 0; i < exprs->count; i++) {
        if (weir_bound_find_volatile(exprs->items[i]) != NULL) {
            weir_exprs_add(planner, &volatiles, exprs->items[i]);
        }
    }
    from = weir__calc_append(physical, from, volatiles, "$volatile");
    if (from == NULL) {
        return NULL;
    }
    struct weir_exprs replaced = {0};
    for (uint32_t i = 0; i < exprs->count; i++) {
        bool recalled = weir_bound_find_volatile(exprs->items[i]) != NULL;
        weir_exprs_add(planner, &replaced, recalled ? weir_bound_column(planner, from->op.output, column++) : exprs->items[i]);
    }
    *exprs = replaced;
    return add_recall(physical, from, physical->rel->inputs.items[0]->traits->has_key, physical->rel->traits->unrepeatable->name);
}

/* Whole rows are the keys, since rescaling may change the order of the rows that waited. */
struct weir_node *weir__recall_answers(struct weir_physical *physical, struct weir_node *from, const char *name)
{
    return add_recall(physical, from, false, name);
}
