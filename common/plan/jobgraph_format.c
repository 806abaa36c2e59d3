#include "common/plan/jobgraph.h"

#include "common/plan/op_class.h"

const char *weir_exchange_name(enum weir_exchange exchange)
{
    switch (exchange) {
    case WEIR_EXCHANGE_FORWARD:
        return "FORWARD";
    case WEIR_EXCHANGE_HASH:
        return "HASH";
    case WEIR_EXCHANGE_REBALANCE:
        return "REBALANCE";
    case WEIR_EXCHANGE_BROADCAST:
        return "BROADCAST";
    case WEIR_EXCHANGE_ROUTED:
        return "ROUTED";
    }
    return "?";
}

static void put_restart(const struct weir_restart_settings *restart, struct weir_buf *out)
{
    switch (restart->type) {
    case WEIR_RESTART_NONE:
        weir_buf_put_str(out, "no restart\n");
        break;
    case WEIR_RESTART_FIXED_DELAY:
        weir_buf_put_fmt(out, "restart %lld times after %lld ms\n", (long long)restart->attempts_max, (long long)restart->delay_ms);
        break;
    case WEIR_RESTART_FAILURE_RATE:
        weir_buf_put_fmt(out, "restart after %lld ms, %lld times in %lld ms\n", (long long)restart->delay_ms, (long long)restart->failures_max,
                         (long long)restart->interval_ms);
        break;
    case WEIR_RESTART_EXPONENTIAL_DELAY:
        weir_buf_put_fmt(out, "restart %lld times after %lld to %lld ms, x%g, jitter %g, reset after %lld ms\n", (long long)restart->attempts_max,
                         (long long)restart->delay_ms, (long long)restart->delay_max_ms, restart->multiplier, restart->jitter,
                         (long long)restart->reset_ms);
        break;
    }
}

static void put_settings(const struct weir_jobgraph *graph, struct weir_buf *out)
{
    const struct weir_job_settings *settings = &graph->settings;
    weir_buf_put_fmt(out, "job %s (%s) parallelism %u of %u\n", graph->name, graph->bounded ? "bounded" : "unbounded",
                     settings->parallelism, settings->max_parallelism);
    weir_buf_put_fmt(out, "  watermark interval %lld ms, idle timeout %lld ms, buffer timeout %lld ms, checkpoint interval %lld ms\n",
                     (long long)settings->watermark_interval_ms, (long long)settings->idle_timeout_ms,
                     (long long)settings->buffer_timeout_ms, (long long)settings->checkpoint_interval_ms);
    weir_buf_put_fmt(out, "  record %lld bytes, ", (long long)settings->record_bytes_max);
    put_restart(&settings->restart, out);
}

void weir_jobgraph_format(const struct weir_jobgraph *graph, struct weir_buf *out)
{
    put_settings(graph, out);
    for (uint32_t i = 0; i < graph->nvertices; i++) {
        const struct weir_vertex *vertex = &graph->vertices[i];
        weir_buf_put_fmt(out, "%u: %s x%u\n", i, vertex->name, vertex->parallelism);
        for (uint32_t k = 0; k < vertex->nops; k++) {
            weir_buf_put_fmt(out, "    %s: ", vertex->ops[k]->uid);
            weir_opspec_format(vertex->ops[k], out);
            weir_buf_put_str(out, "\n");
        }
        const struct weir_schema *output = vertex->ops[vertex->nops - 1]->output; /* NULL: a sink */
        if (output != NULL) {
            weir_buf_put_str(out, "    gives ");
            weir_schema_format(output, out);
            weir_buf_put_str(out, "\n");
        }
        for (uint32_t k = 0; k < vertex->noutputs; k++) {
            const struct weir_edge *edge = &graph->edges[vertex->outputs[k]];
            const char *side = edge->side == WEIR_SIDE_LATE_ROWS ? "late rows " : edge->side != WEIR_SIDE_NONE ? "bad records " : "";
            weir_buf_put_fmt(out, "    -> %u input %u %s%s", edge->to, edge->input, side, weir_exchange_name(edge->exchange));
            if (edge->exchange == WEIR_EXCHANGE_HASH) {
                weir_spec_format_columns(edge->schema, edge->keys, edge->nkeys, out);
            }
            weir_buf_put_str(out, "\n");
        }
    }
}
