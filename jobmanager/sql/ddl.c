#include "jobmanager/sql/ddl.h"

#include "common/catalog/table_edit.h"
#include "jobmanager/sql/binder.h"
#include "jobmanager/sql/inferred_table.h"
#include "jobmanager/sql/outside_table.h"
#include "jobmanager/sql/session_private.h"
#include "jobmanager/sql/view_def.h"

static enum weir_stored_kind subject_of(const struct weir_sql_statement *statement)
{
    enum weir_sql_statement_kind kind = statement->kind;
    if (kind == WEIR_SQL_CREATE_VIEW || kind == WEIR_SQL_ALTER_VIEW || kind == WEIR_SQL_DROP_VIEW) {
        return WEIR_STORED_VIEW;
    }
    bool is_model = kind == WEIR_SQL_CREATE_MODEL || kind == WEIR_SQL_ALTER_MODEL || kind == WEIR_SQL_DROP_MODEL;
    return is_model ? WEIR_STORED_MODEL : WEIR_STORED_TABLE;
}

static bool check_place(struct weir_sql_session *session, const struct weir_sql_path *path)
{
    return weir__session_check_name(session, path) &&
           weir__session_check_database(session, weir__session_database_of(session, path), path->pos);
}

static struct weir_sql_object *add_object(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    struct weir_sql_object *object = weir_arena_alloc(session->arena, sizeof(*object));
    *object = (struct weir_sql_object){.database = weir__session_database_of(session, &statement->path),
                                       .name = statement->path.name,
                                       .temporary = statement->temporary};
    WEIR_SQL_ADD(session->arena, session->objects, object);
    weir__session_check_room(session, statement->path.pos);
    return object;
}

void weir_ddl_note_broken(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    if (statement->path.name != NULL && statement->names_function) {
        weir_function_def_change(session, statement);
    } else if (statement->path.name != NULL && weir__session_object(session, &statement->path, statement->temporary) == NULL) {
        (void)add_object(session, statement);
    }
}

/* --- CREATE --- */

/* True for a type such as that of ARRAY[NULL], which cannot be declared. */
static bool has_untyped_part(struct weir_type type)
{
    for (uint32_t i = 0; type.parts != NULL && i < type.parts->count; i++) {
        if (has_untyped_part(type.parts->fields[i].type)) {
            return true;
        }
    }
    return type.id == WEIR_TYPE_NULL;
}

/* CREATE TABLE AS: the query's columns follow those that the statement adds. A declared column with
 * the name of one of the query's takes its place. For LIKE, `view` stands for the query; else it is NULL. */
static bool add_query_columns(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                              const struct weir_sql_view *view, struct weir_sql_table *table, struct weir_sql_names *out_names)
{
    struct weir_planner *planner = weir__session_planner(session);
    const struct weir_rel *rel = planner == NULL ? NULL
                                 : view != NULL  ? weir_binder_view(planner, session, view, NULL)
                                                 : weir_binder_query(planner, session, statement->query);
    if (rel == NULL) {
        return false;
    }
    const struct weir_sql_column **declared = weir_planner_array(planner, weir_rel_width(rel), sizeof(*declared));
    table->columns = (struct weir_sql_columns){0};
    for (uint32_t i = 0; i < statement->table.columns.count; i++) {
        const struct weir_sql_column *column = &statement->table.columns.items[i];
        int32_t same = weir_schema_find(rel->schema, weir_slice_str(column->name.text));
        if (same != WEIR_NO_COLUMN && declared[same] == NULL) {
            declared[same] = column;
        } else {
            WEIR_SQL_ADD(session->arena, table->columns, *column);
        }
    }
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        const struct weir_field *field = weir_schema_field(rel->schema, i);
        struct weir_sql_column column = {.name = {weir_arena_strdup(session->arena, field->name), view != NULL ? statement->other.pos : statement->query->pos},
                                         .type = field->type};
        if (declared[i] == NULL && has_untyped_part(field->type)) {
            weir_sql_problem(session->problems, column.name.pos, "`%s` is %s, which a table cannot have; CAST the NULL to a type",
                             field->name, weir_type_text(field->type).text);
            return false;
        }
        WEIR_SQL_ADD(session->arena, table->columns, declared[i] != NULL ? *declared[i] : column);
        WEIR_SQL_ADD(session->arena, *out_names, column.name);
    }
    return true;
}

bool weir_ddl_declare(struct weir_sql_session *session, const struct weir_sql_statement *statement, struct weir_sql_table *out_table,
                      struct weir_sql_names *out_query_columns)
{
    *out_table = statement->table;
    if (statement->other.name != NULL) {
        const struct weir_sql_object *base = weir_sql_session_find(session, &statement->other, NULL);
        if (base != NULL && base->view != NULL) {
            return add_query_columns(session, statement, base->view, out_table, &(struct weir_sql_names){0});
        }
        if (base == NULL || !weir__session_check_kind(session, base, WEIR_STORED_TABLE, statement->other.pos)) {
            return false;
        }
        *out_table = base->table->declared;
        if (!weir_table_edit_like(session->problems, statement, out_table)) {
            return false;
        }
    }
    return statement->query == NULL || add_query_columns(session, statement, NULL, out_table, out_query_columns);
}

