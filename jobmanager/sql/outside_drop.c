#include "jobmanager/sql/outside_drop.h"

#include "common/base/level.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/spec_call.h"
#include "common/plan/spec_hosted.h"
#include "jobmanager/sql/outside_table.h"
#include "jobmanager/sql/session_private.h"

#define SAVEPOINT_SETTING "execution.state-recovery.path"
#define OLD_SAVEPOINT_SETTING "execution.savepoint.path"

bool weir_outside_drop_finds_savepoint(const struct weir_sql_session *session, struct weir_sql_statements statements)
{
    const char *of_session = weir_sql_settings_get(&session->settings, SAVEPOINT_SETTING);
    bool is_found = of_session != NULL && of_session[0] != '\0';
    for (uint32_t i = 0; !is_found && i < statements.count; i++) {
        const struct weir_sql_option *option = &statements.items[i].option;
        if (statements.items[i].kind == WEIR_SQL_SET && option->key.text != NULL && option->value.text != NULL) {
            bool is_path = strcmp(option->key.text, SAVEPOINT_SETTING) == 0 || strcmp(option->key.text, OLD_SAVEPOINT_SETTING) == 0;
            is_found = is_path && option->value.text[0] != '\0';
        }
    }
    return is_found;
}

bool weir_outside_drop_applies(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    const char *outside = weir__session_database_of(session, path).outside;
    if (statement->kind != WEIR_SQL_DROP_TABLE || statement->temporary || outside == NULL || !weir_catalog_def_exists(session, outside) ||
        weir__session_object(session, path, true) != NULL) {
        return false;
    }
    const struct weir_sql_catalog *catalog = weir_catalog_def_find(session, outside, path->pos);
    return catalog != NULL && catalog->hooks->drops_tables;
}

/* Two catalogs may be one, and a declared table may leave its place to defaults, so only a different option tells tables apart. */
static bool may_be_at(const struct weir_table_spec *table, const struct weir_connector_desc *connector, const struct weir_option *place,
                      uint32_t count)
{
    bool may_be = table != NULL && weir_connector_desc_find(weir_slice_str(table->connector)) == connector;
    for (uint32_t i = 0; may_be && i < count; i++) {
        const char *value = weir_table_option(table, place[i].key);
        may_be = value == NULL || strcmp(value, place[i].value) == 0;
    }
    return may_be;
}

/* The connector is NULL for the catalog of a JAR, whose tables any hosted chain may use. */
static bool uses(const struct weir_jobgraph *graph, const struct weir_connector_desc *connector, const struct weir_option *place,
                 uint32_t count)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_opspec *op = vertex->ops[i];
            const struct weir_table_spec *table = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK ? op->u.io.table
                                                  : op->tag == WEIR_OP_LOOKUP                          ? weir_call_table(op)
                                                                                                       : NULL;
            if (connector != NULL ? may_be_at(table, connector, place, count) : weir_hosted_of(op) != NULL) {
                return true;
            }
        }
    }
    return false;
}

void weir_outside_drop_check_users(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                   const struct weir_sql_result *earlier, uint32_t count)
{
    const struct weir_sql_path *path = &statement->path;
    if (statement->kind != WEIR_SQL_DROP_TABLE || session->has_run || session->keeps_tables) {
        return;
    }
    for (const struct weir_sql_result *job = earlier; job < earlier + count; job++) {
        if (job->kind != WEIR_SQL_RESULT_JOB || job->graph == NULL || job->wait) {
            continue;
        }
        if (!weir_outside_drop_applies(session, statement)) {
            return;
        }
        struct weir_sql_database database = weir__session_database_of(session, path);
        const struct weir_sql_catalog *catalog = weir_catalog_def_find(session, database.outside, path->pos);
        struct weir_option place[WEIR_CATALOG_PLACE_OPTIONS_MAX];
        uint32_t nplace = catalog->hooks->put_place((struct weir_catalog_place){database.name, path->name}, session->arena, place);
        if (uses(job->graph, catalog->is_hosted ? NULL : weir_connector_desc_find(weir_slice_str(catalog->type)), place, nplace)) {
            weir_sql_problem(session->problems, path->pos,
                             "an earlier job of this script uses `%s`, and may still be running when the table is dropped; put "
                             "SET 'table.dml-sync' = 'true' before that job, or drop the table in a later script",
                             path->name);
            return;
        }
    }
}

struct weir_sql_result weir_outside_drop_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    struct weir_sql_result result = {.kind = WEIR_SQL_RESULT_DONE};
    const struct weir_sql_name name = {statement->path.name, statement->path.pos};
    struct weir_sql_database database = weir__session_database_of(session, &statement->path);
    if (session->questions.level != 0 && session->questions.level < WEIR_LEVEL_0_12) {
        weir_sql_problem(session->problems, name.pos,
                         "tables of an external catalog can be dropped only when all daemons have release %s; upgrade the cluster",
                         weir_level_release(WEIR_LEVEL_0_12));
        return result;
    }
    bool is_made = weir_outside_table_forget(session, database, name.text);
    if (session->has_run) {
        return result;
    }
    if (session->keeps_tables) {
        weir_sql_problem(session->context.notices, name.pos, "%s skips this DROP TABLE, so `%s` keeps its rows",
                         session->preview != NULL ? "a preview" : "a release or a start from a savepoint", name.text);
        return result;
    }
    struct weir_catalog_answer answer = {0};
    bool is_answered = weir_outside_table_ask(session, WEIR_QUESTION_IDENTITY, database, name, &answer);
    const struct weir_catalog_entry *entry = weir_catalog_answer_find(&answer, name.text);
    if (entry != NULL || is_made) { /* a table that this request has yet to create has no identity */
        result.order = weir_outside_table_order_drop(session, database, name, entry != NULL ? entry->text : "");
        result.drops_table = true;
    } else if (is_answered && !statement->conditional) {
        result.clash = weir_arena_fmt(session->arena, "`%s`.`%s` has no table `%s`; write DROP TABLE IF EXISTS", database.outside,
                                      database.name, name.text);
    }
    struct weir_sql_object *dropped = weir_arena_alloc(session->arena, sizeof(*dropped));
    *dropped = (struct weir_sql_object){.database = database, .name = name.text};
    WEIR_SQL_ADD(session->arena, session->dropped_tables, dropped);
    return result;
}
