#include "taskmanager/task/alignment_plan.h"

#include "common/base/config.h"
#include "common/base/level.h"
#include "common/catalog/changelog_table.h"
#include "common/plan/spec_dedup.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_process.h"
#include "common/plan/spec_rank.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_marks.h"

#include <string.h>

enum {
    NO_GROUP = 0,
    DEFAULT_GROUP = 1,
    FIRST_NAMED_GROUP = 2,
    THRESHOLD_BYTES_PER_LEAD_ROW = 512, /* so the rows of a lead are a small part of the threshold */
    JOB_THRESHOLD_FACTOR = 32,          /* ALIGNPLAN-4 */
    PARALLEL_THRESHOLD_FACTOR_MIN = 4,
};

/* What becomes of the rows that enter a vertex (ALIGNPLAN-3). */
struct fate {
    bool waits;
    int64_t drift_ms; /* so much event time shares one entry of the state */
};

static bool stores_until_watermark(const struct weir_opspec *op)
{
    if (op->tag == WEIR_OP_JOIN) {
        const struct weir_join_spec *join = op->u.own;
        return join->sides[0].expiry != NULL && join->sides[1].expiry != NULL;
    }
    return op->tag == WEIR_OP_WINDOW_AGG || op->tag == WEIR_OP_SESSION_AGG || op->tag == WEIR_OP_TIME_SORT || op->tag == WEIR_OP_AS_OF ||
           (op->tag == WEIR_OP_DEDUP && ((const struct weir_dedup_spec *)op->u.own)->final) ||
           (op->tag == WEIR_OP_RANK && ((const struct weir_rank_spec *)op->u.own)->emit == WEIR_RANK_AT_WINDOW_END) ||
           (weir_op_is_process(op) && weir_process_is_ordered(op->u.own));
}

static bool ignores_order(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_CALC || op->tag == WEIR_OP_LOCAL_AGG || op->tag == WEIR_OP_UNION_ALL ||
           op->tag == WEIR_OP_UNNEST || op->tag == WEIR_OP_EXPAND || op->tag == WEIR_OP_WINDOW || op->tag == WEIR_OP_LOOKUP ||
           op->tag == WEIR_OP_LOCAL_RANK || op->tag == WEIR_OP_BUCKET;
}

/* Its watermarks do not follow from those of the sources. */
static bool has_own_time(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_PROCTIME || op->tag == WEIR_OP_TO_STREAM;
}

static bool has_op(const struct weir_vertex *vertex, bool (*fits)(const struct weir_opspec *op))
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        if (fits(vertex->ops[i])) {
            return true;
        }
    }
    return false;
}

/* The group that the vertex's table names, or NULL. */
static const char *named_group(const struct weir_vertex *vertex, int64_t *out_drift_ms)
{
    const struct weir_table_spec *table = vertex->ops[0]->tag == WEIR_OP_SOURCE ? vertex->ops[0]->u.io.table : NULL;
    const char *drift = table != NULL ? weir_table_option(table, WEIR_OPTION_MAX_DRIFT) : NULL;
    struct weir_error err;
    bool has_drift = drift != NULL && weir_config_parse_duration(weir_slice_str(drift), out_drift_ms, &err) == WEIR_OK;
    return has_drift ? weir_table_option(table, WEIR_OPTION_ALIGNMENT_GROUP) : NULL;
}

static uint32_t group_of_source(const struct weir_jobgraph *graph, uint32_t v)
{
    int64_t drift_ms = 0;
    const char *name = named_group(&graph->vertices[v], &drift_ms);
    if (!graph->vertices[v].ops[0]->u.io.table->has_watermark) {
        return NO_GROUP;
    }
    for (uint32_t first = 0; name != NULL && first <= v; first++) {
        const char *other = named_group(&graph->vertices[first], &drift_ms);
        if (other != NULL && strcmp(other, name) == 0) {
            return FIRST_NAMED_GROUP + first;
        }
    }
    return graph->settings.alignment_threshold_bytes > 0 ? DEFAULT_GROUP : NO_GROUP;
}

/* ALIGNPLAN-1 */
static uint32_t group_of(const struct weir_jobgraph *graph, const struct weir_aligned_vertex *plan, uint32_t v)
{
    const struct weir_vertex *vertex = &graph->vertices[v];
    uint32_t group = vertex->ops[0]->tag == WEIR_OP_SOURCE ? group_of_source(graph, v) : NO_GROUP;
    for (uint32_t i = 0; i < vertex->ninputs; i++) {
        const struct weir_edge *edge = &graph->edges[vertex->inputs[i]];
        group = edge->side == WEIR_SIDE_NONE && plan[edge->from].group > group ? plan[edge->from].group : group;
    }
    return has_op(vertex, has_own_time) ? NO_GROUP : group;
}

