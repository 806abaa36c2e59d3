/* HOSTED runs a chain of a Flink DataStream program (common/plan/spec_hosted.h). */
#include "common/base/hash.h"
#include "common/base/hmap.h"
#include "common/plan/spec_hosted.h"
#include "jobmanager/plan/program_nodes.h"
#include "jobmanager/plan/rel_class.h"

static void hosted_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    const struct weir_hosted_spec *spec = draft->u.hosted.spec;
    const struct weir_type_parts *result = spec->call->description.result.parts;
    for (uint32_t i = 0; i < result->count; i++) {
        (void)weir__shape_add(shape, result->fields[i], weir__meaning_of_text(i, draft->uid));
    }
    shape->traits.ends = shape->traits.ends && spec->source != WEIR_HOSTED_UNBOUNDED_SOURCE;
    weir__shape_set_updates(planner, shape, draft, NULL);
}

static void hosted_format(const struct weir_rel *rel, struct weir_buf *out)
{
    const struct weir_rel_hosted *hosted = &rel->u.hosted;
    weir_buf_put_fmt(out, " %s call %016llx parallelism %u", hosted->spec->call->def.name,
                     (unsigned long long)weir_hash_slice(hosted->spec->call->bytes, 0), hosted->parallelism);
    for (uint32_t i = 0; i < hosted->ports.count; i++) {
        weir_buf_put_fmt(out, " port %u", hosted->ports.items[i]);
    }
}

static const struct weir_schema *data_schema(struct weir_physical *physical)
{
    return weir_rel_schema(physical->planner, &weir_hosted_fields[WEIR_HOSTED_DATA], 1, physical->rel->pos);
}

/* A task begins with a source, so a chain that has its own gets one without rows. */
static struct weir_node *add_empty_source(struct weir_physical *physical, const char *uid, uint32_t parallelism)
{
    struct weir_arena *arena = physical->planner->arena;
    struct weir_table_spec *table = weir_arena_alloc(arena, sizeof(*table));
    *table = (struct weir_table_spec){.name = "start", .schema = data_schema(physical), .connector = WEIR_VALUES_CONNECTOR};
    struct weir_node *node = weir__node_add(physical, WEIR_OP_SOURCE, weir_arena_fmt(arena, "%s[start]", uid), parallelism);
    node->op.output = table->schema;
    node->op.u.io.table = table;
    node->label = table->name;
    node->updates = false;
    return node;
}

/* The chain makes the watermarks of its source's splits, so both must run in one task. */
static bool adopt_source(struct weir_node *input, uint32_t parallelism)
{
    for (struct weir_node *node = input; !node->shared; node = node->links[0].from) {
        node->parallelism = parallelism;
        if (node->op.tag != WEIR_OP_CALC) {
            return node->op.tag == WEIR_OP_SOURCE;
        }
    }
    return false;
}

static bool gives_elements(const struct weir_node *node)
{
    while (node->op.tag == WEIR_OP_CALC) {
        node = node->links[0].from;
    }
    return node->op.tag == WEIR_OP_TO_STREAM;
}

static struct weir_node *lower_head(struct weir_physical *physical, const char *uid, struct weir_node *input, uint32_t parallelism)
{
    if (input != NULL && gives_elements(input)) {
        parallelism = input->parallelism; /* elements must stay in order, each with its watermarks */
    } else if (input != NULL && (input->updates || !adopt_source(input, parallelism))) {
        return weir__physical_refuse(physical, "the input of a chain must be an insert-only table that no other query of the job reads");
    }
    struct weir_node *from = input != NULL ? input : add_empty_source(physical, uid, parallelism);
    struct weir_node *node = weir__node_add(physical, WEIR_OP_HOSTED_HEAD, uid, parallelism);
    weir__node_read(physical, node, from);
    return node;
}

static struct weir_node *lower_routed(struct weir_physical *physical, const char *uid, struct weir_node **inputs, struct weir_columns ports,
                                      uint32_t parallelism)
{
    struct weir_node *node = weir__node_add(physical, WEIR_OP_HOSTED, uid, parallelism);
    node->op.input = data_schema(physical);
    for (uint32_t i = 0; i < ports.count; i++) {
        weir__node_read(physical, node, inputs[i]);
        node->links[i].exchange = WEIR_EXCHANGE_ROUTED;
        node->links[i].port = ports.items[i];
    }
    return node;
}

struct weir_node *weir__program_nodes_add_chain(struct weir_physical *physical, const struct weir_rel_hosted *hosted, const char *uid,
                                                struct weir_node **inputs)
{
    const struct weir_job_settings *settings = &physical->planner->options.settings;
    uint32_t parallelism = hosted->parallelism > 0 ? hosted->parallelism : settings->parallelism;
    if (parallelism > settings->max_parallelism) {
        return weir__physical_refuse(physical, "%s has parallelism %u, but pipeline.max-parallelism is %u; raise that",
                                     hosted->spec->call->def.name, parallelism, settings->max_parallelism);
    }
    struct weir_node *node = hosted->ports.count > 0 ? lower_routed(physical, uid, inputs, hosted->ports, parallelism)
                                                     : lower_head(physical, uid, inputs[0], parallelism);
    if (node == NULL) {
        return NULL;
    }
    node->op.u.own = hosted->spec;
    node->label = hosted->spec->call->def.name;
    node->piles_up = false; /* only the program knows */
    if (hosted->spec->nstates > 0) {
        node->state = "the state of its operators";
        node->lifetime = "until the program clears it";
    }
    return node;
}

static struct weir_node *hosted_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    if (weir_hmap_get(physical->uids, weir_slice_str(rel->uid)) != NULL) {
        return weir__physical_refuse(physical, "the uid '%s' names two operators of this job; give each chain its own", rel->uid);
    }
    (void)weir__physical_uid(physical, "chain", 1);
    return weir__program_nodes_add_chain(physical, &rel->u.hosted, rel->uid, rel->inputs.count > 0 ? inputs : (struct weir_node *[]){NULL});
}

const struct weir_rel_class weir__hosted_rel = {
    .columns = WEIR_COLUMNS_READ,
    .derive = hosted_derive,
    .format = hosted_format,
    .lower = hosted_lower,
};
