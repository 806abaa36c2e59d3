#include "jobmanager/script/successor_warnings.h"

#include "common/catalog/catalog_hooks.h"
#include "common/layout/table_change.h"
#include "common/plan/warning_codes.h"
#include "jobmanager/sql/database_copy.h"

bool weir_successor_is_rescaling(const struct weir_ha_release *old, const struct weir_ha_release *release)
{
    return old != NULL && old->parallelism != release->parallelism && strcmp(old->text, release->text) == 0;
}

/* A table that was dropped has lost the affected rows. A query, unlike a copy, may declare the same table under a new name. */
static bool continues_table(const struct weir_jobgraph *graph, const struct weir_table_spec *old)
{
    bool may_rename = weir_database_copy_shape(graph) == NULL;
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        if (op->tag == WEIR_OP_SINK && weir_table_option(op->u.io.table, WEIR_MARK_ABSENT) == NULL &&
            (strcmp(op->u.io.table->name, old->name) == 0 || (may_rename && weir_table_keeps_identity(old, op->u.io.table)))) {
            return true;
        }
    }
    return false;
}

static bool creates_table(const struct weir_jobgraph *graph, const char *table)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        if (op->tag == WEIR_OP_SINK && strcmp(op->u.io.table->name, table) == 0) {
            return weir_table_option(op->u.io.table, WEIR_MARK_ABSENT) != NULL;
        }
    }
    return false;
}

/* (WARN-5) */
static bool is_still_written(const struct weir_jobgraph *old, const struct weir_jobgraph *graph, const char *table)
{
    bool is_target = weir_database_copy_writes(old, table);
    for (const struct weir_vertex *vertex = old->vertices; vertex < old->vertices + old->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        if (op->tag == WEIR_OP_SINK && (!is_target || strcmp(op->u.io.table->name, table) == 0) && continues_table(graph, op->u.io.table)) {
            return !creates_table(graph, table);
        }
    }
    return false;
}

void weir_successor_inherit_warnings(const struct weir_jobgraph *old, const struct weir_jobgraph *graph, bool is_rescaling,
                                     const struct weir_job_warnings *warnings, struct weir_job_warnings *inherited)
{
    /* Each release of a copy takes up the source's current tables, so not even a rescaling leaves it the same job. */
    bool is_copy = weir_database_copy_shape(graph) != NULL;
    enum weir_warning_lifetime shortest = is_rescaling && !is_copy ? WEIR_LIFETIME_JOB : WEIR_LIFETIME_TARGET;
    for (size_t i = 0; i < warnings->count; i++) {
        struct weir_job_warning warning = warnings->items[i];
        /* A warning without a code may be mere advice, which the user's release has followed. */
        bool may_be_resolved = weir_warning_is(&warning, WEIR_WARN_UNCLASSIFIED) && !is_copy && !is_rescaling;
        if (warning.lifetime >= shortest && !may_be_resolved && is_still_written(old, graph, warning.table)) {
            warning.is_inherited = true;
            (void)weir_job_warnings_add(inherited, &warning);
        }
    }
    for (size_t i = 0; i < warnings->nomitted && is_still_written(old, graph, ""); i++) {
        if (weir_warning_mark_lifetime(warnings->omitted[i]) >= shortest) {
            (void)weir_job_warnings_omit(inherited, warnings->omitted[i]);
        }
    }
}
