#include "jobmanager/sql/captured_table.h"

#include "common/catalog/catalog_answer.h"
#include "common/catalog/name_pattern.h"
#include "common/catalog/table_edit.h"
#include "common/catalog/table_hooks.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_marks.h"
#include "jobmanager/sql/inferred_table.h"
#include "jobmanager/sql/session_private.h"

#include <strings.h>

enum { DATABASE, TABLE, PARTS }; /* of a place */

WEIR_SQL_LIST(places, struct weir_catalog_place);

struct capture {
    struct weir_sql_session *session;
    struct weir_sql_name name;
    const struct weir_catalog_hooks *hooks;
    struct weir_option keys[WEIR_CATALOG_PLACE_OPTIONS_MAX]; /* of the options that name the parts */
    struct weir_name_pattern parts[PARTS];
    const struct weir_table_spec *connection; /* has only the options */
    struct places found;
    struct weir_table_def def; /* with what was added */
};

static bool is_pattern(const struct capture *capture, uint32_t part)
{
    return capture->parts[part].regex != NULL;
}

static bool is_sharded(const struct capture *capture)
{
    return is_pattern(capture, DATABASE) || is_pattern(capture, TABLE);
}

/* --- questions --- */

/* The list of databases is asked for outside of any, since the option may be a pattern. False after a problem. */
static bool ask(struct capture *capture, enum weir_question_kind kind, struct weir_catalog_place place,
                struct weir_catalog_answer *out_answer)
{
    struct weir_sql_session *session = capture->session;
    struct weir_question question = {.kind = kind, .table = *capture->connection, .database = place.database};
    weir_table_set_option(&question.table, capture->keys[DATABASE].key, kind == WEIR_QUESTION_DATABASES ? NULL : place.database,
                          session->arena);
    weir_table_set_option(&question.table, capture->keys[TABLE].key, place.table, session->arena);
    question.table.name = place.table != NULL ? place.table : capture->name.text;
    const char *subject =
        weir_arena_fmt(session->arena, "the %s of `%s`", place.table != NULL ? "key columns" : "tables", capture->name.text);
    const char *text = weir_sql_questions_ask(&session->questions, question, subject, capture->name.pos);
    if (text != NULL && !weir_catalog_answer_decode(text, session->arena, out_answer)) {
        weir_sql_problem(session->problems, capture->name.pos, "%s were not found: the TaskManager's answer is damaged", subject);
        return false;
    }
    return text != NULL;
}

/* --- shards (CAPTURE-2) --- */

static bool find_databases(struct capture *capture, struct weir_sql_texts *out_names)
{
    struct weir_name_pattern *pattern = &capture->parts[DATABASE];
    struct weir_catalog_answer answer = {0};
    if (is_pattern(capture, DATABASE) &&
        !ask(capture, WEIR_QUESTION_DATABASES, (struct weir_catalog_place){pattern->text, NULL}, &answer)) {
        return false;
    }
    if (!is_pattern(capture, DATABASE) || weir_catalog_answer_find(&answer, pattern->text) != NULL) {
        weir_name_pattern_fini(pattern);
        WEIR_SQL_ADD(capture->session->arena, *out_names, pattern->text);
        return true;
    }
    for (uint32_t i = 0; i < answer.entries.count && weir_sql_problems_in_time(capture->session->problems); i++) {
        if (weir_name_pattern_matches(pattern, answer.entries.items[i].name)) {
            WEIR_SQL_ADD(capture->session->arena, *out_names, answer.entries.items[i].name);
        }
    }
    return true;
}