/* `fates` has those of all later vertices. The versions of a temporal join often come in no order of
 * time, as from a compacted topic, so they are never kept waiting. */
static struct fate fate_of(const struct weir_jobgraph *graph, const struct fate *fates, uint32_t v)
{
    const struct weir_vertex *vertex = &graph->vertices[v];
    for (uint32_t i = 0; i < vertex->nops; i++) {
        const struct weir_opspec *op = vertex->ops[i];
        if (!ignores_order(op)) {
            return (struct fate){.waits = stores_until_watermark(op),
                                 .drift_ms = op->tag == WEIR_OP_WINDOW_AGG ? op->u.agg.window.slide_ms : 0};
        }
    }
    struct fate fate = {.waits = true, .drift_ms = INT64_MAX};
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        const struct weir_edge *edge = &graph->edges[vertex->outputs[i]];
        if (edge->side == WEIR_SIDE_NONE) {
            bool has_versions = graph->vertices[edge->to].ops[0]->tag == WEIR_OP_AS_OF && edge->input == 1;
            fate.waits = fate.waits && fates[edge->to].waits && !has_versions;
            fate.drift_ms = fates[edge->to].drift_ms < fate.drift_ms ? fates[edge->to].drift_ms : fate.drift_ms;
        }
    }
    return fate;
}

static uint64_t default_group_threshold_bytes(const struct weir_jobgraph *graph)
{
    uint32_t widest = 1;
    for (uint32_t v = 0; graph->settings.aligns_by_default && v < graph->nvertices; v++) {
        if (graph->vertices[v].ops[0]->tag == WEIR_OP_SOURCE && graph->vertices[v].parallelism > widest) {
            widest = graph->vertices[v].parallelism;
        }
    }
    uint64_t bytes = (uint64_t)graph->settings.alignment_threshold_bytes;
    if (widest == 1) {
        return bytes;
    }
    uint32_t factor = JOB_THRESHOLD_FACTOR / widest;
    return bytes * (factor > PARALLEL_THRESHOLD_FACTOR_MIN ? factor : PARALLEL_THRESHOLD_FACTOR_MIN);
}

static struct weir_alignment_rules rules_of(const struct weir_jobgraph *graph, uint32_t v, uint32_t group, struct fate fate)
{
    const struct weir_table_spec *table = graph->vertices[v].ops[0]->u.io.table;
    struct weir_alignment_rules rules = {.is_on = true, .is_strict = group != DEFAULT_GROUP, .drift_ms = fate.drift_ms};
    if (rules.is_strict) {
        (void)named_group(&graph->vertices[v], &rules.drift_ms);
    } else {
        rules.lead_rows = default_group_threshold_bytes(graph) / THRESHOLD_BYTES_PER_LEAD_ROW;
        rules.is_cautious = graph->settings.aligns_by_default;
    }
    rules.may_hold = rules.is_strict || (fate.waits && (!rules.is_cautious || weir_table_facts(table).can_read_again));
    rules.may_reorder = rules.may_hold && !weir_changelog_is_read(table) && !weir_table_is_marked(table);
    return rules;
}

const struct weir_aligned_vertex *weir_alignment_plan(const struct weir_jobgraph *graph, uint32_t level, struct weir_arena *arena)
{
    struct weir_aligned_vertex *plan = weir_arena_zalloc(arena, graph->nvertices * sizeof(*plan));
    struct fate *fates = weir_arena_zalloc(arena, graph->nvertices * sizeof(*fates));
    for (uint32_t v = 0; level >= WEIR_LEVEL_0_6 && v < graph->nvertices; v++) {
        plan[v].group = group_of(graph, plan, v);
    }
    for (uint32_t v = graph->nvertices; v-- > 0;) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        struct weir_aligned_vertex *own = &plan[v];
        if (own->group == NO_GROUP) {
            continue;
        }
        fates[v] = fate_of(graph, fates, v);
        own->is_judge = own->leads_to_judge = own->group != DEFAULT_GROUP || has_op(vertex, stores_until_watermark);
        own->threshold_bytes = own->group == DEFAULT_GROUP ? default_group_threshold_bytes(graph) : 0;
        own->keeps_judging = graph->settings.aligns_by_default;
        for (uint32_t i = 0; i < vertex->noutputs; i++) {
            own->leads_to_judge |= weir_alignment_uses_edge(plan, &graph->edges[vertex->outputs[i]]);
        }
        if (own->leads_to_judge && vertex->ops[0]->tag == WEIR_OP_SOURCE) {
            own->rules = rules_of(graph, v, own->group, fates[v]);
        }
    }
    return plan;
}
