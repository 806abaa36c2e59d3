#include "taskmanager/io/read_interval.h"

#include "common/base/level.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/table_facts.h"

enum { INTERVAL_MS_MAX = 250, DELAY_PARTS = 10, CHECKPOINT_PARTS = 20 };

static int64_t lesser(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* `last` ends a path of the graph. */
static int64_t allowed_by_end_ms(const struct weir_job_settings *settings, const struct weir_opspec *last)
{
    int64_t interval_ms = settings->mini_batch_ms / DELAY_PARTS;
    if (last->tag != WEIR_OP_SINK) {
        return interval_ms;
    }
    struct weir_table_facts facts = weir_table_facts(last->u.io.table);
    if (facts.is_view || weir_connector_sink_drains(last->u.io.table)) {
        interval_ms = greater(interval_ms, settings->checkpoint_interval_ms / CHECKPOINT_PARTS);
    }
    return greater(interval_ms, facts.buffer_ms / DELAY_PARTS);
}

static int64_t allowed_by_idleness_ms(int64_t timeout_ms)
{
    return timeout_ms > 0 ? timeout_ms / DELAY_PARTS : INTERVAL_MS_MAX;
}

/* READINTERVAL-3 */
static bool may_make_watermarks(const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        enum weir_op_tag tag = vertex->ops[i]->tag;
        if (tag == WEIR_OP_HOSTED || tag == WEIR_OP_HOSTED_HEAD || tag == WEIR_OP_FROM_STREAM) {
            return true;
        }
    }
    return false;
}

int64_t weir_read_interval_ms(const struct weir_jobgraph *graph, uint32_t vertex)
{
    const struct weir_job_settings *settings = &graph->settings;
    if (settings->level < WEIR_LEVEL_0_15) {
        return 0;
    }
    int64_t own_timeout_ms = weir_connector_idle_timeout_ms(graph->vertices[vertex].ops[0]->u.io.table, 0);
    int64_t interval_ms = lesser(allowed_by_idleness_ms(own_timeout_ms), allowed_by_idleness_ms(settings->idle_timeout_ms));
    bool *is_reached = weir_calloc(graph->nvertices, sizeof(*is_reached));
    is_reached[vertex] = true;
    for (uint32_t v = vertex; v < graph->nvertices; v++) {
        if (!is_reached[v]) {
            continue;
        }
        const struct weir_vertex *reached = &graph->vertices[v];
        bool is_end = true;
        for (uint32_t i = 0; i < reached->noutputs; i++) {
            const struct weir_edge *edge = &graph->edges[reached->outputs[i]];
            is_reached[edge->to] = true;
            is_end = is_end && edge->side != WEIR_SIDE_NONE;
        }
        if (may_make_watermarks(reached)) {
            interval_ms = 0;
        } else if (is_end) {
            interval_ms = lesser(interval_ms, allowed_by_end_ms(settings, reached->ops[reached->nops - 1]));
        }
    }
    weir_free(is_reached);
    return lesser(interval_ms, INTERVAL_MS_MAX);
}