static void find_tables(struct capture *capture, const char *database)
{
    struct weir_name_pattern *pattern = &capture->parts[TABLE];
    struct weir_catalog_answer answer = {0};
    if (!is_sharded(capture)) {
        WEIR_SQL_ADD(capture->session->arena, capture->found, ((struct weir_catalog_place){database, pattern->text}));
        return;
    }
    if (!ask(capture, WEIR_QUESTION_TABLES, (struct weir_catalog_place){database, NULL}, &answer)) {
        return;
    }
    if (!is_pattern(capture, DATABASE) && weir_catalog_answer_find(&answer, pattern->text) != NULL) {
        weir_name_pattern_fini(pattern);
    }
    for (uint32_t i = 0; i < answer.entries.count && weir_sql_problems_in_time(capture->session->problems); i++) {
        if (weir_name_pattern_matches(pattern, answer.entries.items[i].name)) {
            WEIR_SQL_ADD(capture->session->arena, capture->found, ((struct weir_catalog_place){database, answer.entries.items[i].name}));
        }
    }
}

/* The questions about all databases are open in the same round. */
static bool find_places(struct capture *capture)
{
    struct weir_sql_problems *problems = capture->session->problems;
    uint32_t reported = problems->reported;
    struct weir_sql_texts databases = {0};
    if (!find_databases(capture, &databases)) {
        return false;
    }
    for (uint32_t i = 0; i < databases.count && !problems->overflowed; i++) {
        find_tables(capture, databases.items[i]);
    }
    if (problems->reported == reported && capture->found.count == 0) {
        weir_sql_problem(problems, capture->name.pos,
                         "table `%s`: no table that the user can see matches '%s' = '%.100s' and '%s' = '%.100s'; a pattern is a regular "
                         "expression for whole names, such as orders_[0-9]+, and matches no views and no partitions",
                         capture->name.text, capture->keys[DATABASE].key, capture->parts[DATABASE].text, capture->keys[TABLE].key,
                         capture->parts[TABLE].text);
    }
    return problems->reported == reported;
}

/* --- the key (CAPTURE-1) --- */

/* A declared name stands for the database's column of that name, or else for one in another case. */
static const struct weir_sql_column *find_column(struct weir_sql_columns columns, const char *name)
{
    const struct weir_sql_column *similar = NULL;
    for (uint32_t i = 0; i < columns.count; i++) {
        if (strcmp(columns.items[i].name.text, name) == 0) {
            return &columns.items[i];
        }
        bool is_similar = columns.items[i].kind == WEIR_SQL_COLUMN_PHYSICAL && strcasecmp(columns.items[i].name.text, name) == 0;
        similar = is_similar ? &columns.items[i] : similar;
    }
    return similar;
}

static bool describe_first(struct capture *capture, struct weir_sql_table *out_table)
{
    struct weir_sql_session *session = capture->session;
    struct weir_catalog_place place = capture->found.items[0];
    struct weir_catalog_answer answer;
    if (!ask(capture, WEIR_QUESTION_SHAPE, place, &answer)) {
        return false;
    }
    const struct weir_catalog_entry *entry = weir_catalog_answer_find(&answer, place.table);
    if (entry == NULL) {
        weir_sql_problem(session->problems, capture->name.pos,
                         "table `%s`: the database has no table %s.%s that this user can see; spell it as the database does",
                         capture->name.text, place.database, place.table);
    } else if (entry->is_unreadable) {
        weir_sql_problem(session->problems, capture->name.pos,
                         "table `%s` needs PRIMARY KEY (...) NOT ENFORCED, since Weir cannot describe %s.%s: %s", capture->name.text,
                         place.database, place.table, entry->text);
    }
    struct weir_sql_problems *notices = session->context.notices, unseen = {.arena = session->arena};
    session->context.notices = &unseen; /* they are about types, which the user has declared */
    bool is_read = entry != NULL && !entry->is_unreadable && weir_inferred_table_read(session, capture->name, entry->text, out_table);
    session->context.notices = notices;
    return is_read;
}

