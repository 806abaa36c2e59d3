#include "jobmanager/sql/catalog_def.h"

#include "common/base/level.h"
#include "common/catalog/jar_table.h"
#include "common/catalog/table_edit.h"
#include "common/catalog/table_hooks.h"
#include "common/sql/sql_print.h"
#include "common/sql/sql_script.h"
#include "jobmanager/sql/jar_session.h"
#include "jobmanager/sql/session_private.h"

#include <strings.h>

/* --- options --- */

static struct weir_sql_option option_of(const char *key, const char *value)
{
    return (struct weir_sql_option){.key.text = key, .value.text = value};
}

struct weir_sql_options weir_catalog_def_options_at(struct weir_sql_session *session, const struct weir_sql_catalog *catalog,
                                                    struct weir_catalog_place place)
{
    struct weir_option named[WEIR_CATALOG_PLACE_OPTIONS_MAX];
    uint32_t count = catalog->hooks->put_place(place, session->arena, named);
    struct weir_sql_options options = {0};
    for (uint32_t i = 0; i < catalog->options.count; i++) {
        WEIR_SQL_ADD(session->arena, options, catalog->options.items[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        WEIR_SQL_ADD(session->arena, options, option_of(named[i].key, named[i].value));
    }
    return options;
}

bool weir_catalog_def_check_additions(struct weir_sql_session *session, const struct weir_sql_catalog *catalog,
                                      struct weir_sql_options options)
{
    const struct weir_sql_option *connector = weir_table_edit_option(options, "connector");
    if (connector != NULL && !catalog->is_hosted) {
        weir_sql_problem(session->problems, connector->key.pos,
                         "the tables of the catalog `%s` have the connector \"%s\"; for a table with its own, write CREATE TEMPORARY TABLE",
                         catalog->name, catalog->type);
        return false;
    }
    struct weir_option named[WEIR_CATALOG_PLACE_OPTIONS_MAX];
    uint32_t count = catalog->hooks->put_place((struct weir_catalog_place){"any", "any"}, session->arena, named);
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_sql_option *option = weir_table_edit_option(options, named[i].key);
        if (option != NULL) {
            weir_sql_problem(session->problems, option->key.pos,
                             "option \"%s\" follows from a table's name in the catalog `%s`; leave it out", named[i].key, catalog->name);
            return false;
        }
    }
    return true;
}

/* --- CREATE --- */

static const char *list_types(struct weir_sql_session *session)
{
    const char *types = NULL;
    const struct weir_connector_desc *connector;
    for (uint32_t i = 0; (connector = weir_connector_desc_at(i)) != NULL; i++) {
        if (connector->hooks->catalog != NULL) {
            types = types == NULL ? connector->name : weir_arena_fmt(session->arena, "%s, %s", types, connector->name);
        }
    }
    return types != NULL ? types : "none";
}

static bool read_type(struct weir_sql_session *session, struct weir_sql_catalog *catalog, struct weir_expr_pos pos)
{
    const struct weir_sql_option *type = weir_table_edit_option(catalog->declared, WEIR_OPTION_CATALOG_TYPE);
    if (type == NULL) {
        weir_sql_problem(session->problems, pos, "the catalog `%s` needs the option 'type'; expected one of %s", catalog->name,
                         list_types(session));
        return false;
    }
    catalog->type = type->value.text;
    catalog->hooks = weir_table_hooks_of(catalog->type)->catalog;
    /* A saved or stored definition, which has no place, may precede its JARs. */
    const struct weir_sql_option *asked = weir_table_edit_option(catalog->declared, WEIR_OPTION_HOSTED);
    bool has_jars = type->value.pos.line == 0 || weir_jar_session_list_jars(session)[0] != '\0';
    catalog->is_hosted = catalog->hooks == weir_jar_connector.hooks->catalog ||
                         (asked != NULL ? strcasecmp(asked->value.text, "true") == 0 : catalog->hooks == NULL && has_jars);
    catalog->hooks = catalog->is_hosted ? weir_jar_connector.hooks->catalog : catalog->hooks;
    if (catalog->hooks == NULL) {
        weir_sql_problem(session->problems, type->value.pos,
                         "catalogs of the type \"%s\" are not supported; expected one of %s, or ADD JAR with its factory. To keep tables "
                         "beyond a session, USE CATALOG " WEIR_STORED_CATALOG,
                         catalog->type, list_types(session));
        return false;
    }
    const struct weir_sql_option *database = weir_table_edit_option(catalog->declared, WEIR_OPTION_DEFAULT_DATABASE);
    catalog->default_database = database != NULL ? database->value.text : catalog->hooks->default_database;
    if (catalog->default_database == NULL || catalog->default_database[0] == '\0' || strlen(catalog->default_database) > WEIR_NAME_MAX) {
        weir_sql_problem(session->problems, pos, "the catalog `%s` needs a database's name as '" WEIR_OPTION_DEFAULT_DATABASE "'",
                         catalog->name);
        return false;
    }
    return true;
}

/* The key that the catalog's tables have for one of its options; NULL if they do not get it. */
static const char *table_key(struct weir_arena *arena, const struct weir_sql_catalog *catalog, const char *key)
{
    if (catalog->is_hosted) {
        return strcmp(key, WEIR_OPTION_HOSTED) != 0 ? weir_arena_fmt(arena, WEIR_JAR_OPTION_CATALOG ".%s", key) : NULL;
    }
    if (strcmp(key, WEIR_OPTION_CATALOG_TYPE) == 0 || strcmp(key, WEIR_OPTION_DEFAULT_DATABASE) == 0) {
        return NULL;
    }
    return catalog->hooks->catalog_key != NULL && strcmp(key, catalog->hooks->catalog_key) == 0 ? catalog->hooks->table_key : key;
}

/* Checks the options as those of the default database, and keeps them without their passwords and places in the text. */
static bool read_options(struct weir_sql_session *session, struct weir_sql_catalog *catalog, struct weir_expr_pos pos)
{
    WEIR_SQL_ADD(session->arena, catalog->options,
                 catalog->is_hosted ? option_of(WEIR_JAR_OPTION_CATALOG, catalog->name) : option_of("connector", catalog->type));
    for (uint32_t i = 0; i < catalog->declared.count; i++) {
        struct weir_sql_option option = catalog->declared.items[i];
        option.key.text = table_key(session->arena, catalog, option.key.text);
        if (option.key.text != NULL && weir_table_edit_option(catalog->options, option.key.text) != NULL) {
            weir_sql_problem(session->problems, option.key.pos, "option \"%s\" is given under another name as well; leave one out",
                             option.key.text);
            return false;
        }
        if (option.key.text != NULL) {
            WEIR_SQL_ADD(session->arena, catalog->options, option);
        }
    }
    const char *name_key = catalog->hooks->name_key != NULL ? catalog->hooks->name_key(&catalog->declared) : NULL;
    if (name_key != NULL && weir_table_edit_option(catalog->options, name_key) == NULL) {
        WEIR_SQL_ADD(session->arena, catalog->options, option_of(name_key, catalog->name));
    }
    struct weir_sql_options checked =
        weir_catalog_def_options_at(session, catalog, (struct weir_catalog_place){catalog->default_database, NULL});
    const struct weir_table_spec *spec =
        weir_table_def_connection(&session->context, (struct weir_sql_name){catalog->name, pos}, false, &checked);
    struct weir_error err;
    if (spec == NULL) {
        return false;
    }
    if (catalog->hooks->check != NULL && catalog->hooks->check(spec, &err) != WEIR_OK) {
        weir_sql_problem(session->problems, pos, "catalog `%s`: %s", catalog->name, err.text);
        return false;
    }
    for (uint32_t i = 0; i < catalog->options.count; i++) {
        const char *key = catalog->options.items[i].key.text;
        catalog->options.items[i] = option_of(key, weir_table_edit_option(checked, key)->value.text);
    }
    for (uint32_t i = 0; i < catalog->declared.count; i++) {
        const char *key = table_key(session->arena, catalog, catalog->declared.items[i].key.text);
        if (key != NULL) {
            catalog->declared.items[i].value.text = weir_table_edit_option(checked, key)->value.text;
        }
    }
    return true;
}

static void define(struct weir_sql_session *session, struct weir_sql_catalog *catalog, const struct weir_sql_statement *statement)
{
    struct weir_expr_pos pos = statement->path.pos;
    catalog->comment = statement->table.comment;
    catalog->declared = weir_table_edit_overlay(session->problems, statement->table.options, (struct weir_sql_options){0});
    if (!read_type(session, catalog, pos) || !weir_catalog_def_check_additions(session, catalog, catalog->declared) ||
        !read_options(session, catalog, pos)) {
        catalog->hooks = NULL;
    }
}

static struct weir_sql_catalog *find_exactly(const struct weir_sql_session *session, const char *name, bool is_stored)
{
    for (uint32_t i = 0; i < session->catalogs.count; i++) {
        struct weir_sql_catalog *catalog = session->catalogs.items[i];
        if (catalog->is_stored == is_stored && strcmp(catalog->name, name) == 0) {
            return catalog;
        }
    }
    return NULL;
}

static struct weir_sql_catalog *find_visible(const struct weir_sql_session *session, const char *name)
{
    struct weir_sql_catalog *catalog = find_exactly(session, name, false);
    return catalog != NULL ? catalog : find_exactly(session, name, true);
}

static struct weir_sql_catalog *add(struct weir_sql_session *session, struct weir_sql_catalog draft)
{
    struct weir_sql_catalog *catalog = weir_arena_alloc(session->arena, sizeof(*catalog));
    *catalog = draft;
    WEIR_SQL_ADD(session->arena, session->catalogs, catalog);
    return catalog;
}

static bool check_name(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    if (session->settings.level != 0 && session->settings.level < WEIR_LEVEL_0_8) {
        weir_sql_problem(session->problems, statement->pos,
                         "catalogs can be defined only when all daemons have release %s; upgrade the cluster",
                         weir_level_release(WEIR_LEVEL_0_8));
    } else if (path->database != NULL) {
        weir_sql_problem(session->problems, path->pos,
                         "a catalog's name has one part; to store it, first USE CATALOG " WEIR_STORED_CATALOG);
    } else if (!weir_sql_catalog_is_outside(path->name)) {
        weir_sql_problem(session->problems, path->pos, "the catalog `%s` is built in", path->name);
    } else if (statement->replace) {
        weir_sql_problem(session->problems, statement->pos, "CREATE OR REPLACE CATALOG is not supported; DROP CATALOG first");
    } else {
        return true;
    }
    return false;
}

static void note_stored(struct weir_sql_session *session, const struct weir_sql_catalog *catalog, enum weir_stored_kind kind)
{
    struct weir_buf text = {0};
    if (kind != WEIR_STORED_DROP) {
        weir_catalog_def_print(catalog, false, &text);
    }
    weir__session_note_change(
        session, (struct weir_stored_entry){.kind = kind,
                                            .database = WEIR_DEFAULT_DATABASE,
                                            .name = weir_arena_fmt(session->arena, "%s" WEIR_STORED_OUTSIDE_MARK, catalog->name),
                                            .text = weir_arena_strndup(session->arena, weir_buf_slice(&text).data, text.len)});
    weir_buf_fini(&text);
}

static void remove_tables_of(const char *catalog, struct weir_sql_objects *tables)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < tables->count; i++) {
        if (strcmp(tables->items[i]->database.outside, catalog) != 0) {
            tables->items[kept++] = tables->items[i];
        }
    }
    tables->count = kept;
}

