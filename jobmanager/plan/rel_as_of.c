/* AS_OF finds for each row the version of its key that was valid at the row's time. */
#include "common/base/hash.h"
#include "common/plan/op_class.h"
#include "common/plan/spec_as_of.h"
#include "jobmanager/plan/physical.h"
#include "jobmanager/plan/rel_class.h"

static void as_of_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    draft->u.as_of.keys[0] = weir__refs_columns(refs, draft->u.as_of.keys[0]);
    draft->u.as_of.time_columns[0] = weir__refs_column(refs, draft->u.as_of.time_columns[0]);
}

static uint64_t meaning_of(const struct weir_rel *rel)
{
    return weir_hash_combine(weir__meaning_of_keys(rel->inputs.items[0], rel->u.as_of.keys[0]),
                             weir__meaning_of_keys(rel->inputs.items[1], rel->u.as_of.keys[1]));
}

/* A row leaves before the watermark passes its time. Other bounds of time do not survive the wait. */
static void as_of_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    (void)planner;
    weir__shape_pass_all(shape, draft->inputs.items[0]);
    for (uint32_t i = 0; i < shape->count; i++) {
        enum weir_time_attribute attribute = shape->columns[i].time.attribute;
        bool is_own_time = i == draft->u.as_of.time_columns[0] && attribute == WEIR_TIME_EVENT;
        bool survives = is_own_time || attribute == WEIR_TIME_PROCESSING;
        shape->columns[i].time = (struct weir_time_traits){.attribute = survives ? attribute : WEIR_TIME_PLAIN, .bounded = is_own_time};
    }
    weir__shape_add_matches(shape, meaning_of(draft));
    shape->traits.updates = NULL;
}

static void as_of_format(const struct weir_rel *rel, struct weir_buf *out)
{
    const struct weir_rel_as_of *as_of = &rel->u.as_of;
    for (uint32_t side = 0; side < 2; side++) {
        const struct weir_schema *schema = rel->inputs.items[side]->schema;
        weir_buf_put_fmt(out, "%s %s by ", side == 0 ? "" : ", versions from", weir_schema_field(schema, as_of->time_columns[side])->name);
        weir_spec_format_columns(schema, as_of->keys[side].items, as_of->keys[side].count, out);
    }
}

static struct weir_node *as_of_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    const struct weir_rel_as_of *as_of = &rel->u.as_of;
    if (rel->inputs.items[0]->traits->updates != NULL) {
        return weir__physical_refuse(physical, "a temporal join of the rows that %s updates is not supported; join before that",
                                     rel->inputs.items[0]->traits->updates);
    }
    const char *uid = weir__physical_uid(physical, "as-of", meaning_of(rel));
    struct weir_node *node = weir__node_add(physical, WEIR_OP_AS_OF, uid, weir__physical_parallelism(physical, as_of->keys[0].count));
    struct weir_as_of_spec *spec = weir_arena_alloc(physical->planner->arena, sizeof(*spec));
    for (uint32_t side = 0; side < 2; side++) {
        struct weir_columns keys = as_of->keys[side];
        spec->keys[side] = (struct weir_spec_keys){keys.items, keys.count, keys.count};
        spec->time_columns[side] = as_of->time_columns[side];
        weir__node_read_by(physical, node, inputs[side], keys);
    }
    node->op.u.own = spec;
    node->op.state_ttl_ms[1] = weir__physical_ttl_ms(physical, 1);
    node->spreads[0] = as_of->keys[0];
    node->state = "rows and versions";
    node->lifetime = weir_arena_fmt(physical->planner->arena, "until the watermark passes them, and each key's newest version %s",
                                    weir__physical_ttl_text(physical, node->op.state_ttl_ms[1]));
    return node;
}

const struct weir_rel_class weir__as_of_rel = {
    .columns = WEIR_COLUMNS_PASSED,
    .stores_columns = true,
    .has_side_input = true,
    .refs = as_of_refs,
    .derive = as_of_derive,
    .format = as_of_format,
    .lower = as_of_lower,
};
