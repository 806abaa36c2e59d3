#include "jobmanager/sql/inferred_table.h"

#include "common/base/assert.h"
#include "common/catalog/table_edit.h"
#include "common/catalog/table_hooks.h"
#include "common/sql/sql_script.h"
#include "jobmanager/sql/inferred_earlier.h"
#include "jobmanager/sql/session_private.h"

static bool declares(const struct weir_sql_table *table, const char *name)
{
    for (uint32_t i = 0; i < table->columns.count; i++) {
        if (strcmp(table->columns.items[i].name.text, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool reads_undeclared(const struct weir_sql_table *table, const struct weir_expr *expr)
{
    bool reads = expr != NULL && expr->kind == WEIR_EXPR_COLUMN && !declares(table, expr->name);
    for (uint32_t i = 0; expr != NULL && !reads && i < expr->nargs; i++) {
        reads = reads_undeclared(table, expr->args[i]);
    }
    return reads;
}

/* A table of only metadata and constants is valid as it stands, so it gets no further columns. */
static bool lacks_columns(const struct weir_sql_table *table)
{
    if (table->inputs.count > 0 || table->columns.count > WEIR_COLUMNS_MAX) {
        return false;
    }
    bool needs = table->columns.count == 0 || (table->watermark.expr != NULL && !declares(table, table->watermark.column.text));
    for (uint32_t i = 0; i < table->columns.count; i++) {
        if (table->columns.items[i].kind == WEIR_SQL_COLUMN_PHYSICAL) {
            return false;
        }
    }
    for (uint32_t i = 0; !needs && i < table->columns.count; i++) {
        needs = reads_undeclared(table, table->columns.items[i].expr);
    }
    return needs;
}

static const struct weir_table_hooks *hooks_of(const struct weir_sql_table *table)
{
    const struct weir_sql_option *connector = weir_table_edit_option(table->options, "connector");
    return weir_table_hooks_of(connector != NULL ? connector->value.text : NULL);
}

/* The found columns stand first. Of options, keys and partitions, those that the user gave win. */
static void merge(struct weir_arena *arena, const struct weir_sql_table *found, struct weir_sql_table *table)
{
    const struct weir_sql_table given = *table;
    table->columns = (struct weir_sql_columns){0};
    table->options = (struct weir_sql_options){0};
    for (uint32_t i = 0; i < found->columns.count; i++) {
        WEIR_SQL_ADD(arena, table->columns, found->columns.items[i]);
    }
    for (uint32_t i = 0; i < given.columns.count; i++) {
        WEIR_SQL_ADD(arena, table->columns, given.columns.items[i]);
    }
    for (uint32_t i = 0; i < given.options.count; i++) {
        WEIR_SQL_ADD(arena, table->options, given.options.items[i]);
    }
    for (uint32_t i = 0; i < found->options.count; i++) {
        const struct weir_sql_option *option = &found->options.items[i];
        if (weir_table_edit_option(given.options, option->key.text) == NULL) {
            WEIR_SQL_ADD(arena, table->options, *option);
        }
    }
    table->key = given.key.columns.count > 0 ? given.key : found->key;
    table->partitioned_by = given.partitioned_by.count > 0 ? given.partitioned_by : found->partitioned_by;
}

bool weir_inferred_table_read(struct weir_sql_session *session, struct weir_sql_name name, const char *answer,
                              struct weir_sql_table *out_table)
{
    while (strncmp(answer, WEIR_ANSWER_NOTICE, strlen(WEIR_ANSWER_NOTICE)) == 0) {
        const char *notice = answer + strlen(WEIR_ANSWER_NOTICE);
        int len = (int)strcspn(notice, "\n");
        weir_sql_problem(session->context.notices, name.pos, "table `%s`: %.*s", name.text, len, notice);
        answer = notice + len + (notice[len] == '\n');
    }
    struct weir_sql_problems unparsed = {.arena = session->arena};
    struct weir_sql_statements found = weir_sql_script_parse_unplaced(weir_slice_str(answer), session->arena, &unparsed);
    if (unparsed.count > 0 || found.count != 1 || found.items[0].kind != WEIR_SQL_CREATE_TABLE) {
        weir_sql_problem(session->problems, name.pos,
                         "the columns of `%s` were found, but are not valid: %s; declare them with CREATE TABLE", name.text,
                         unparsed.count > 0 ? unparsed.items[0].message : "expected CREATE TABLE");
        return false;
    }
    *out_table = found.items[0].table;
    return true;
}

static bool add_columns(struct weir_sql_session *session, struct weir_sql_name name, struct weir_sql_table *table)
{
    const struct weir_table_spec *spec = weir_table_def_options(&session->context, name, table->options);
    struct weir_error err;
    if (spec == NULL) {
        return false;
    }
    if (hooks_of(table)->check_columnless(spec, &err) != WEIR_OK) {
        weir_sql_problem(session->problems, name.pos, "table `%s` has no columns: %s", name.text, err.text);
        return false;
    }
    const char *subject = weir_arena_fmt(session->arena, "the columns of `%s`", name.text);
    const struct weir_question question = {.kind = WEIR_QUESTION_COLUMNS, .table = *spec};
    const char *answer = weir_sql_questions_ask(&session->questions, question, subject, name.pos);
    struct weir_sql_table found;
    if (answer == NULL || !weir_inferred_table_read(session, name, answer, &found)) {
        return false;
    }
    if (session->earlier != NULL) {
        weir_inferred_earlier_keep(session->earlier, spec, &found, session->arena, session->context.notices, name.pos);
    }
    merge(session->arena, &found, table);
    return true;
}

const struct weir_table_def *weir_inferred_table_define(struct weir_sql_session *session, struct weir_sql_name name,
                                                        struct weir_sql_table declared)
{
    if (hooks_of(&declared)->check_columnless != NULL && lacks_columns(&declared) &&
        !weir_table_def_is_hosted(&session->context, declared.options) && !add_columns(session, name, &declared)) {
        return NULL;
    }
    return weir_table_def_make(&session->context, name, &declared);
}

static struct weir_sql_options options_of_file(struct weir_arena *arena, const struct weir_sql_path *path)
{
    const struct weir_connector_desc *connector = NULL;
    for (uint32_t i = 0; connector == NULL || connector->hooks->put_file_options == NULL; i++) {
        connector = weir_connector_desc_at(i);
        weir_assert(connector != NULL);
    }
    struct weir_option named[1 + WEIR_TABLE_FILE_OPTIONS_MAX] = {{.key = "connector", .value = connector->name}};
    uint32_t count = 1 + connector->hooks->put_file_options(path->file, arena, named + 1);
    struct weir_sql_options options = {0};
    for (uint32_t i = 0; i < count; i++) {
        WEIR_SQL_ADD(arena, options, ((struct weir_sql_option){{named[i].key, path->pos}, {named[i].value, path->pos}}));
    }
    return options;
}

/* Uses of a file without hints share their object, so a statement reads the file once. */
const struct weir_sql_object *weir_inferred_table_of_file(struct weir_sql_session *session, const struct weir_sql_path *path,
                                                          struct weir_sql_hints hints)
{
    for (uint32_t i = 0; hints.count == 0 && i < session->files.count; i++) {
        if (strcmp(session->files.items[i].text, path->file) == 0) {
            return session->files.items[i].object;
        }
    }
    if (weir_arena_used_bytes(session->arena) > WEIR_SQL_PLANNING_BYTES_MAX) {
        weir_sql_problem(session->problems, (struct weir_expr_pos){0}, "the statement uses too many tables to be planned");
        return NULL;
    }
    uint32_t reported = session->problems->reported;
    struct weir_sql_table declared = {.options = options_of_file(session->arena, path)};
    for (uint32_t i = 0; i < hints.count; i++) {
        if (strcmp(hints.items[i].name.text, "OPTIONS") == 0) {
            declared.options = weir_table_edit_overlay(session->problems, declared.options, hints.items[i].options);
        }
    }
    if (session->problems->reported != reported) {
        return NULL;
    }
    const struct weir_table_def *table = weir_inferred_table_define(session, (struct weir_sql_name){path->name, path->pos}, declared);
    if (table == NULL) {
        return NULL;
    }
    struct weir_sql_object *object = weir_arena_alloc(session->arena, sizeof(*object));
    *object = (struct weir_sql_object){.database = session->database.outside == NULL ? session->database : session->databases.items[0],
                                       .name = path->name,
                                       .table = table};
    if (hints.count == 0) {
        WEIR_SQL_ADD(session->arena, session->files, ((struct weir_sql_file){path->file, object}));
    }
    return object;
}