/* The script may go on with another catalog of that name. */
static void forget_tables(struct weir_sql_session *session, const char *name)
{
    remove_tables_of(name, &session->outside_tables);
    remove_tables_of(name, &session->dropped_tables);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->outside_databases.count; i++) {
        if (strcmp(session->outside_databases.items[i].outside, name) != 0) {
            session->outside_databases.items[kept++] = session->outside_databases.items[i];
        }
    }
    session->outside_databases.count = kept;
    session->redefined = true;
}

void weir_catalog_def_create(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    if (!check_name(session, statement)) {
        return;
    }
    if ((statement->temporary ? find_exactly(session, path->name, false) : find_visible(session, path->name)) != NULL) {
        if (!statement->conditional) {
            weir_sql_problem(session->problems, path->pos, "the catalog `%s` exists already; drop it first, or write IF NOT EXISTS",
                             path->name);
        }
        return;
    }
    if (weir_catalog_def_exists(session, path->name)) {
        forget_tables(session, path->name);
    }
    struct weir_sql_catalog *catalog =
        add(session, (struct weir_sql_catalog){.name = path->name, .is_stored = session->database.stored && !statement->temporary});
    weir__session_check_room(session, path->pos);
    define(session, catalog, statement);
    if (catalog->is_stored && catalog->hooks != NULL) {
        note_stored(session, catalog, WEIR_STORED_OUTSIDE);
    }
}

