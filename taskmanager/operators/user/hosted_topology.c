#include "taskmanager/operators/user/hosted_topology.h"

#include "common/plan/spec_hosted.h"

/* Appends the uid of the nearest chain on each path to that operator, and returns their number. A path
 * from a native source or through a native shuffle gives an empty uid. */
static uint32_t put_producers(const struct weir_jobgraph *graph, const struct weir_vertex *vertex, uint32_t position, struct weir_buf *out)
{
    while (position-- > 0) {
        const struct weir_opspec *op = vertex->ops[position];
        if (weir_hosted_of(op) != NULL || op->tag == WEIR_OP_SOURCE) {
            weir_buf_put_bytes(out, weir_slice_str(op->tag == WEIR_OP_SOURCE ? "" : op->uid));
            return 1;
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < vertex->ninputs; i++) {
        const struct weir_edge *edge = &graph->edges[vertex->inputs[i]];
        if (edge->exchange == WEIR_EXCHANGE_ROUTED || edge->exchange == WEIR_EXCHANGE_FORWARD) {
            count += put_producers(graph, &graph->vertices[edge->from], graph->vertices[edge->from].nops, out);
        } else {
            weir_buf_put_bytes(out, weir_slice_str(""));
            count++;
        }
    }
    return count;
}

static void put_chain(const struct weir_jobgraph *graph, const struct weir_vertex *vertex, uint32_t position, struct weir_buf *out)
{
    weir_buf_put_bytes(out, weir_slice_str(vertex->ops[position]->uid));
    weir_buf_put_u32(out, vertex->parallelism);
    size_t count_at = out->len;
    weir_buf_put_u32(out, 0);
    const struct weir_hosted_spec *chain = vertex->ops[position]->u.own;
    if (chain->source == WEIR_HOSTED_NO_SOURCE) {
        weir_buf_set_u32(out, count_at, put_producers(graph, vertex, position, out));
    }
}

void weir_hosted_topology_put(const struct weir_jobgraph *graph, struct weir_buf *out)
{
    size_t count_at = out->len;
    uint32_t count = 0;
    weir_buf_put_u32(out, 0);
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            if (weir_hosted_of(vertex->ops[i]) != NULL) {
                put_chain(graph, vertex, i, out);
                count++;
            }
        }
    }
    weir_buf_set_u32(out, count_at, count);
}
