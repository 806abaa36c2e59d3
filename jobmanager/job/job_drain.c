#include "jobmanager/job/job_drain.h"

#include <inttypes.h>

#include "common/base/mem.h"
#include "common/catalog/connector_desc.h"
#include "common/catalog/groups/inbox_table.h"
#include "common/catalog/groups/pipeline_table.h"
#include "common/plan/spec_hosted.h"
#include "common/plan/table_facts.h"
#include "proto/books.h"

/* The operator's table when it is a sink that drains, else NULL. */
static const struct weir_table_spec *draining_table(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SINK && weir_connector_sink_drains(op->u.io.table) ? op->u.io.table : NULL;
}

static bool is_committing_chain(const struct weir_opspec *op)
{
    return weir_hosted_of(op) != NULL && weir_hosted_of(op)->commits;
}

bool weir_job_drain_runs_program(const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        if (is_committing_chain(vertex->ops[i])) {
            return true;
        }
    }
    return false;
}

/* The consumer group that the operator tells its offsets when it is a source, else NULL. */
static const char *group_told(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SOURCE ? weir_connector_source_group(op->u.io.table) : NULL;
}

/* An inbox or a pipeline is told how far it was read, as a consumer group is. */
static bool tells_position(const struct weir_opspec *op)
{
    return group_told(op) != NULL || weir_inbox_table(op) != NULL || weir_pipeline_is_read_by(op);
}

bool weir_job_drain_vertices(const struct weir_jobgraph *graph, bool with_chains, bool *out_drains, bool *out_sinks)
{
    bool any = false;
    *out_sinks = false;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        out_drains[v] = false;
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            bool sink = draining_table(graph->vertices[v].ops[i]) != NULL || (with_chains && is_committing_chain(graph->vertices[v].ops[i]));
            *out_sinks = *out_sinks || sink;
            out_drains[v] = out_drains[v] || sink || tells_position(graph->vertices[v].ops[i]);
        }
        any = any || out_drains[v];
    }
    return any;
}

static bool may_have_server(const struct weir_table_spec *table)
{
    struct weir_table_facts facts = weir_table_facts(table);
    return !facts.holds_files && !facts.discards_rows && !facts.is_result && !facts.connects_jobs;
}

bool weir_job_drain_find_owing(const struct weir_jobgraph *graph, uint64_t checkpoint, struct weir_slice books, bool *out_owes)
{
    memset(out_owes, 0, graph->nvertices * sizeof(*out_owes));
    if (checkpoint == 0 || !graph->settings.sinks_may_owe || !weir_job_takes_owed_rows(&graph->settings)) {
        return false;
    }
    struct weir_books sum;
    struct weir_error err;
    bool is_known = weir_books_decode(books, &sum, &err) == WEIR_OK && sum.checkpoint == checkpoint;
    for (size_t i = 0; i < sum.nsteps; i++) {
        if (sum.steps[i].vertex < graph->nvertices) {
            out_owes[sum.steps[i].vertex] = sum.steps[i].owed.rows > 0;
        }
    }
    weir_books_fini(&sum);
    bool any = false;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *last = graph->vertices[v].ops[graph->vertices[v].nops - 1];
        out_owes[v] = last->tag == WEIR_OP_SINK && (is_known ? out_owes[v] : may_have_server(last->u.io.table));
        any = any || out_owes[v];
    }
    return any;
}

bool weir_job_drain_has_input(uint64_t checkpoint, struct weir_slice books)
{
    struct weir_books sum;
    struct weir_error err;
    bool has_input = weir_books_decode(books, &sum, &err) == WEIR_OK && sum.checkpoint == checkpoint && weir_books_input_rows(&sum) > 0;
    weir_books_fini(&sum);
    return has_input;
}

bool weir_job_drain_over(const struct weir_execgraph *exec, const bool *drains)
{
    for (uint32_t i = 0; i < exec->ntasks; i++) {
        if (drains[exec->tasks[i].vertex] && exec->tasks[i].state != WEIR_TASK_FINISHED) {
            return false;
        }
    }
    return true;
}

bool weir_job_drain_has_groups(const struct weir_jobgraph *graph)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            if (tells_position(graph->vertices[v].ops[i])) {
                return true;
            }
        }
    }
    return false;
}

char *weir_job_drain_text(const struct weir_jobgraph *graph, const bool *owes, uint64_t checkpoint, bool with_groups)
{
    struct weir_buf out = {0};
    uint32_t count = 0;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            const struct weir_opspec *op = graph->vertices[v].ops[i];
            const struct weir_table_spec *table = op->tag == WEIR_OP_SINK && owes[v] ? op->u.io.table : draining_table(op);
            const struct weir_hosted_spec *chain = weir_hosted_of(op);
            const char *group = group_told(op);
            if (table != NULL) {
                weir_buf_put_fmt(&out, "%ssink %s (%s)", count++ == 0 ? "" : ", ", op->uid, table->name);
            } else if (chain != NULL && chain->commits) {
                weir_buf_put_fmt(&out, "%sthe sinks of %s", count++ == 0 ? "" : ", ", chain->call->def.name);
            } else if (group != NULL && with_groups) {
                weir_buf_put_fmt(&out, "%soffsets of group %s for source %s (%s)", count++ == 0 ? "" : ", ", group, op->uid, op->u.io.table->name);
            } else if (weir_pipeline_is_read_by(op) && with_groups) {
                weir_buf_put_fmt(&out, "%sposition in the pipeline of source %s (%s)", count++ == 0 ? "" : ", ", op->uid,
                                 op->u.io.table->name);
            } else if (weir_inbox_table(op) != NULL && with_groups) {
                weir_buf_put_fmt(&out, "%sposition in the inbox of source %s (%s)", count++ == 0 ? "" : ", ", op->uid,
                                 op->u.io.table->name);
            }
        }
    }
    weir_buf_put_fmt(&out, ", checkpoint %" PRIu64, checkpoint);
    char *text = weir_strndup(out.data, out.len);
    weir_buf_fini(&out);
    return text;
}