/* --- DROP --- */

void weir_catalog_def_drop(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const struct weir_sql_path *path = &statement->path;
    const struct weir_sql_catalog *catalog =
        statement->temporary ? find_exactly(session, path->name, false) : find_visible(session, path->name);
    if (!check_name(session, statement) || (catalog == NULL && statement->conditional)) {
        return;
    }
    if (catalog == NULL) {
        weir_sql_problem(session->problems, path->pos, "there is no %scatalog `%s`; SHOW CATALOGS lists them",
                         statement->temporary ? "temporary " : "", path->name);
        return;
    }
    if (session->database.outside != NULL && strcmp(session->database.outside, path->name) == 0) {
        weir_sql_problem(session->problems, path->pos, "the current catalog cannot be dropped; first USE CATALOG " WEIR_SQL_CATALOG);
        return;
    }
    if (catalog->is_stored) {
        note_stored(session, catalog, WEIR_STORED_DROP);
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->catalogs.count; i++) {
        if (session->catalogs.items[i] != catalog) {
            session->catalogs.items[kept++] = session->catalogs.items[i];
        }
    }
    session->catalogs.count = kept;
    forget_tables(session, path->name);
}

/* --- finding --- */

void weir_catalog_def_add_stored(struct weir_sql_session *session, const struct weir_stored_entry *entry)
{
    const char *name = weir_arena_strndup(session->arena, entry->name, weir_stored_outside_name_bytes(entry));
    (void)add(session, (struct weir_sql_catalog){.name = name, .is_stored = true, .unparsed = entry});
}