/* The source checks that each further shard has the same key. */
static bool add_key(struct capture *capture)
{
    struct weir_sql_session *session = capture->session;
    struct weir_sql_table *declared = &capture->def.declared, found;
    if (!describe_first(capture, &found)) {
        return false;
    }
    if (found.key.columns.count == 0) {
        weir_sql_problem(session->problems, capture->name.pos,
                         "table `%s`: %s.%s has no key that identifies its rows; give it a primary key, or a unique index on NOT NULL "
                         "columns. To read it once, use the connector \"jdbc\"",
                         capture->name.text, capture->found.items[0].database, capture->found.items[0].table);
        return false;
    }
    for (uint32_t i = 0; i < found.key.columns.count; i++) {
        const struct weir_sql_column *of_database = find_column(found.columns, found.key.columns.items[i].text);
        const struct weir_sql_column *own = find_column(declared->columns, found.key.columns.items[i].text);
        if (own != NULL && own->kind != WEIR_SQL_COLUMN_PHYSICAL) {
            weir_sql_problem(
                session->problems, capture->name.pos,
                "table `%s`: its key in the database has `%s`, which is declared as a computed or metadata column; rename that",
                capture->name.text, own->name.text);
            return false;
        }
        bool is_taken = own != NULL && find_column(found.columns, own->name.text) != of_database;
        struct weir_sql_name name = own != NULL && !is_taken ? own->name : found.key.columns.items[i];
        if ((own == NULL || is_taken) && of_database != NULL) {
            WEIR_SQL_ADD(session->arena, declared->columns, *of_database);
        }
        WEIR_SQL_ADD(session->arena, declared->key.columns, name);
    }
    return true;
}

/* (CAPTURE-3) Returns a column that has the whole text of the metadata. */
static uint32_t find_or_add_metadata(struct capture *capture, const char *key)
{
    struct weir_sql_columns *columns = &capture->def.declared.columns;
    uint32_t idx = 0;
    for (; idx < columns->count; idx++) {
        const struct weir_sql_column *column = &columns->items[idx];
        if (column->kind == WEIR_SQL_COLUMN_METADATA &&
            strcmp(column->metadata_key != NULL ? column->metadata_key : column->name.text, key) == 0 &&
            column->type.id == WEIR_TYPE_VARCHAR && column->type.length >= WEIR_NAME_MAX && !column->type.padded) {
            break;
        }
    }
    if (idx == columns->count) {
        struct weir_sql_column hidden = {.kind = WEIR_SQL_COLUMN_METADATA,
                                         .name.text = weir_arena_fmt(capture->session->arena, "$%s", key),
                                         .type = weir_type_of(WEIR_TYPE_VARCHAR),
                                         .metadata_key = key,
                                         .is_virtual = true};
        WEIR_SQL_ADD(capture->session->arena, *columns, hidden);
    }
    columns->items[idx].type.not_null = true;
    return idx;
}

/* --- the table --- */

/* The table's own options name the first shard, since its source logs in there. */
static void add_shards(const struct capture *capture, struct weir_table_spec *spec)
{
    static const char *const marks[PARTS] = {WEIR_MARK_DATABASES, WEIR_MARK_TABLES};
    struct weir_arena *arena = capture->session->arena;
    const struct weir_table_spec **shards = weir_arena_alloc(arena, capture->found.count * sizeof(struct weir_table_spec *));
    for (uint32_t i = 0; i < capture->found.count; i++) {
        struct weir_option *options = weir_arena_alloc(arena, WEIR_CATALOG_PLACE_OPTIONS_MAX * sizeof(*options));
        struct weir_table_spec *shard = weir_arena_alloc(arena, sizeof(*shard));
        *shard =
            (struct weir_table_spec){.options = options, .noptions = capture->hooks->put_place(capture->found.items[i], arena, options)};
        shards[i] = shard;
    }
    spec->members = shards;
    spec->nmembers = capture->found.count;
    for (uint32_t part = 0; part < PARTS; part++) {
        weir_table_set_option(spec, capture->keys[part].key, shards[0]->options[part].value, arena);
        weir_table_set_option(spec, marks[part], is_pattern(capture, part) ? capture->parts[part].text : NULL, arena);
    }
}

