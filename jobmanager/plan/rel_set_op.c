/* SET_OP is INTERSECT or EXCEPT. */
#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/plan/spec_set_op.h"
#include "jobmanager/plan/physical.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rel_normalize.h"

static void set_op_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    weir_assert(draft->inputs.count == 2);
    weir__union_rel.derive(planner, draft, shape);
    weir__shape_delay(shape, false);
    if (draft->u.set_op.except) {
        weir__shape_set_updates(planner, shape, draft, "EXCEPT");
    }
}

static void set_op_format(const struct weir_rel *rel, struct weir_buf *out)
{
    weir_buf_put_fmt(out, " %s%s", rel->u.set_op.except ? "EXCEPT" : "INTERSECT", rel->u.set_op.all ? " ALL" : "");
}

static struct weir_node *set_op_lower(struct weir_physical *physical, const struct weir_rel *rel,
                                      struct weir_node **inputs)
{
    struct weir_planner *planner = physical->planner;
    struct weir_set_op_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
    *spec = (struct weir_set_op_spec){.except = rel->u.set_op.except, .all = rel->u.set_op.all};
    struct weir_columns all = weir_columns_range(planner, 0, weir_rel_width(rel));
    uint64_t meaning = weir_hash_combine(weir__meaning_of_keys(rel, all), weir__meaning_of_keys(rel->inputs.items[1], all));
    const char *uid = weir__physical_uid(physical, spec->except ? "except" : "intersect", meaning);
    struct weir_node *node = weir__node_add_keyed(physical, WEIR_OP_SET_OP, uid, inputs[0], all, &spec->keys);
    weir__node_read_by(physical, node, inputs[1], node->spreads[0]);
    node->op.u.own = spec;
    node->op.state_ttl_ms[0] = node->op.state_ttl_ms[1] = weir__physical_ttl_ms(physical, 0);
    node->state = "each distinct row";
    return spec->except && weir_planner_is_batch(planner) ? weir__normalize_final_rows(physical, node, all) : node;
}

const struct weir_rel_class weir__set_op_rel = {
    .columns = WEIR_COLUMNS_READ,
    .stores_columns = true,
    .derive = set_op_derive,
    .format = set_op_format,
    .lower = set_op_lower,
};
