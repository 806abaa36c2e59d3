#include "common/layout/call_uses.h"

#include "common/base/assert.h"
#include "common/plan/spec_process.h"

#include <strings.h>

/* Traces the graph as if the call `marked` had one result, and all others had another. */
static struct weir_flow trace_marked(const struct weir_flow_node *aggregate, uint32_t marked, struct weir_arena *arena)
{
    uint32_t width = weir_schema_count(aggregate->op->output), first_call = width - aggregate->op->u.agg.ncalls;
    uint64_t *outputs = weir_arena_alloc(arena, width * sizeof(*outputs));
    for (uint32_t i = 0; i < width; i++) {
        outputs[i] = i < first_call ? aggregate->outputs[i] : i - first_call == marked;
    }
    struct weir_flow_override *overrides = weir_arena_zalloc(arena, (aggregate->before + 1 + aggregate->behind) * sizeof(*overrides));
    overrides[aggregate->before].outputs = outputs;
    return weir_flow_trace_with(aggregate->graph, overrides, arena);
}

/* NULL unless the columns of this input are output columns. */
static const struct weir_schema *output_schema(const struct weir_opspec *op, uint32_t input)
{
    if (op->tag == WEIR_OP_SINK) {
        return input == 0 ? op->u.io.table->schema : NULL;
    }
    return op->tag == WEIR_OP_TO_STREAM || weir_op_is_process(op) ? weir_flow_input_schema(op, input) : NULL;
}

static bool flow_has_kin(const struct weir_flow_node *member, uint64_t kin)
{
    for (const struct weir_flow_node *node = member - member->before; node <= member + member->behind; node++) {
        if (node->kin == kin) {
            return true;
        }
    }
    return false;
}

/* A union adds up the meanings of its branches, so a difference does not depend on other branches. */
static void put_differences(const struct weir_flow_node *plain, const struct weir_flow_node *marked, const struct weir_flow_node *other,
                            struct weir_buf *uses)
{
    for (uint32_t input = 0; input < 2; input++) {
        const struct weir_schema *schema = output_schema(plain->op, input);
        for (uint32_t i = 0; schema != NULL && i < weir_schema_count(schema); i++) {
            uint64_t context = marked->inputs[input][i] - plain->inputs[input][i];
            if (context != 0) {
                const struct weir_call_use use = {weir_schema_field(schema, i)->name, flow_has_kin(other, plain->kin) ? plain->kin : 0,
                                                  context};
                weir_buf_put(uses, &use, sizeof(use));
            }
        }
    }
    const struct weir_call_use filter = {.context = marked->history - plain->history};
    if (plain->op->tag == WEIR_OP_CALC && filter.context != 0) {
        weir_buf_put(uses, &filter, sizeof(filter));
    }
}

struct weir_call_uses *weir_call_uses_find(const struct weir_flow_node *aggregate, const struct weir_flow_node *other,
                                           struct weir_arena *arena)
{
    weir_assert(weir_flow_is_aggregate(aggregate->op));
    uint32_t ncalls = aggregate->op->u.agg.ncalls;
    struct weir_call_uses *uses = weir_arena_zalloc(arena, ncalls * sizeof(*uses));
    struct weir_flow plain = trace_marked(aggregate, ncalls, arena);
    for (uint32_t call = 0; call < ncalls; call++) {
        struct weir_arena *scratch = weir_arena_create(0);
        struct weir_flow marked = trace_marked(aggregate, call, scratch);
        struct weir_buf found = {0};
        for (uint32_t i = aggregate->before + 1; i < plain.count; i++) {
            put_differences(&plain.nodes[i], &marked.nodes[i], other, &found);
        }
        if (found.len > 0) {
            uses[call].items = memcpy(weir_arena_alloc(arena, found.len), found.data, found.len);
            uses[call].count = (uint32_t)(found.len / sizeof(*uses[call].items));
        }
        weir_buf_fini(&found);
        weir_arena_destroy(scratch);
    }
    return uses;
}

static bool has_use(struct weir_call_uses uses, struct weir_call_use wanted, bool needs_context)
{
    for (uint32_t i = 0; i < uses.count; i++) {
        const char *column = uses.items[i].column;
        bool is_same_column = column == NULL || wanted.column == NULL ? column == wanted.column : strcasecmp(column, wanted.column) == 0;
        if (is_same_column && uses.items[i].output == wanted.output && (!needs_context || uses.items[i].context == wanted.context)) {
            return true;
        }
    }
    return false;
}

void weir_call_uses_remove(struct weir_call_uses *saved, struct weir_call_uses continued)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < saved->count; i++) {
        if (!has_use(continued, saved->items[i], true)) {
            saved->items[count++] = saved->items[i];
        }
    }
    saved->count = count;
}

const char *weir_call_uses_shared_column(struct weir_call_uses saved, struct weir_call_uses now)
{
    for (uint32_t i = 0; i < now.count; i++) {
        if (now.items[i].column != NULL && has_use(saved, now.items[i], false)) {
            return now.items[i].column;
        }
    }
    return NULL;
}

bool weir_call_uses_share_filter(struct weir_call_uses saved, struct weir_call_uses now)
{
    const struct weir_call_use filter = {0};
    return has_use(saved, filter, false) && has_use(now, filter, false);
}

bool weir_call_uses_agree(struct weir_call_uses saved, struct weir_call_uses now)
{
    bool has_columns = false, agrees_in_column = false, agrees_in_filter = false;
    for (uint32_t i = 0; i < now.count; i++) {
        struct weir_call_use use = now.items[i];
        has_columns |= use.column != NULL;
        if (use.column == NULL) {
            agrees_in_filter |= has_use(saved, use, true);
        } else if (has_use(saved, use, true)) {
            agrees_in_column |= use.output != 0;
        } else if (has_use(saved, use, false)) {
            return false;
        }
    }
    return has_columns ? agrees_in_column : agrees_in_filter;
}
