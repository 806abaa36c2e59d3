#include "jobmanager/sql/outside_table.h"

#include "common/base/level.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/jar_table.h"
#include "common/catalog/table_edit.h"
#include "common/plan/table_marks.h"
#include "common/sql/sql_print.h"
#include "jobmanager/sql/inferred_table.h"
#include "jobmanager/sql/jar_session.h"
#include "jobmanager/sql/session_private.h"
#include "proto/question_codec.h"

#include <strings.h>

/* --- questions --- */

static const char *path_of(struct weir_sql_session *session, struct weir_sql_database database, const char *name)
{
    return weir_arena_fmt(session->arena, "`%s`.`%s`%s%s%s", database.outside, database.name, name != NULL ? ".`" : "",
                          name != NULL ? name : "", name != NULL ? "`" : "");
}

static bool make_question(struct weir_sql_session *session, enum weir_question_kind kind, struct weir_sql_database database,
                          struct weir_sql_name name, struct weir_question *out_question)
{
    const struct weir_sql_catalog *catalog = weir_catalog_def_find(session, database.outside, name.pos);
    if (catalog == NULL) {
        return false;
    }
    const struct weir_catalog_place place = {kind == WEIR_QUESTION_DATABASES ? catalog->default_database : database.name, name.text};
    struct weir_sql_options options = weir_catalog_def_options_at(session, catalog, place);
    name.text = name.text != NULL ? name.text : catalog->name;
    const struct weir_table_spec *spec = weir_table_def_connection(&session->context, name, true, &options);
    if (spec != NULL) {
        *out_question = (struct weir_question){.kind = kind, .table = *spec, .database = place.database};
    }
    return spec != NULL;
}

static bool is_dropped(const struct weir_sql_session *session, struct weir_sql_database database, const char *name)
{
    for (uint32_t i = 0; i < session->dropped_tables.count; i++) {
        const struct weir_sql_object *dropped = session->dropped_tables.items[i];
        if (strcmp(dropped->name, name) == 0 && weir_sql_database_equals(dropped->database, database)) {
            return true;
        }
    }
    return false;
}

static void omit_dropped(const struct weir_sql_session *session, struct weir_sql_database database, struct weir_catalog_entries *entries)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < entries->count; i++) {
        if (!is_dropped(session, database, entries->items[i].name)) {
            entries->items[kept++] = entries->items[i];
        }
    }
    entries->count = kept;
}

static bool ask(struct weir_sql_session *session, enum weir_question_kind kind, struct weir_sql_database database,
                struct weir_sql_name name, enum weir_copy_role role, struct weir_catalog_answer *out_answer)
{
    struct weir_question question;
    if (!make_question(session, kind, database, name, &question)) {
        return false;
    }
    question.table = *weir_copy_with_role(&question.table, role, session->arena);
    const char *subject = kind == WEIR_QUESTION_DATABASES
                              ? weir_arena_fmt(session->arena, "the databases of `%s`", database.outside)
                              : weir_arena_fmt(session->arena, "the %s of %s", name.text != NULL ? "columns" : "tables",
                                               path_of(session, database, name.text));
    if (weir_jar_table_is_hosted(&question.table)) {
        subject = weir_arena_fmt(session->arena, "catalog `%s`", database.outside);
        if (!weir_jar_session_redirect(session, &question, name.pos)) {
            return false;
        }
    }
    const char *text = weir_sql_questions_ask(&session->questions, question, subject, name.pos);
    if (text != NULL && !weir_catalog_answer_decode(text, session->arena, out_answer)) {
        weir_sql_problem(session->problems, name.pos, "%s were not found: the TaskManager's answer is damaged", subject);
        return false;
    }
    if (text != NULL && kind != WEIR_QUESTION_DATABASES) {
        omit_dropped(session, database, &out_answer->entries);
    }
    return text != NULL;
}

