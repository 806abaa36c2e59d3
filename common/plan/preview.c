#include "common/plan/preview.h"

#include "common/plan/result_table.h"

const char *weir_preview_user(const struct weir_jobgraph *graph)
{
    uint32_t v;
    if (!weir_result_table_find(graph, &v)) {
        return NULL;
    }
    const struct weir_vertex *vertex = &graph->vertices[v];
    return weir_table_option(vertex->ops[vertex->nops - 1]->u.io.table, WEIR_PREVIEW_USER_OPTION);
}

bool weir_preview_is_name(const char *job_name, struct weir_slice job_id)
{
    size_t prefix_bytes = strlen(WEIR_PREVIEW_NAME_PREFIX);
    return job_id.len >= WEIR_PREVIEW_NAME_ID_BYTES && strncmp(job_name, WEIR_PREVIEW_NAME_PREFIX, prefix_bytes) == 0 &&
           weir_slice_eq(weir_slice_str(job_name + prefix_bytes), weir_slice(job_id.data, WEIR_PREVIEW_NAME_ID_BYTES));
}
