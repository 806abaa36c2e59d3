#include "jobmanager/release/release_plan.h"

#include "common/catalog/catalog_hooks.h"
#include "common/catalog/copy_marks.h"
#include "common/plan/table_marks.h"
#include "proto/plan_codec.h"

enum weir_rc weir_release_plan_decode(struct weir_slice bytes, struct weir_jobgraph **out_graph, struct weir_error *err)
{
    struct weir_jobgraph *graph = NULL;
    if (weir_plan_decode(bytes, &graph, err) != WEIR_OK) {
        return err->rc;
    }
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        struct weir_opspec *op = (struct weir_opspec *)(uintptr_t)vertex->ops[vertex->nops - 1]; /* nobody else has the graph yet */
        if (op->tag == WEIR_OP_SINK) {
            op->u.io.table = weir_table_with_option(op->u.io.table, WEIR_MARK_ABSENT, NULL, graph->arena);
            op->u.io.table = weir_table_with_option(op->u.io.table, WEIR_MARK_LACKS, NULL, graph->arena);
            if (weir_copy_rebuild_of(op->u.io.table) == WEIR_REBUILD_SWAP) {
                op->u.io.table = weir_copy_with_rebuild(op->u.io.table, WEIR_REBUILD_NONE, graph->arena);
            }
        }
    }
    *out_graph = graph;
    return WEIR_OK;
}