bool weir_outside_table_ask(struct weir_sql_session *session, enum weir_question_kind kind, struct weir_sql_database database,
                            struct weir_sql_name name, struct weir_catalog_answer *out_answer)
{
    return ask(session, kind, database, name, WEIR_COPY_NO_ROLE, out_answer);
}

bool weir_outside_table_ask_for_copy(struct weir_sql_session *session, struct weir_sql_database database, enum weir_copy_role role,
                                     struct weir_expr_pos pos, struct weir_catalog_answer *out_answer)
{
    return ask(session, WEIR_QUESTION_SHAPES, database, (struct weir_sql_name){.pos = pos}, role, out_answer);
}

static struct weir_slice encode_order(struct weir_sql_session *session, struct weir_question order, struct weir_expr_pos pos)
{
    if (weir_jar_table_is_hosted(&order.table) && !weir_jar_session_redirect(session, &order, pos)) {
        return (struct weir_slice){0};
    }
    order.table.level = session->questions.level != 0 ? session->questions.level : WEIR_LEVEL_NEWEST;
    return weir_question_encode(&order, session->arena);
}

struct weir_slice weir_outside_table_order_drop(struct weir_sql_session *session, struct weir_sql_database database,
                                                struct weir_sql_name name, const char *identity)
{
    struct weir_question order;
    if (!make_question(session, WEIR_QUESTION_DROP_TABLE, database, name, &order)) {
        return (struct weir_slice){0};
    }
    order.definition = weir_slice_str(identity);
    return encode_order(session, order, name.pos);
}

/* --- databases --- */

struct weir_sql_texts weir_outside_table_databases(struct weir_sql_session *session, struct weir_sql_database database,
                                                   struct weir_expr_pos pos)
{
    struct weir_sql_texts names = {0};
    struct weir_catalog_answer answer = {0};
    (void)weir_outside_table_ask(session, WEIR_QUESTION_DATABASES, database, (struct weir_sql_name){.pos = pos}, &answer);
    for (uint32_t i = 0; i < answer.entries.count; i++) {
        WEIR_SQL_ADD(session->arena, names, answer.entries.items[i].name);
    }
    for (uint32_t i = 0; i < session->outside_databases.count; i++) {
        if (strcmp(session->outside_databases.items[i].outside, database.outside) == 0) {
            WEIR_SQL_ADD(session->arena, names, session->outside_databases.items[i].name);
        }
    }
    return names;
}