static const struct weir_table_def *define_table(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                                 struct weir_sql_names *out_query_columns)
{
    struct weir_sql_table table;
    if (!weir_ddl_declare(session, statement, &table, out_query_columns)) {
        return NULL;
    }
    session->table_database = weir__session_database_of(session, &statement->path);
    session->stores_view = session->table_database.stored && !statement->temporary;
    const struct weir_table_def *defined = weir_inferred_table_define(session, (struct weir_sql_name){statement->path.name, statement->path.pos}, table);
    session->stores_view = false;
    return defined;
}

struct weir_sql_names weir_ddl_create(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    struct weir_sql_names query_columns = {0};
    struct weir_sql_object *object = weir__session_object(session, path, statement->temporary);
    bool is_view = subject_of(statement) == WEIR_STORED_VIEW;
    if (!check_place(session, path) || (object != NULL && statement->conditional) ||
        (!statement->temporary && !weir__session_check_inside(session, weir__session_database_of(session, path), statement))) {
        return query_columns;
    }
    struct weir_sql_object deferred = {.database = weir__session_database_of(session, path), .name = path->name, .temporary = statement->temporary};
    if (session->replaying && object == NULL && statement->kind == WEIR_SQL_CREATE_TABLE && !weir__session_is_stored(&deferred) &&
        weir__session_defer_table(session, &deferred, statement)) {
        *add_object(session, statement) = deferred;
    } else if (object != NULL && !statement->replace) {
        weir_sql_problem(session->problems, path->pos, "`%s` exists already; drop it first, or write IF NOT EXISTS", path->name);
    } else if (object == NULL || weir__session_check_kind(session, object, subject_of(statement), path->pos)) {
        session->stores_view = is_view && !statement->temporary && weir__session_database_of(session, path).stored;
        const struct weir_sql_view *view = is_view ? weir_view_def_make(session, statement) : NULL;
        const struct weir_table_def *table = is_view ? NULL : define_table(session, statement, &query_columns);
        session->redefined |= weir__session_object(session, path, false) != NULL || object != NULL;
        object = object != NULL ? object : add_object(session, statement);
        object->view = view;
        object->table = table;
        object->unparsed = NULL;
        weir__session_note_defined(session, object);
    }
    return query_columns;
}

/* --- ALTER and DROP --- */

/* The object that the statement changes. NULL after a problem, or if IF EXISTS finds none. */
static struct weir_sql_object *find_target(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    struct weir_sql_object *object = weir__session_object(session, path, true);
    object = object != NULL ? object : weir__session_object(session, path, false);
    struct weir_sql_database database = weir__session_database_of(session, path);
    bool may_be_outside = object == NULL && !statement->temporary && subject_of(statement) == WEIR_STORED_TABLE;
    if (!weir__session_check_catalog(session, path->catalog, path->pos) || (may_be_outside && !weir__session_check_inside(session, database, statement))) {
        return NULL;
    }
    session->redefined |= object != NULL;
    if (object == NULL && !statement->conditional && database.outside != NULL) {
        weir_sql_problem(session->problems, path->pos, "there is no temporary `%s`", path->name);
    } else if (object == NULL && !statement->conditional) {
        (void)(subject_of(statement) == WEIR_STORED_MODEL ? weir_sql_session_find_model : weir_sql_session_find)(session, path, NULL);
    }
    return object != NULL && weir__session_check_kind(session, object, subject_of(statement), path->pos) ? object : NULL;
}

static void rename_object(struct weir_sql_session *session, struct weir_sql_object *object, struct weir_sql_path to)
{
    const char *catalog = weir_sql_database_catalog(object->database);
    to.catalog = to.catalog != NULL ? to.catalog : catalog;
    to.database = to.database != NULL ? to.database : object->database.name;
    if (strcmp(to.catalog, catalog) != 0) {
        weir_sql_problem(session->problems, to.pos, "RENAME cannot move `%s` to another catalog; create it there", object->name);
    } else if (weir__session_object(session, &to, object->temporary) != NULL) {
        weir_sql_problem(session->problems, to.pos, "`%s` exists already", to.name);
    } else if (check_place(session, &to)) {
        weir__session_note_dropped(session, object);
        object->database.name = to.database;
        object->name = to.name;
    }
}

