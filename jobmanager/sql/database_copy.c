#include "jobmanager/sql/database_copy.h"

#include "common/base/level.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/log_handover.h"
#include "common/catalog/table_edit.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_marks.h"
#include "common/sql/sql_print.h"
#include "common/sql/sql_script.h"
#include "jobmanager/sql/copy_tables.h"
#include "jobmanager/sql/session_private.h"
#include "jobmanager/sql/sql_job.h"

#define DEFAULT_CHECKPOINT_INTERVAL "1 s"

enum { MANY_CONNECTIONS = 50 }; /* half of what PostgreSQL allows by default */

/* --- the job --- */

/* Defines the table in both catalogs, and appends its INSERT. */
static void put_insert(struct weir_copy *copy, const struct weir_copied_table *table, struct weir_buf *out)
{
    struct weir_sql_session *session = copy->session;
    weir_sql_print(out, "INSERT INTO %n.%n.%n SELECT ", copy->to.outside, copy->to.name, table->name);
    for (uint32_t i = 0; i < table->source.columns.count; i++) {
        weir_sql_print(out, i == 0 ? "%n" : ", %n", table->source.columns.items[i].name.text);
    }
    for (uint32_t i = table->source.columns.count; i < table->target.columns.count; i++) {
        weir_buf_put_str(out, ", NULL");
    }
    weir_sql_print(out, " FROM %n.%n.%n;\n", copy->from.outside, copy->from.name, table->name);
    (void)weir_outside_table_add(session, copy->from, (struct weir_sql_name){table->name, copy->statement->other.pos}, table->source);
    struct weir_sql_object *made =
        weir_outside_table_add(session, copy->to, (struct weir_sql_name){table->name, copy->statement->path.pos}, table->target);
    made->is_made = true;
    made->is_absent = !table->exists;
    made->lacks = table->lacks;
    if (made->table != NULL) {
        copy->target_options = made->table->declared.options;
    }
}

/* A temporary table would take the place of the catalog's in the INSERT. */
static void check_hidden(struct weir_copy *copy)
{
    struct weir_sql_session *session = copy->session;
    for (uint32_t i = 0; i < session->objects.count; i++) {
        const struct weir_sql_object *object = session->objects.items[i];
        bool is_near = weir_sql_database_equals(object->database, copy->from) || weir_sql_database_equals(object->database, copy->to);
        for (uint32_t k = 0; is_near && k < copy->tables.count; k++) {
            if (strcmp(object->name, copy->tables.items[k].name) == 0) {
                weir_sql_problem(session->problems, copy->statement->pos, "the temporary `%s` hides a table of the copy; drop it first",
                                 object->name);
            }
        }
    }
}

static struct weir_sql_result plan_job(struct weir_copy *copy)
{
    struct weir_sql_session *session = copy->session;
    struct weir_sql_result result = {.kind = WEIR_SQL_RESULT_DONE};
    uint32_t reported = session->problems->reported;
    struct weir_buf text = {0};
    weir_buf_put_str(&text, "EXECUTE STATEMENT SET BEGIN\n");
    for (uint32_t i = 0; i < copy->tables.count && weir_sql_problems_in_time(session->problems); i++) {
        put_insert(copy, &copy->tables.items[i], &text);
    }
    weir_buf_put_str(&text, "END");
    check_hidden(copy);
    struct weir_sql_statements inserts =
        weir_sql_script_parse_unplaced(weir_arena_slice(session->arena, weir_buf_slice(&text)), session->arena, session->problems);
    weir_buf_fini(&text);
    if (session->problems->reported != reported) {
        return result;
    }
    inserts.items[0].pos = copy->statement->pos;
    session->follows_sources = copy->source->hooks->is_followed;
    return weir_sql_job_plan(session, inserts.items);
}

/* (COPY-3) */
static const char *write_text(const struct weir_copy *copy)
{
    const struct weir_sql_statement *statement = copy->statement;
    struct weir_sql_session *session = copy->session;
    struct weir_sql_options options = {0};
    for (uint32_t i = 0; i < statement->table.options.count; i++) {
        WEIR_SQL_ADD(session->arena, options, *weir_table_edit_option(copy->target_options, statement->table.options.items[i].key.text));
    }
    struct weir_buf text = {0};
    weir__session_print_settings(session, &text);
    weir_catalog_def_print(copy->source, true, &text);
    if (copy->target != copy->source) {
        weir_buf_put_str(&text, ";\n");
        weir_catalog_def_print(copy->target, true, &text);
    }
    weir_sql_print(&text, ";\nCREATE DATABASE %s%n.%n", statement->conditional ? "IF NOT EXISTS " : "", copy->to.outside, copy->to.name);
    weir_sql_print_options(&text, options);
    weir_sql_print(&text, " AS DATABASE %n.%n", copy->from.outside, copy->from.name);
    for (uint32_t i = 0; i < statement->like.count; i++) {
        const struct weir_sql_option *choice = &statement->like.items[i];
        weir_sql_print(&text, choice->value.text != NULL ? " %s %q" : " %s", choice->key.text, choice->value.text);
    }
    weir_buf_put_str(&text, ";\n");
    const char *kept = weir_arena_strndup(session->arena, text.data, text.len);
    weir_buf_fini(&text);
    return kept;
}

