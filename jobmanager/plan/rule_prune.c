/*
 * The rule `prune` drops the columns that nothing reads. It first walks from the sinks down and
 * notes what is wanted of each rel, then makes the rels anew from the sources up. Columns keep their
 * order, so a set of old numbers says where each of them is afterwards.
 */
#include "common/base/mem.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rule.h"

struct pruning {
    struct weir_column_set wanted; /* by all its readers */
    struct weir_column_set needed; /* of its scope */
    struct weir_column_set given;  /* by its replacement */
    struct weir_rel draft;
};

/* The number that an input's first column has in the rel's scope. */
static uint32_t first_column(const struct weir_rel *rel, uint32_t input)
{
    return rel->kind == WEIR_REL_JOIN && input == 1 ? weir_rel_width(rel->inputs.items[0]) : 0;
}

/* How many of the rel's first columns are those of its scope. */
static uint32_t count_passed(const struct weir_rel *rel)
{
    if (weir__rel_class(rel)->columns != WEIR_COLUMNS_PASSED) {
        return 0;
    }
    return weir_rel_width(rel) < weir_schema_count(rel->scope) ? weir_rel_width(rel) : weir_schema_count(rel->scope);
}

/* Rows need a column even if they are only counted. */
static void keep_a_column(const struct weir_schema *schema, uint32_t first, struct weir_column_set *set)
{
    uint32_t count = weir_schema_count(schema);
    if (!weir_column_set_is_empty(weir_column_set_slice(*set, first, count))) {
        return;
    }
    uint32_t column = 0;
    while (column < count && weir_type_is_view(weir_schema_field(schema, column)->type.id)) {
        column++;
    }
    weir_column_set_add(set, first + column % count);
}

static void note_needs(struct weir_planner *planner, const struct weir_rel *rel, struct pruning *const *all)
{
    const struct weir_rel_class *class = weir__rel_class(rel);
    struct pruning *own = all[rel->id];
    if (class->columns != WEIR_COLUMNS_PASSED) {
        keep_a_column(rel->schema, 0, &own->wanted);
    }
    own->draft = *rel;
    own->given = class->narrow != NULL ? class->narrow(planner, &own->draft, own->wanted)
                                       : weir_column_set_range(0, weir_rel_width(rel));
    bool reads_all = class->columns == WEIR_COLUMNS_READ && rel->inputs.count > 0;
    own->needed = reads_all ? weir_column_set_range(0, weir_schema_count(rel->scope))
                            : weir_column_set_slice(own->wanted, 0, count_passed(rel));
    struct weir_exprs refs = weir__rel_refs(planner, &own->draft);
    for (uint32_t i = 0; i < refs.count; i++) {
        own->needed = weir_column_set_union(own->needed, weir_bound_reads(refs.items[i]));
    }
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        const struct weir_rel *input = rel->inputs.items[i];
        if (weir__rel_is_side_input(rel, i)) {
            all[input->id]->wanted = weir_column_set_range(0, weir_rel_width(input));
            continue;
        }
        if (class->stores_columns) {
            keep_a_column(input->schema, first_column(rel, i), &own->needed);
        }
        struct weir_column_set needed = weir_column_set_slice(own->needed, first_column(rel, i), weir_rel_width(input));
        all[input->id]->wanted = weir_column_set_union(all[input->id]->wanted, needed);
    }
}

/* Returns what the rel is to read in place of an input, and adds its columns to `scope`. */
static const struct weir_rel *connect_input(struct weir_planner *planner, const struct weir_rel *rel, uint32_t index,
                                            struct pruning *const *all, const struct weir_rel *replacement,
                                            struct weir_column_set *scope)
{
    if (weir__rel_is_side_input(rel, index)) {
        return replacement;
    }
    struct weir_columns given = weir_column_set_list(planner, all[rel->inputs.items[index]->id]->given);
    struct weir_column_set taken = {0};
    for (uint32_t i = 0; i < given.count; i++) {
        uint32_t column = first_column(rel, index) + given.items[i];
        if (!weir__rel_class(rel)->stores_columns || weir_column_set_has(&all[rel->id]->needed, column)) {
            weir_column_set_add(&taken, i);
            weir_column_set_add(scope, column);
        }
    }
    return weir_rel_select(planner, replacement, weir_column_set_list(planner, taken));
}

static const struct weir_expr *renumber(struct weir_planner *planner, const struct weir_expr *ref, void *ctx)
{
    return weir_bound_remap(planner, ref, ctx);
}

static const struct weir_rel *remake(struct weir_planner *planner, const struct weir_rel *rel, struct pruning *const *all,
                                     const struct weir_rel *const *replacements)
{
    struct pruning *own = all[rel->id];
    struct weir_column_set scope = {0};
    bool changed = false;
    own->draft.inputs = (struct weir_rels){0};
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        const struct weir_rel *input = connect_input(planner, rel, i, all, replacements[rel->inputs.items[i]->id], &scope);
        weir_rels_add(planner, &own->draft.inputs, input);
        changed = changed || input != rel->inputs.items[i];
    }
    struct weir_column_set given = weir_column_set_slice(scope, 0, count_passed(rel));
    for (uint32_t i = count_passed(rel); i < weir_rel_width(rel); i++) {
        if (weir_column_set_has(&own->given, i)) {
            weir_column_set_add(&given, i);
        } else {
            changed = true;
        }
    }
    own->given = given;
    if (!changed) {
        return rel;
    }
    uint32_t places[WEIR_COLUMNS_MAX];
    for (uint32_t i = 0, place = 0; i < WEIR_COLUMNS_MAX; i++) {
        places[i] = weir_column_set_has(&scope, i) ? place++ : WEIR_NOWHERE;
    }
    weir__rel_map(planner, &own->draft, renumber, places);
    return weir_rel_make(planner, own->draft);
}

void weir__rule_prune(struct weir_planner *planner, struct weir_rels rels, const struct weir_rel **replacements)
{
    struct pruning *prunings = weir_calloc(rels.count, sizeof(*prunings));
    struct pruning **all = weir_calloc(planner->nrels, sizeof(*all));
    for (uint32_t i = 0; i < rels.count; i++) {
        all[rels.items[i]->id] = &prunings[i];
    }
    for (uint32_t i = rels.count; i-- > 0;) {
        note_needs(planner, rels.items[i], all);
    }
    for (uint32_t i = 0; i < rels.count; i++) {
        replacements[rels.items[i]->id] = remake(planner, rels.items[i], all, replacements);
    }
    weir_free(all);
    weir_free(prunings);
}
