#include "jobmanager/job/job_reload.h"

#include "common/plan/table_facts.h"
#include "jobmanager/job/job_internal.h"

#include <string.h>

/* A table of a catalog may be named without its catalog and database. */
static bool is_called(const struct weir_table_spec *table, const char *name)
{
    size_t len = strlen(table->name), name_len = strlen(name);
    return len >= name_len && strcmp(table->name + len - name_len, name) == 0 &&
           (len == name_len || table->name[len - name_len - 1] == '.');
}

enum weir_rc weir_job_ask_reload(struct weir_job *job, const char *table, uint64_t request, bool *out_is_committed, struct weir_error *err)
{
    if (job->ckpt == NULL) {
        return weir_error_set(err, WEIR_STATE, "job %s takes no checkpoints; it loads all its tables when it is started again", job->id);
    }
    const char *example = NULL;
    bool is_found = false;
    *out_is_committed = true;
    for (uint32_t v = 0; v < job->graph->nvertices; v++) {
        const struct weir_opspec *op = job->graph->vertices[v].ops[0];
        for (uint32_t i = 0; op->tag == WEIR_OP_SOURCE && i < op->u.io.table->nmembers; i++) {
            const struct weir_table_spec *member = op->u.io.table->members[i];
            if (!weir_table_facts(member).loads_rows) {
                continue;
            }
            example = member->name;
            if (is_called(member, table)) {
                is_found = true;
                *out_is_committed &= weir_job_ckpt_ask_reload(job->ckpt, v, member->name, request);
            }
        }
    }
    if (example == NULL) {
        return weir_error_set(err, WEIR_NOT_FOUND, "job %s loads no table from a database whose changes it reads", job->id);
    }
    if (!is_found) {
        return weir_error_set(err, WEIR_NOT_FOUND, "job %s loads no table %s; expected a name as the script has it, such as %s", job->id,
                              table, example);
    }
    return WEIR_OK;
}