static void note_choice(const struct weir_copy *copy, struct weir_jobgraph *graph)
{
    struct weir_arena *arena = copy->session->arena;
    weir_copy_add_setting(graph, WEIR_SETTING_INCLUDED,
                          copy->included != NULL ? weir_arena_fmt(arena, "\\A(?:%s)\\z", copy->included) : "\\A");
    if (copy->excluded != NULL) {
        weir_copy_add_setting(graph, WEIR_SETTING_EXCLUDED, weir_arena_fmt(arena, "\\A(?:%s)\\z", copy->excluded));
    }
    for (uint32_t i = 0; i < copy->left_out.count; i++) {
        weir_copy_add_setting(graph, WEIR_SETTING_LEFT_OUT, copy->left_out.items[i]);
    }
}

/* Without the old state, a row that the source has deleted cannot be told from another writer's. */
static enum weir_sweep_mode choose_sweep(const struct weir_jobgraph *graph)
{
    return weir_copy_tables_may_force(graph->vertices[0].ops[0]->u.io.table) ? WEIR_SWEEP_DELETE : WEIR_SWEEP_REPORT;
}

static void mark_sinks(const struct weir_copy *copy, struct weir_jobgraph *graph)
{
    for (const struct weir_copied_table *table = copy->tables.items; table < copy->tables.items + copy->tables.count; table++) {
        for (uint32_t i = 0; (table->converts || table->needs_sweep) && i < graph->nvertices; i++) {
            const struct weir_vertex *vertex = &graph->vertices[i];
            struct weir_opspec *op = (struct weir_opspec *)(uintptr_t)vertex->ops[vertex->nops - 1]; /* nobody else has the graph yet */
            if (op->tag == WEIR_OP_SINK && strcmp(op->u.io.table->name, table->name) == 0) {
                enum weir_sweep_mode sweep = table->needs_sweep ? choose_sweep(graph) : WEIR_SWEEP_NONE;
                op->u.io.table = weir_copy_with_converts(op->u.io.table, table->converts, graph->arena);
                op->u.io.table = weir_copy_with_sweep(op->u.io.table, sweep, graph->arena);
                op->u.io.table = weir_copy_with_rebuild(op->u.io.table, table->rebuild, graph->arena);
            }
        }
    }
}

/* (CDC-15) Before level 13, an exactly-once sink would drop a row even if it could not report that. */
static void allow_pauses(const struct weir_copy *copy, struct weir_jobgraph *graph)
{
    bool includes_logs = copy->session->questions.level == 0 || copy->session->questions.level >= WEIR_LEVEL_0_13;
    for (uint32_t i = 0; weir_merge_may_verify(graph) && i < graph->vertices[0].ops[0]->u.io.table->nmembers; i++) {
        struct weir_opspec *sink = (struct weir_opspec *)(uintptr_t)weir_merge_find_target(graph, 0, i, copy->session->arena).sink;
        if (sink != NULL && !weir_table_facts(sink->u.io.table).publishes_at_marks &&
            (includes_logs || !weir_sink_logs_for_server(sink->u.io.table))) {
            sink->u.io.table = weir_copy_with_pauses(sink->u.io.table, true, graph->arena);
        }
    }
}

static void notice_connections(const struct weir_copy *copy, const struct weir_jobgraph *graph)
{
    uint32_t count = 0;
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        count += op->tag == WEIR_OP_SINK && !weir_table_facts(op->u.io.table).publishes_at_marks ? vertex->parallelism : 0;
    }
    if (count >= MANY_CONNECTIONS) {
        weir_sql_problem(copy->session->context.notices, copy->statement->pos,
                         "the copy opens up to %u connections to `%s`, one for each table and subtask. Check that the server's "
                         "connection limit allows this",
                         count, copy->to.outside);
    }
}

/* The job would fail at once, but only after it has created the target's tables. */
static void check_slot(const struct weir_copy *copy, struct weir_sql_result *result)
{
    struct weir_arena *arena = copy->session->arena;
    const struct weir_opspec *source = result->graph->vertices[0].ops[0];
    struct weir_table_facts facts = weir_table_facts(source->u.io.table);
    const char *clash = copy->problems.slots != NULL && facts.find_slot_clash != NULL
                            ? facts.find_slot_clash(source->u.io.table, result->graph->name, source->uid, copy->problems.slots, arena)
                            : NULL;
    if (clash != NULL) {
        result->clash =
            result->clash == NULL || result->accepts_clash ? clash : weir_arena_fmt(arena, "%s. Also, %s", result->clash, clash);
        result->accepts_clash = false;
    }
}

