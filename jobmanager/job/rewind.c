#include "jobmanager/job/rewind.h"

#include "common/catalog/connector_desc.h"
#include "common/catalog/groups/pipeline_table.h"
#include "common/plan/spec_hosted.h"
#include "common/plan/table_facts.h"

static bool drains(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SINK && (weir_connector_sink_drains(op->u.io.table) || weir_pipeline_is_table(op->u.io.table));
}

static uint64_t rows_written(const struct weir_books *books, uint32_t vertex)
{
    for (size_t i = 0; i < books->nsteps; i++) {
        if (books->steps[i].vertex == vertex) {
            return books->steps[i].written.rows;
        }
    }
    return 0;
}

bool weir_rewind_wrote_nothing(const struct weir_jobgraph *graph, const struct weir_books *books, const struct weir_books *before)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        if (drains(vertex->ops[vertex->nops - 1]) && rows_written(books, v) != rows_written(before, v)) {
            return false;
        }
    }
    return books->unbalanced_since == 0; /* books that do not balance prove nothing */
}

static enum weir_rc check_op(const struct weir_opspec *op, bool wrote_nothing, struct weir_error *err)
{
    if (op->tag == WEIR_OP_SOURCE && !weir_table_facts(op->u.io.table).can_read_again) { /* (REWIND-1) */
        return weir_error_set(err, WEIR_STATE, "table %s may no longer have the rows that were read since, which would be lost",
                              op->u.io.table->name);
    }
    const struct weir_hosted_spec *chain = weir_hosted_of(op);
    if (chain != NULL && (chain->commits || chain->source == WEIR_HOSTED_UNBOUNDED_SOURCE)) { /* (REWIND-4) */
        return weir_error_set(err, WEIR_STATE, "the step %s %s", chain->call->def.name,
                              chain->commits ? "may have published output since, which would be written twice"
                                             : "may be unable to read its input again, which would be lost");
    }
    if (drains(op) && !(wrote_nothing && weir_table_facts(op->u.io.table).publishes_only_new_rows)) { /* (REWIND-3) */
        return weir_error_set(err, WEIR_STATE, "table %s is written exactly once, and output that the job may have published since "
                              "would be written twice", op->u.io.table->name);
    }
    return WEIR_OK;
}

enum weir_rc weir_rewind_check(const struct weir_jobgraph *graph, bool wrote_nothing, struct weir_error *err)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            if (check_op(graph->vertices[v].ops[i], wrote_nothing, err) != WEIR_OK) {
                return err->rc;
            }
        }
    }
    return WEIR_OK;
}