static bool is_among(struct weir_sql_texts names, const char *name)
{
    for (uint32_t i = 0; i < names.count; i++) {
        if (strcmp(names.items[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_made_by_script(const struct weir_sql_session *session, struct weir_sql_database database)
{
    for (uint32_t i = 0; i < session->outside_databases.count; i++) {
        if (weir_sql_database_equals(session->outside_databases.items[i], database)) {
            return true;
        }
    }
    return false;
}

bool weir_outside_table_check_database(struct weir_sql_session *session, struct weir_sql_database database, struct weir_expr_pos pos)
{
    if (session->replaying || is_made_by_script(session, database)) {
        return true;
    }
    uint32_t reported = session->problems->reported;
    struct weir_sql_texts names = weir_outside_table_databases(session, database, pos);
    if (session->problems->reported == reported && !is_among(names, database.name)) {
        weir_sql_problem(session->problems, pos, "the catalog `%s` has no database `%s`%s", database.outside, database.name,
                         weir_sql_problems_suggest(session->problems, database.name, names.items, names.count));
    }
    return session->problems->reported == reported;
}

const struct weir_sql_catalog *weir_outside_table_maker(struct weir_sql_session *session, struct weir_sql_database database,
                                                        struct weir_expr_pos pos)
{
    const struct weir_sql_catalog *catalog = weir_catalog_def_find(session, database.outside, pos);
    if (catalog != NULL && !catalog->hooks->makes_tables) {
        weir_sql_problem(session->problems, pos,
                         "the catalog `%s` has the type \"%s\", which can only be read; name another catalog, or "
                         "write CREATE TEMPORARY TABLE",
                         catalog->name, catalog->type);
        return NULL;
    }
    return catalog;
}

struct weir_sql_result weir_outside_table_create_database(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    struct weir_sql_result result = {.kind = WEIR_SQL_RESULT_DONE};
    struct weir_sql_database database = weir__session_database_named(session, &statement->path);
    struct weir_expr_pos pos = statement->path.pos;
    struct weir_question order;
    if (weir_outside_table_maker(session, database, pos) == NULL) {
        return result;
    }
    bool is_repeated = is_made_by_script(session, database);
    bool exists = is_among(weir_outside_table_databases(session, database, pos), database.name);
    WEIR_SQL_ADD(session->arena, session->outside_databases, database);
    if (exists && !statement->conditional) {
        result.clash =
            weir_arena_fmt(session->arena, "the database %s exists already; write IF NOT EXISTS", path_of(session, database, NULL));
    }
    if (is_repeated && result.clash != NULL) {
        weir_sql_problem(session->problems, pos, "%s", result.clash);
    }
    if (!exists && make_question(session, WEIR_QUESTION_MAKE_DATABASE, database, (struct weir_sql_name){.pos = pos}, &order)) {
        result.order = encode_order(session, order, pos);
    }
    return result;
}

/* --- reading tables --- */

struct weir_sql_texts weir_outside_table_names(struct weir_sql_session *session, struct weir_sql_database database,
                                               struct weir_expr_pos pos)
{
    struct weir_sql_texts names = {0};
    struct weir_catalog_answer answer = {0};
    if (weir_outside_table_check_database(session, database, pos)) {
        (void)weir_outside_table_ask(session, WEIR_QUESTION_TABLES, database, (struct weir_sql_name){.pos = pos}, &answer);
    }
    for (uint32_t i = 0; i < answer.entries.count; i++) {
        WEIR_SQL_ADD(session->arena, names, answer.entries.items[i].name);
    }
    for (uint32_t i = 0; i < session->outside_tables.count; i++) {
        if (weir_sql_database_equals(session->outside_tables.items[i]->database, database)) {
            WEIR_SQL_ADD(session->arena, names, session->outside_tables.items[i]->name);
        }
    }
    return names;
}

bool weir_outside_table_read(struct weir_sql_session *session, const struct weir_catalog_entry *entry, struct weir_expr_pos pos,
                             struct weir_sql_table *out_table)
{
    if (entry->is_unreadable) {
        weir_sql_problem(session->problems, pos, "table `%s`: %s", entry->name, entry->text);
        return false;
    }
    return weir_inferred_table_read(session, (struct weir_sql_name){entry->name, pos}, entry->text, out_table);
}

static struct weir_sql_object *find_known(const struct weir_sql_session *session, struct weir_sql_database database, const char *name)
{
    for (uint32_t i = 0; i < session->outside_tables.count; i++) {
        struct weir_sql_object *object = session->outside_tables.items[i];
        if (strcmp(object->name, name) == 0 && weir_sql_database_equals(object->database, database)) {
            return object;
        }
    }
    return NULL;
}

static void forget(struct weir_sql_session *session, const struct weir_sql_object *object)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->outside_tables.count; i++) {
        if (session->outside_tables.items[i] != object) {
            session->outside_tables.items[kept++] = session->outside_tables.items[i];
        }
    }
    session->outside_tables.count = kept;
}

bool weir_outside_table_forget(struct weir_sql_session *session, struct weir_sql_database database, const char *name)
{
    const struct weir_sql_object *known = find_known(session, database, name);
    forget(session, known);
    session->redefined = true;
    return known != NULL && known->is_made;
}

static struct weir_sql_object *add_blank(struct weir_sql_session *session, struct weir_sql_database database, const char *name)
{
    struct weir_sql_object *object = find_known(session, database, name);
    if (object == NULL) {
        object = weir_arena_alloc(session->arena, sizeof(*object));
        WEIR_SQL_ADD(session->arena, session->outside_tables, object);
    }
    *object = (struct weir_sql_object){.database = database, .name = name};
    return object;
}

struct weir_sql_object *weir_outside_table_add(struct weir_sql_session *session, struct weir_sql_database database,
                                               struct weir_sql_name name, struct weir_sql_table declared)
{
    struct weir_sql_object *object = add_blank(session, database, name.text);
    const struct weir_sql_catalog *catalog = weir_catalog_def_find(session, database.outside, name.pos);
    if (catalog != NULL) {
        struct weir_sql_options of_catalog =
            weir_catalog_def_options_at(session, catalog, (struct weir_catalog_place){database.name, name.text});
        declared.options = weir_table_edit_overlay(session->problems, of_catalog, declared.options);
        object->table = weir_table_def_make(&session->context, name, &declared);
    }
    return object;
}

struct weir_sql_object *weir_outside_table_find(struct weir_sql_session *session, struct weir_sql_database database,
                                                struct weir_sql_name name)
{
    struct weir_sql_object *object = find_known(session, database, name.text);
    struct weir_catalog_answer answer;
    struct weir_sql_table declared;
    if (object != NULL) {
        return object;
    }
    if (!weir_outside_table_ask(session, WEIR_QUESTION_SHAPE, database, name, &answer)) {
        return NULL;
    }
    const struct weir_catalog_entry *entry = weir_catalog_answer_find(&answer, name.text);
    if (entry != NULL) {
        return weir_outside_table_read(session, entry, name.pos, &declared) ? weir_outside_table_add(session, database, name, declared)
                                                                            : NULL;
    }
    uint32_t reported = session->problems->reported;
    struct weir_sql_texts names = weir_outside_table_names(session, database, name.pos);
    if (session->problems->reported == reported) {
        weir_sql_problem(session->problems, name.pos, "%s has no table `%s`%s", path_of(session, database, NULL), name.text,
                         weir_sql_problems_suggest(session->problems, name.text, names.items, names.count));
    }
    return NULL;
}

/* --- CREATE TABLE --- */

static bool check_storable(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                           const struct weir_sql_table *declared)
{
    bool is_plain = declared->watermark.expr == NULL;
    for (uint32_t i = 0; i < declared->columns.count; i++) {
        is_plain &= declared->columns.items[i].kind == WEIR_SQL_COLUMN_PHYSICAL;
    }
    if (statement->replace) {
        weir_sql_problem(session->problems, statement->pos,
                         "a table of an external catalog cannot be replaced; drop it first, and leave out OR REPLACE");
    } else if (!is_plain) {
        weir_sql_problem(
            session->problems, statement->path.pos,
            "an external catalog keeps no watermark, and no computed or METADATA column; add them by CREATE TEMPORARY TABLE ... LIKE");
    }
    return is_plain && !statement->replace;
}

/* The question has the options that the table has as a sink, so the same checks have passed as for a job. False after a problem. */
static bool define_table(struct weir_sql_session *session, const struct weir_sql_object *object, struct weir_expr_pos pos,
                         struct weir_question *question)
{
    const struct weir_table_spec *spec =
        weir_table_def_spec(&session->context, object->table, WEIR_ROLE_SINK, (struct weir_sql_options){0}, pos);
    if (spec == NULL) {
        return false;
    }
    struct weir_sql_table shape = {.key = object->table->declared.key, .partitioned_by = object->table->declared.partitioned_by};
    for (uint32_t i = 0; i < weir_schema_count(spec->schema); i++) {
        const struct weir_field *field = weir_schema_field(spec->schema, i);
        WEIR_SQL_ADD(session->arena, shape.columns, ((struct weir_sql_column){.name.text = field->name, .type = field->type}));
    }
    struct weir_buf text = {0};
    weir_buf_put_str(&text, "CREATE TABLE wanted ");
    weir_sql_print_table(&text, &shape);
    question->table = *spec;
    question->database = object->database.name;
    question->definition = weir_arena_slice(session->arena, weir_buf_slice(&text));
    weir_buf_fini(&text);
    return true;
}

const char *weir_outside_table_find_obstacle(struct weir_sql_session *session, const struct weir_sql_object *object, bool converts,
                                             enum weir_copy_rebuild rebuild, struct weir_expr_pos pos)
{
    struct weir_question question = {.kind = WEIR_QUESTION_TRY_TABLE};
    struct weir_catalog_answer answer;
    bool may_ask =
        (session->questions.level == 0 || session->questions.level >= WEIR_LEVEL_0_9) && session->questions.all.count < WEIR_QUESTIONS_MAX;
    if (object->table == NULL || weir_table_def_is_hosted(&session->context, object->table->declared.options)) {
        return NULL;
    }
    struct weir_sql_problems *of_script = session->context.problems, own = {.arena = session->arena};
    session->context.problems = &own;
    bool is_defined = define_table(session, object, pos, &question);
    session->context.problems = of_script;
    if (!is_defined || !may_ask) {
        return own.count > 0 ? own.items[0].message : NULL;
    }
    question.table = *weir_copy_with_converts(&question.table, converts, session->arena);
    question.table = *weir_copy_with_rebuild(&question.table, rebuild, session->arena);
    const char *subject = weir_arena_fmt(session->arena, "the columns of %s", path_of(session, object->database, object->name));
    const char *text = weir_sql_questions_ask(&session->questions, question, subject, pos);
    return text != NULL && weir_catalog_answer_decode(text, session->arena, &answer) && answer.entries.count > 0
               ? answer.entries.items[0].text
               : NULL;
}

const char *weir_outside_table_find_lacks(struct weir_arena *arena, const struct weir_sql_table *wanted, const struct weir_sql_table *found)
{
    char *lacks = weir_arena_zalloc(arena, wanted->columns.count + 1);
    for (uint32_t i = 0; i < wanted->columns.count; i++) {
        bool is_found = false;
        for (uint32_t k = 0; !is_found && k < found->columns.count; k++) {
            is_found = strcasecmp(wanted->columns.items[i].name.text, found->columns.items[k].name.text) == 0;
        }
        lacks[i] = is_found ? '0' : '1';
    }
    return strchr(lacks, '1') != NULL ? lacks : NULL;
}

/* The statement's options, with those that are only properties under the keys that the connector has for them. */
static struct weir_sql_options options_of(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_catalog *catalog =
        weir_catalog_def_find(session, weir__session_database_of(session, &statement->path).outside, statement->path.pos);
    if (catalog == NULL || catalog->hooks->property_key == NULL) {
        return statement->table.options;
    }
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(catalog->type));
    struct weir_sql_options options = {0};
    for (uint32_t i = 0; i < statement->table.options.count; i++) {
        struct weir_sql_option option = statement->table.options.items[i];
        const char *key = catalog->hooks->property_key(connector, option.key.text, session->arena);
        if (key != NULL) {
            weir_sql_problem(session->context.notices, option.key.pos,
                             "\"%.200s\" is not an option of the connector, so it is only stored as a property of a new table",
                             option.key.text);
            option.key.text = key;
        }
        WEIR_SQL_ADD(session->arena, options, option);
    }
    return options;
}

/* The script goes on with the table that exists. The statement's options still hold for the script. */
static void adopt(struct weir_sql_session *session, struct weir_sql_database database, struct weir_sql_name name,
                  const struct weir_catalog_entry *entry, struct weir_sql_options options)
{
    struct weir_sql_table found;
    if (weir_outside_table_read(session, entry, name.pos, &found)) {
        found.options = weir_table_edit_overlay(session->problems, found.options, options);
        (void)weir_outside_table_add(session, database, name, found);
    }
}

struct weir_sql_result weir_outside_table_create(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                                 const struct weir_sql_table *declared)
{
    struct weir_sql_result result = {.kind = WEIR_SQL_RESULT_DONE};
    const struct weir_sql_name name = {statement->path.name, statement->path.pos};
    struct weir_sql_database database = weir__session_database_of(session, &statement->path);
    const char *clash =
        weir_arena_fmt(session->arena, "%s exists already; drop it first, or write IF NOT EXISTS", path_of(session, database, name.text));
    const struct weir_sql_object *known = find_known(session, database, name.text);
    if (known != NULL && known->is_made && (!statement->conditional || statement->query == NULL)) {
        if (!statement->conditional) {
            weir_sql_problem(session->problems, name.pos, "%s", clash);
        }
        return result;
    }
    (void)add_blank(session, database, name.text); /* so that its uses are not reported as well */
    const struct weir_sql_catalog *catalog = weir_outside_table_maker(session, database, name.pos);
    struct weir_catalog_answer answer;
    if (catalog == NULL || !weir_catalog_def_check_additions(session, catalog, statement->table.options) ||
        (declared != NULL && !check_storable(session, statement, declared)) ||
        !weir_outside_table_ask(session, WEIR_QUESTION_SHAPE, database, name, &answer) || declared == NULL) {
        return result;
    }
    const struct weir_catalog_entry *entry = weir_catalog_answer_find(&answer, name.text);
    if (catalog->is_hosted && statement->query != NULL) {
        weir_sql_problem(session->problems, statement->pos,
                         "CREATE TABLE AS is not supported in the catalog of a JAR; write CREATE TABLE, and then INSERT INTO");
        return result;
    }
    if (catalog->is_hosted && entry != NULL) { /* the catalog has stored the options */
        result.clash = statement->conditional ? NULL : clash;
        adopt(session, database, name, entry, (struct weir_sql_options){0});
        return result;
    }
    if (entry != NULL && statement->conditional && statement->query == NULL) {
        adopt(session, database, name, entry, options_of(session, statement));
        return result;
    }
    struct weir_sql_table table = *declared;
    table.options = options_of(session, statement); /* those of LIKE belong to another connector */
    struct weir_sql_object *object = weir_outside_table_add(session, database, name, table);
    object->is_made = true;
    object->is_absent = entry == NULL;
    struct weir_sql_table found;
    if (entry != NULL && !entry->is_unreadable && weir_outside_table_read(session, entry, name.pos, &found)) {
        object->lacks = weir_outside_table_find_lacks(session->arena, &table, &found);
    }
    WEIR_SQL_ADD(session->arena, session->outside_databases, database);
    if (entry != NULL) {
        result.accepts_clash = statement->conditional;
        result.clash = statement->conditional
                           ? weir_arena_fmt(session->arena, "%s exists already, and keeps the rows that the query does not replace",
                                            path_of(session, database, name.text))
                           : clash;
    }
    struct weir_question order = {.kind = WEIR_QUESTION_MAKE_TABLE};
    if (object->table != NULL && statement->query == NULL && define_table(session, object, name.pos, &order)) {
        result.order = encode_order(session, order, name.pos);
        result.ends_request = catalog->is_hosted && !session->keeps_tables;
    }
    return result;
}

void weir_outside_table_settle(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_name name = {statement->path.name, statement->path.pos};
    struct weir_sql_database database = weir__session_database_of(session, &statement->path);
    struct weir_catalog_answer answer = {0};
    (void)weir_outside_table_ask(session, WEIR_QUESTION_SHAPE, database, name, &answer);
    const struct weir_catalog_entry *entry = weir_catalog_answer_find(&answer, name.text);
    if (entry != NULL && entry->is_unreadable) {
        forget(session, find_known(session, database, name.text));
    } else if (entry != NULL) {
        adopt(session, database, name, entry, options_of(session, statement));
    }
}
