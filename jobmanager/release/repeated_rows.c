#include "jobmanager/release/repeated_rows.h"

#include "common/catalog/connector_desc.h"
#include "common/plan/hosted_vertex.h"
#include "common/plan/table_facts.h"

enum { NAMES_MAX = 10 }; /* a database copy has hundreds of tables */

/* The name of the vertex's sink if that is not written exactly once, or NULL. */
static const char *find_eager_sink(const struct weir_vertex *vertex)
{
    const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
    if (op->tag != WEIR_OP_SINK) {
        return NULL;
    }
    const struct weir_table_spec *table = op->u.io.table;
    if (!weir_table_facts(table).discards_rows) {
        return weir_connector_sink_drains(table) ? NULL : table->name;
    }
    const struct weir_hosted_spec *chain = weir_hosted_in(vertex);
    return chain != NULL && !chain->commits ? chain->call->def.name : NULL; /* a Flink program's own sink */
}

bool weir_repeated_rows_are_possible(const struct weir_jobgraph *graph)
{
    for (uint32_t i = 0; i < graph->nvertices; i++) {
        if (find_eager_sink(&graph->vertices[i]) != NULL) {
            return true;
        }
    }
    return false;
}

const char *weir_repeated_rows_describe(const struct weir_jobgraph *graph, const char *job_id, struct weir_arena *arena)
{
    const char *names = "";
    uint32_t count = 0;
    for (uint32_t i = 0; i < graph->nvertices; i++) {
        const char *name = find_eager_sink(&graph->vertices[i]);
        if (name != NULL && count++ < NAMES_MAX) {
            names = weir_arena_fmt(arena, "%s%s`%s`", names, count > 1 ? ", " : "", name);
        }
    }
    if (count == 0) {
        return NULL;
    }
    const char *others = count > NAMES_MAX ? weir_arena_fmt(arena, " and %u more", count - NAMES_MAX) : "";
    const char *subject = count == 1 ? weir_arena_fmt(arena, "table %s is not written exactly once, so it receives", names)
                                     : weir_arena_fmt(arena, "tables %s%s are not written exactly once, so they receive", names, others);
    return weir_arena_fmt(arena, "%s again what job %s has written after that state", subject, job_id);
}
