#include "common/catalog/guarantee.h"

#include "common/catalog/connector_desc.h"
#include "common/expr/spec_function.h"

struct sources {
    bool *is_seen; /* for each vertex */
    bool has_function;
    const struct weir_table_spec *without_position;
};

static void find_sources(const struct weir_jobgraph *graph, uint32_t number, struct sources *found)
{
    const struct weir_vertex *vertex = &graph->vertices[number];
    const struct weir_table_spec *table = vertex->ops[0]->tag == WEIR_OP_SOURCE ? vertex->ops[0]->u.io.table : NULL;
    found->is_seen[number] = true;
    if (table != NULL && table->call != NULL) {
        found->has_function = true;
        found->without_position = (table->call->description.flags & WEIR_FUNCTION_RECOVERS) == 0 ? table : found->without_position;
    }
    for (uint32_t i = 0; i < vertex->ninputs; i++) {
        if (!found->is_seen[graph->edges[vertex->inputs[i]].from]) {
            find_sources(graph, graph->edges[vertex->inputs[i]].from, found);
        }
    }
}

bool weir_guarantee_of_vertex(const struct weir_jobgraph *graph, uint32_t vertex, struct weir_arena *arena,
                              struct weir_guarantee *out_guarantee)
{
    const struct weir_opspec *last = graph->vertices[vertex].ops[graph->vertices[vertex].nops - 1];
    if (last->tag != WEIR_OP_SINK) {
        return false;
    }
    const struct weir_table_spec *sink = last->u.io.table;
    struct sources sources = {.is_seen = weir_arena_zalloc(arena, graph->nvertices)};
    find_sources(graph, vertex, &sources);
    const char *chosen = weir_table_option(sink, "sink.delivery-guarantee");
    struct weir_guarantee found = {.table = sink->name, .level = "none"};
    if (graph->settings.checkpoint_interval_ms == 0) {
        found.reason = "the job takes no checkpoints; set execution.checkpointing.interval";
    } else if (sources.without_position != NULL) {
        found.reason = weir_arena_fmt(arena, "the source `%s` has no position, so a restart may lose or repeat its rows",
                                      sources.without_position->name);
    } else if (chosen != NULL && strcmp(chosen, "none") == 0) {
        found.reason = "its option sink.delivery-guarantee says so";
    } else if (weir_connector_sink_drains(sink)) {
        found.level = "exactly-once";
        found.reason = "its sources resume at their positions, and it commits with checkpoints";
    } else {
        found.level = "at-least-once";
        found.reason = sink->call != NULL ? "it has no prepare() and commit(), so a restart repeats the rows since the last checkpoint"
                                          : "a restart writes the rows since the last checkpoint again";
    }
    *out_guarantee = found;
    return sink->call != NULL || sources.has_function;
}