static void complete(const struct weir_copy *copy, struct weir_sql_result *result)
{
    struct weir_sql_session *session = copy->session;
    const char *name = weir_arena_fmt(result->graph->arena, "%s.%s", copy->to.outside, copy->to.name);
    if (weir_sql_settings_get(&session->settings, "pipeline.name") == NULL && weir_sql_settings_is_job_name(name)) {
        result->graph->name = name;
    }
    notice_connections(copy, result->graph);
    if (copy->existing != NULL) {
        result->accepts_clash = copy->statement->conditional;
        result->clash = weir_arena_fmt(
            session->arena, "`%s`.`%s` has the table `%s` already, %s", copy->to.outside, copy->to.name, copy->existing,
            result->accepts_clash ? "which keeps the rows that the source lacks. For an exact copy, drop the target's tables first"
                                  : "whose old rows would stay; drop it there, or write IF NOT EXISTS");
    }
    if (!copy->source->hooks->is_followed) {
        return;
    }
    check_slot(copy, result);
    if (result->graph->settings.checkpoint_interval_ms == 0) {
        weir_sql_problem(
            session->problems, copy->statement->pos,
            "a copy follows new tables and columns by savepoints; SET 'execution.checkpointing.interval' = '1 s' in streaming mode");
    }
    weir_copy_add_setting(result->graph, WEIR_SETTING_SHAPE, weir_copy_tables_shape(copy));
    weir_copy_add_setting(result->graph, WEIR_SETTING_OWN_COLUMNS, "true");
    if (weir_copy_tables_may_mark(copy)) {
        note_choice(copy, result->graph);
        mark_sinks(copy, result->graph);
        allow_pauses(copy, result->graph);
    }
    result->own_text = write_text(copy);
}

/* --- the statement --- */

static bool find_catalogs(struct weir_copy *copy)
{
    struct weir_sql_session *session = copy->session;
    const struct weir_sql_statement *statement = copy->statement;
    if (!weir__session_check_database_path(session, &statement->path) || !weir__session_check_database_path(session, &statement->other)) {
        return false;
    }
    copy->to = weir__session_database_named(session, &statement->path);
    copy->from = weir__session_database_named(session, &statement->other);
    if (copy->to.outside == NULL || copy->from.outside == NULL) {
        weir_sql_problem(session->problems, copy->to.outside == NULL ? statement->path.pos : statement->other.pos,
                         "a copy needs databases of external catalogs; CREATE CATALOG, and write catalog.database");
        return false;
    }
    if (weir_sql_database_equals(copy->from, copy->to)) {
        weir_sql_problem(session->problems, statement->path.pos, "a database cannot be copied into itself");
        return false;
    }
    copy->source = weir_catalog_def_find(session, copy->from.outside, statement->other.pos);
    copy->target = weir_outside_table_maker(session, copy->to, statement->path.pos);
    return copy->source != NULL && copy->target != NULL &&
           weir_catalog_def_check_additions(session, copy->target, statement->table.options);
}

static bool has_running_shape(const struct weir_copy *copy)
{
    const struct weir_running_copy *running = copy->session->running_copy;
    return running != NULL && !running->is_replaced &&
           strcmp(weir_copy_tables_shape(copy), weir_database_copy_shape(running->graph)) == 0 && !weir_copy_tables_may_clear_others(copy);
}

struct weir_sql_result weir_database_copy_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    struct weir_copy copy = {.session = session, .statement = statement};
    if (!weir_copy_tables_read_choice(&copy) || !find_catalogs(&copy)) {
        return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE};
    }
    if (session->preview != NULL) {
        weir_sql_problem(session->context.notices, statement->pos, "the copy of a database has no preview; SELECT from one of its tables");
        return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE};
    }
    if (!copy.source->hooks->is_followed) {
        session->running_copy = NULL; /* a one-time copy cannot continue it */
    }
    WEIR_SQL_ADD(session->arena, session->outside_databases, copy.to);
    if (!weir_copy_tables_choose(&copy) || has_running_shape(&copy) || !weir_copy_tables_fit(&copy) || has_running_shape(&copy)) {
        return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE};
    }
    const struct weir_sql_name interval = {.text = weir_config_name(WEIR_CFG_CHECKPOINT_INTERVAL)};
    bool sets_interval = copy.source->hooks->is_followed && !weir_config_is_set(session->settings.config, WEIR_CFG_CHECKPOINT_INTERVAL);
    if (sets_interval) {
        weir_sql_settings_set(&session->settings, (struct weir_sql_option){.key = interval, .value.text = DEFAULT_CHECKPOINT_INTERVAL});
    }
    struct weir_sql_result result = plan_job(&copy);
    if (result.graph != NULL) {
        complete(&copy, &result);
    }
    if (sets_interval) { /* it applies to no later statement */
        weir_sql_settings_reset(&session->settings, interval);
    }
    return result;
}

const char *weir_database_copy_shape(const struct weir_jobgraph *graph)
{
    return weir_copy_setting(graph, WEIR_SETTING_SHAPE);
}

bool weir_database_copy_writes(const struct weir_jobgraph *graph, const char *table)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        const struct weir_opspec *op = vertex->ops[vertex->nops - 1];
        if (op->tag == WEIR_OP_SINK && strcmp(op->u.io.table->name, table) == 0) {
            return true;
        }
    }
    return false;
}
