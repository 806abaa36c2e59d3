/* ASSEMBLE completes a star join (rule_star_join.c). Its rows have the key of the base table. */
#include "common/plan/spec_assemble.h"
#include "jobmanager/plan/physical.h"
#include "jobmanager/plan/rel_class.h"

static struct weir_columns columns_of(struct weir_spec_keys keys)
{
    return (struct weir_columns){keys.columns, keys.count};
}

static void assemble_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    (void)planner;
    const struct weir_assemble_spec *spec = draft->u.assemble;
    const struct weir_rel *base = draft->inputs.items[0], *results = draft->inputs.items[1];
    for (uint32_t i = 0; i < weir_rel_width(base); i++) {
        weir__shape_add(shape, *weir_schema_field(base->schema, i), base->traits->columns[i].meaning);
    }
    for (uint32_t arm = 0, column = 0; arm < spec->narms; arm++) {
        const struct weir_rel *found = results->kind == WEIR_REL_UNION ? results->inputs.items[arm] : results;
        for (uint32_t i = 0; i < weir_schema_count(spec->arms[arm].values); i++) {
            weir__shape_add(shape, *weir_schema_field(spec->arms[arm].values, i), found->traits->columns[column++].meaning);
        }
    }
    weir__shape_set_key(shape, columns_of(spec->keys[0]));
}

/* The other members follow from the second input. */
static void assemble_format(const struct weir_rel *rel, struct weir_buf *out)
{
    weir__format_keys(rel, columns_of(rel->u.assemble->keys[0]), out);
}

static struct weir_node *assemble_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    struct weir_assemble_spec *spec = weir_arena_alloc(physical->planner->arena, sizeof(*spec));
    *spec = *rel->u.assemble;
    struct weir_columns key = columns_of(spec->keys[0]), found_key = {0};
    const char *uid = weir__physical_uid(physical, "assemble", weir__meaning_of_keys(rel, key));
    struct weir_node *node = weir__node_add_keyed(physical, WEIR_OP_ASSEMBLE, uid, inputs[0], key, &spec->keys[0]);
    for (uint32_t i = 0; i < key.count; i++) {
        weir_columns_add(physical->planner, &found_key, spec->keys[1].columns[weir_columns_find(key, spec->keys[0].columns[i])]);
    }
    spec->keys[1] = (struct weir_spec_keys){found_key.items, found_key.count, spec->keys[0].nspread};
    weir__node_read_by(physical, node, inputs[1], (struct weir_columns){found_key.items, spec->keys[1].nspread});
    node->op.u.own = spec;
    node->upserts = &spec->upserts;
    node->state = "the joined row of each key";
    return node;
}

const struct weir_rel_class weir__assemble_rel = {
    .columns = WEIR_COLUMNS_READ,
    .stores_columns = true,
    .has_side_input = true,
    .derive = assemble_derive,
    .format = assemble_format,
    .lower = assemble_lower,
};