static struct weir_table_spec *complete(struct capture *capture, struct weir_sql_options overrides)
{
    struct weir_sql_session *session = capture->session;
    struct weir_sql_table *declared = &capture->def.declared;
    const struct weir_sql_columns given = declared->columns;
    declared->columns = (struct weir_sql_columns){0};
    for (uint32_t i = 0; i < given.count; i++) {
        WEIR_SQL_ADD(session->arena, declared->columns, given.items[i]);
    }
    if (!find_places(capture) || (declared->key.columns.count == 0 && !add_key(capture))) {
        return NULL;
    }
    uint32_t *key = weir_arena_alloc(session->arena, (PARTS + declared->key.columns.count) * sizeof(*key)), count = 0;
    for (uint32_t part = 0; part < PARTS; part++) {
        if (is_pattern(capture, part)) {
            key[count++] =
                find_or_add_metadata(capture, part == DATABASE ? capture->hooks->database_metadata : capture->hooks->table_metadata);
        }
    }
    struct weir_table_spec *spec = weir_table_def_spec(&session->context, &capture->def, WEIR_ROLE_SOURCE, overrides, capture->name.pos);
    if (spec != NULL && is_sharded(capture)) {
        memcpy(key + count, spec->primary_key, spec->nprimary_key * sizeof(*key));
        spec->primary_key = key;
        spec->nprimary_key += count;
        add_shards(capture, spec);
    }
    return spec;
}

/* False if the database need not be asked, or if an option for that is wrong or missing, which the table's own check reports. */
static bool prepare(struct capture *capture, struct weir_sql_options options)
{
    struct weir_sql_session *session = capture->session;
    (void)capture->hooks->put_place((struct weir_catalog_place){"any", "any"}, session->arena, capture->keys);
    const struct weir_sql_option *database = weir_table_edit_option(options, capture->keys[DATABASE].key);
    const struct weir_sql_option *table = weir_table_edit_option(options, capture->keys[TABLE].key);
    if (table == NULL || (database == NULL && capture->hooks->default_database == NULL)) {
        return false;
    }
    capture->parts[DATABASE] = weir_name_pattern_of(database != NULL ? database->value.text : capture->hooks->default_database);
    capture->parts[TABLE] = weir_name_pattern_of(table->value.text);
    if (!is_sharded(capture) && capture->def.declared.key.columns.count > 0) {
        return false;
    }
    struct weir_sql_problems problems = {.arena = session->arena}, notices = problems;
    struct weir_table_context quiet = session->context;
    struct weir_error err;
    quiet.problems = &problems;
    quiet.notices = &notices;
    capture->connection = weir_table_def_options(&quiet, capture->name, options);
    return capture->connection != NULL && (capture->hooks->check == NULL || capture->hooks->check(capture->connection, &err) == WEIR_OK);
}

struct weir_table_spec *weir_captured_table_spec(struct weir_sql_session *session, const struct weir_table_def *def,
                                                 struct weir_sql_options overrides, struct weir_expr_pos pos)
{
    struct weir_sql_options options = weir_table_edit_overlay(session->problems, def->declared.options, overrides);
    const struct weir_sql_option *connector = weir_table_edit_option(options, "connector");
    struct capture capture = {.session = session,
                              .name = {def->name.text, pos},
                              .hooks = weir_table_hooks_of(connector != NULL ? connector->value.text : NULL)->catalog,
                              .def = *def};
    bool asks = capture.hooks != NULL && capture.hooks->table_metadata != NULL && !session->settings.reads_tables_apart &&
                !weir_table_def_is_hosted(&session->context, options) && prepare(&capture, options);
    struct weir_table_spec *spec =
        asks ? complete(&capture, overrides) : weir_table_def_spec(&session->context, def, WEIR_ROLE_SOURCE, overrides, pos);
    weir_name_pattern_fini(&capture.parts[DATABASE]);
    weir_name_pattern_fini(&capture.parts[TABLE]);
    return spec;
}