bool weir_catalog_def_exists(const struct weir_sql_session *session, const char *name)
{
    return find_visible(session, name) != NULL;
}

const struct weir_sql_catalog *weir_catalog_def_find(struct weir_sql_session *session, const char *name, struct weir_expr_pos pos)
{
    struct weir_sql_catalog *catalog = find_visible(session, name);
    if (catalog == NULL) {
        weir_sql_problem(session->problems, pos, "there is no external catalog `%s`; define it with CREATE CATALOG", name);
        return NULL;
    }
    if (catalog->unparsed != NULL) {
        struct weir_sql_statements statements =
            weir_sql_script_parse_unplaced(weir_slice_str(catalog->unparsed->text), session->arena, session->problems);
        weir__session_note_used(session, *catalog->unparsed);
        catalog->unparsed = NULL;
        if (statements.count == 1 && statements.items[0].kind == WEIR_SQL_CREATE_CATALOG) {
            define(session, catalog, statements.items);
        }
        if (catalog->hooks == NULL) {
            weir_sql_problem(session->problems, pos, "the stored definition of the catalog `%s` is not valid; drop it", name);
        }
    }
    session->problems->reported += catalog->hooks == NULL;
    return catalog->hooks != NULL ? catalog : NULL;
}

void weir_catalog_def_print(const struct weir_sql_catalog *catalog, bool as_temporary, struct weir_buf *out)
{
    weir_sql_print(out, "CREATE %sCATALOG %n", as_temporary ? "TEMPORARY " : "", catalog->name);
    if (catalog->comment != NULL) {
        weir_sql_print(out, " COMMENT %q", catalog->comment);
    }
    weir_sql_print_options(out, catalog->declared);
}
