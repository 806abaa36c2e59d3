#include "common/catalog/pipeline_table.h"

#include "common/base/mem.h"
#include "common/catalog/connector_checks.h"
#include "common/catalog/inbox_table.h"

static bool uses_pipeline(const struct weir_opspec *op)
{
    return (op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK) && strcmp(op->u.io.table->connector, "pipeline") == 0;
}

bool weir_pipeline_is_read_by(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_SOURCE && uses_pipeline(op);
}

/* Walks through a job's sources and sinks of pipelines. */
struct use {
    const struct weir_jobgraph *job;
    uint32_t vertex, next_op;
    const struct weir_opspec *op;
};

static bool next_use(struct use *use)
{
    for (; use->vertex < use->job->nvertices; use->vertex++, use->next_op = 0) {
        const struct weir_vertex *vertex = &use->job->vertices[use->vertex];
        while (use->next_op < vertex->nops) {
            use->op = vertex->ops[use->next_op++];
            if (uses_pipeline(use->op)) {
                return true;
            }
        }
    }
    return false;
}

bool weir_pipeline_is_used_by(const struct weir_jobgraph *job)
{
    return next_use(&(struct use){.job = job});
}

char *weir_pipeline_reader_id_copy(const struct weir_jobgraph *job, const struct weir_table_spec *table)
{
    bool is_transient = job->settings.checkpoint_interval_ms == 0 || weir_inbox_is_transient(job);
    return is_transient ? NULL : weir_inbox_id_from_option_copy(job->name, table, "reader.id");
}

static enum weir_rc check_pair(const struct use *own, const struct use *rival, struct weir_error *err)
{
    const struct weir_table_spec *table = own->op->u.io.table, *other = rival->op->u.io.table;
    const char *name = weir_table_option(table, "name");
    if (own->op == rival->op || own->op->tag != rival->op->tag || strcmp(name, weir_table_option(other, "name")) != 0) {
        return WEIR_OK;
    }
    if (own->op->tag == WEIR_OP_SINK) {
        return weir_error_set(err, WEIR_EXISTS, "table %s: a pipeline has one publisher, and the job \"%s\" publishes \"%s\" "
                              "already; %s", table->name, rival->job->name, name,
                              own->job == rival->job ? "join the inputs by UNION ALL" : "stop it, or choose another 'name'");
    }
    char *id = weir_pipeline_reader_id_copy(own->job, table);
    char *other_id = weir_pipeline_reader_id_copy(rival->job, other);
    enum weir_rc rc = WEIR_OK;
    if (id != NULL && other_id != NULL && strcmp(id, other_id) == 0) {
        rc = weir_error_set(err, WEIR_EXISTS, "table %s: the job \"%s\" reads the pipeline \"%s\" as \"%s\" already; give each "
                            "reader its own 'reader.id'", table->name, rival->job->name, name, id);
    }
    weir_free(other_id);
    weir_free(id);
    return rc;
}

enum weir_rc weir_pipeline_check_apart(const struct weir_jobgraph *job, const struct weir_jobgraph *other, struct weir_error *err)
{
    for (struct use own = {.job = job}; next_use(&own);) {
        for (struct use rival = {.job = other}; next_use(&rival);) {
            if (check_pair(&own, &rival, err) != WEIR_OK) {
                return err->rc;
            }
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__pipeline_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    static const char *const options[] = {"name", "reader.id"};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const char *id = weir_table_option(table, options[i]);
        if (id != NULL && !weir_inbox_id_is_valid(id)) {
            return weir_error_set(err, WEIR_INVALID, "option \"%s\": expected up to %d letters, digits, \"_\", \"-\" and \".\", "
                                  "beginning with a letter or a digit", options[i], WEIR_INBOX_ID_BYTES_MAX);
        }
    }
    return WEIR_OK;
}
