#include "taskmanager/task/savepoint/id_offset.h"

#include "common/plan/spec_hosted.h"
#include "taskmanager/operators/user/hosted_store.h"

/* Before 0.15.0 each chain had its own offset, so the first subtask of every chain is read. */
enum weir_rc weir_id_offset_step(struct weir_id_offset *offset, const struct weir_savepoint *savepoint, const struct weir_conn_ctx *ctx,
                                 struct weir_error *err)
{
    for (; offset->vertex < savepoint->graph->nvertices; offset->vertex++, offset->op = 0) {
        const struct weir_vertex *vertex = &savepoint->graph->vertices[offset->vertex];
        for (; offset->op < vertex->nops; offset->op++) {
            if (weir_hosted_of(vertex->ops[offset->op]) == NULL) {
                continue;
            }
            if (!offset->is_reading) {
                weir_saved_parts_begin(&offset->parts, savepoint, offset->vertex, vertex->ops[offset->op]);
            }
            enum weir_rc rc = weir_saved_parts_next(&offset->parts, ctx, err);
            offset->is_reading = rc == WEIR_AGAIN;
            if (rc != WEIR_OK) {
                return rc;
            }
            uint64_t seen = weir_hosted_store_checkpoint_of(offset->parts.state);
            offset->value = seen > offset->value ? seen : offset->value;
        }
    }
    return WEIR_OK;
}