void weir_ddl_alter(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    struct weir_sql_object *object = find_target(session, statement);
    if (object == NULL) {
        return;
    }
    if (object->unparsed != NULL) {
        weir__session_parse_stored(session, object, statement->path.pos);
    }
    if (statement->alter == WEIR_SQL_ALTER_RENAME) {
        rename_object(session, object, statement->other);
    } else if (statement->alter == WEIR_SQL_ALTER_QUERY) {
        session->stores_view = weir__session_is_stored(object);
        object->view = weir_view_def_make(session, statement);
    }
    if (statement->kind == WEIR_SQL_ALTER_MODEL && statement->alter != WEIR_SQL_ALTER_RENAME && !weir__session_is_stored(object)) {
        weir_sql_problem(session->context.notices, statement->path.pos, "running jobs keep `%s` as it was; they follow only the "
                         "models of the catalog `" WEIR_STORED_CATALOG "`", object->name);
    }
    if (object->table != NULL) {
        struct weir_sql_table table = object->table->declared;
        struct weir_sql_name name = {object->name, statement->path.pos};
        session->table_database = object->database;
        session->stores_view = weir__session_is_stored(object);
        bool edited = weir_table_edit_alter(session->problems, statement, &table);
        object->table = edited ? weir_table_def_make(&session->context, name, &table) : NULL;
    }
    weir__session_note_defined(session, object);
}

void weir_ddl_drop(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_object *object = find_target(session, statement);
    if (object == NULL || (statement->conditional && statement->temporary && !object->temporary)) {
        return;
    }
    if (object->temporary != statement->temporary) {
        weir_sql_problem(session->problems, statement->path.pos, "`%s` is %s %s", object->name,
                         object->temporary ? "temporary; use DROP TEMPORARY" : "not temporary; use DROP",
                         weir_stored_kind_word(subject_of(statement)));
    }
    weir__session_note_dropped(session, object);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->objects.count; i++) {
        if (session->objects.items[i] != object) {
            session->objects.items[kept++] = session->objects.items[i];
        }
    }
    session->objects.count = kept;
}

/* --- databases --- */

static void note_database(struct weir_sql_session *session, struct weir_sql_database database, enum weir_stored_kind kind)
{
    if (database.stored) {
        weir__session_note_change(session, (struct weir_stored_entry){.kind = kind, .database = database.name});
    }
}

struct weir_sql_result weir_ddl_create_database(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    if (!weir__session_check_database_path(session, path)) {
        return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE};
    }
    if (statement->table.options.count > 0) {
        weir_sql_problem(session->context.notices, statement->table.options.items[0].key.pos,
                         "the options of a database have no effect");
    }
    struct weir_sql_database database = weir__session_database_named(session, path);
    if (database.outside != NULL) {
        return weir_outside_table_create_database(session, statement);
    }
    if (!weir__session_has_database(session, database)) {
        WEIR_SQL_ADD(session->arena, session->databases, database);
        weir__session_check_room(session, path->pos);
        note_database(session, database, WEIR_STORED_DATABASE);
    } else if (!statement->conditional) {
        weir_sql_problem(session->problems, path->pos, "the database `%s` exists already; write IF NOT EXISTS", path->name);
    }
    return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE};
}

void weir_ddl_drop_database(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    struct weir_sql_database database = weir__session_database_named(session, path);
    if (!weir__session_check_database_path(session, path) || !weir__session_check_inside(session, database, statement) ||
        (statement->conditional && !weir__session_has_database(session, database)) ||
        !weir__session_check_database(session, database, path->pos)) {
        return;
    }
    if (weir_sql_database_equals(database, session->database) || strcmp(path->name, WEIR_DEFAULT_DATABASE) == 0) {
        weir_sql_problem(session->problems, path->pos, "neither the current nor the default database can be dropped");
        return;
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->objects.count; i++) {
        if (!weir_sql_database_equals(session->objects.items[i]->database, database)) {
            session->objects.items[kept++] = session->objects.items[i];
        }
    }
    bool has_functions = weir_function_def_drop_all(session, database);
    if ((kept < session->objects.count || has_functions) && !statement->cascade) {
        weir_sql_problem(session->problems, path->pos, "`%s` is not empty; add CASCADE to drop its tables and views", path->name);
    }
    session->objects.count = kept;
    kept = 0;
    for (uint32_t i = 0; i < session->databases.count; i++) {
        if (!weir_sql_database_equals(session->databases.items[i], database)) {
            session->databases.items[kept++] = session->databases.items[i];
        }
    }
    session->databases.count = kept;
    session->redefined = true;
    note_database(session, database, WEIR_STORED_DROP);
}

static void use_catalog(struct weir_sql_session *session, const struct weir_sql_path *path)
{
    if (!weir__session_check_catalog(session, path->name, path->pos) || strcmp(path->name, weir_sql_database_catalog(session->database)) == 0) {
        return;
    }
    const struct weir_sql_catalog *outside = weir_sql_catalog_is_outside(path->name) ? weir_catalog_def_find(session, path->name, path->pos) : NULL;
    session->database = weir_sql_database_in(path->name, outside != NULL ? outside->default_database : WEIR_DEFAULT_DATABASE);
}

void weir_ddl_use(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    if (!weir__session_check_database_path(session, path)) {
        return;
    }
    if (statement->kind == WEIR_SQL_USE_CATALOG) {
        use_catalog(session, path);
        return;
    }
    struct weir_sql_database database = weir__session_database_named(session, path);
    if (!weir__session_check_database(session, database, path->pos)) {
        return;
    }
    session->database = database; /* also while the question is open, so that the next statements ask theirs */
    if (database.outside != NULL) {
        (void)weir_outside_table_check_database(session, database, path->pos);
    }
}
