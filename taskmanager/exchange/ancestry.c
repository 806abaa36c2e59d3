#include "taskmanager/exchange/ancestry.h"

#include "common/base/assert.h"
#include "common/plan/spec_hosted.h"

#define OTHERS ((uint64_t)1 << 63)

static bool makes_own_time(const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        if (vertex->ops[i]->tag == WEIR_OP_PROCTIME || weir_hosted_of(vertex->ops[i]) != NULL) {
            return true;
        }
    }
    return false;
}

const struct weir_ancestry *weir_ancestry_trace(const struct weir_jobgraph *graph, uint32_t last, struct weir_arena *arena)
{
    weir_assert(last < graph->nvertices);
    struct weir_ancestry *all = weir_arena_zalloc(arena, (last + 1) * sizeof(*all));
    uint64_t next_source = 1;
    for (uint32_t v = 0; v <= last; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        if (vertex->ninputs == 0) {
            all[v] = (struct weir_ancestry){.sources = next_source, .heard = vertex->parallelism == 1 ? next_source : 0};
            next_source <<= next_source != OTHERS;
        }
        for (uint32_t i = 0; i < vertex->ninputs; i++) {
            const struct weir_edge *edge = &graph->edges[vertex->inputs[i]];
            weir_assert(edge->from < v);
            all[v].sources |= all[edge->from].sources;
            all[v].heard |= edge->exchange == WEIR_EXCHANGE_FORWARD ? all[edge->from].heard : all[edge->from].sources;
        }
        all[v].heard &= ~OTHERS;
        if (makes_own_time(vertex)) {
            all[v] = (struct weir_ancestry){.sources = OTHERS};
        }
    }
    return all;
}
