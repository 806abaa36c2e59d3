#include "taskmanager/exchange/shuffle_plan.h"

#include "common/base/hmap.h"
#include "common/base/level.h"
#include "common/plan/table_marks.h"
#include "taskmanager/exchange/ancestry.h"
#include "taskmanager/exchange/edge_needs.h"

enum { WATERMARK_MS_MAX = 24 * 3600 * 1000 }; /* so that a deadline cannot overflow */
enum { METRICS_WATERMARK_MS = 2000 };

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

bool weir_shuffle_is_wide(const struct weir_jobgraph *graph, const struct weir_edge *edge)
{
    bool is_shuffle =
        edge->exchange == WEIR_EXCHANGE_HASH || edge->exchange == WEIR_EXCHANGE_REBALANCE || edge->exchange == WEIR_EXCHANGE_ROUTED;
    return is_shuffle && edge->side == WEIR_SIDE_NONE && edge->branch == 0 &&
           (uint64_t)graph->vertices[edge->from].parallelism * graph->vertices[edge->to].parallelism >= WEIR_SHUFFLE_WIDE_CHANNELS;
}

bool weir_job_may_delay_watermarks(const struct weir_jobgraph *graph)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            const struct weir_opspec *op = graph->vertices[v].ops[i];
            if ((op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK) && weir_table_is_marked(op->u.io.table)) {
                return false;
            }
        }
    }
    return true;
}

/* True if the edge is the first wide one on some path from a source. */
static bool is_first_wide_edge(const struct weir_jobgraph *graph, const struct weir_edge *edge)
{
    bool *is_reached = weir_calloc(edge->from + 1, sizeof(*is_reached));
    for (uint32_t v = 0; v <= edge->from; v++) {
        is_reached[v] = graph->vertices[v].ninputs == 0;
        for (uint32_t i = 0; i < graph->vertices[v].ninputs; i++) {
            const struct weir_edge *input = &graph->edges[graph->vertices[v].inputs[i]];
            is_reached[v] |=
                is_reached[input->from] && (graph->vertices[input->from].parallelism == 1 || !weir_shuffle_is_wide(graph, input));
        }
    }
    bool is_first = is_reached[edge->from];
    weir_free(is_reached);
    return is_first;
}

/* The wait grows with what it saves, by a millisecond for each consumer. Only the first wide edge delays
 * watermarks for a whole interval, so that the delays of several stages do not add up. A single producer
 * does not delay them, since their positions among its rows may be fixed (SOURCE-14). Watermarks that no
 * operator needs are sent just often enough for metrics and alerts. */
struct weir_pacing weir_shuffle_pacing(const struct weir_jobgraph *graph, const struct weir_edge *edge)
{
    struct weir_pacing pacing = {.rows_ms = least(graph->vertices[edge->to].parallelism, graph->settings.buffer_timeout_ms / 2)};
    if (graph->vertices[edge->from].parallelism > 1 && weir_job_may_delay_watermarks(graph)) {
        bool is_first = is_first_wide_edge(graph, edge);
        pacing.watermark_ms = least(graph->settings.watermark_interval_ms, is_first ? WATERMARK_MS_MAX : pacing.rows_ms);
        if (is_first && pacing.watermark_ms < METRICS_WATERMARK_MS && !weir_edge_needs_watermarks(graph, edge)) {
            pacing.watermark_ms = METRICS_WATERMARK_MS;
        }
    }
    return pacing;
}

/* A multiplexer sees only its own edge. It can apply GATE-6 if no other vertex wakes an idle producer, or if
 * every active producer of the same vertex does. */
static bool can_judge_idleness(const struct weir_jobgraph *graph, const struct weir_edge *edge, struct weir_arena *arena)
{
    struct weir_ancestry ancestry = weir_ancestry_trace(graph, edge->from, arena)[edge->from];
    return ancestry.heard == 0 || weir_ancestry_follows(ancestry, ancestry);
}

const struct weir_shuffle_group *weir_shuffle_groups(const struct weir_jobgraph *graph, const struct weir_edge *edge, uint32_t level,
                                                     const char *const *tm_ids, struct weir_arena *arena)
{
    if (level < WEIR_LEVEL_0_10 || graph->vertices[edge->to].parallelism == 1 || !can_judge_idleness(graph, edge, arena)) {
        return NULL;
    }
    uint32_t producers = graph->vertices[edge->from].parallelism;
    struct weir_shuffle_group *groups = weir_arena_zalloc(arena, producers * sizeof(*groups));
    struct weir_hmap *newest = weir_hmap_create(0); /* TaskManager -> the entry of its last leader */
    for (uint32_t subtask = 0; subtask < producers; subtask++) {
        struct weir_shuffle_group *group = weir_hmap_get(newest, weir_slice_str(tm_ids[subtask]));
        if (group == NULL || group->size == WEIR_SHUFFLE_GROUP_MAX) {
            group = &groups[subtask];
            group->leader = subtask;
            (void)weir_hmap_put(newest, weir_slice_str(tm_ids[subtask]), group);
        }
        group->size++;
        groups[subtask].leader = group->leader;
    }
    for (uint32_t subtask = 0; subtask < producers; subtask++) {
        groups[subtask].size = groups[groups[subtask].leader].size;
    }
    weir_hmap_destroy(newest);
    return groups;
}
