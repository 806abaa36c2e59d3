/* The catalog of the connector "jdbc". As in Flink, its databases are the server's, and PostgreSQL's schemas are part of a table's name. */
#include "taskmanager/connectors/jdbc/jdbc_catalog.h"

#include "taskmanager/connectors/jdbc/jdbc.h"
#include "taskmanager/connectors/jdbc/jdbc_make.h"
#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"
#include "taskmanager/connectors/jdbc/jdbc_types.h"
#include "taskmanager/io/catalog_findings.h"

enum { NAMES_MAX = 100000 };

enum weir_rc weir__jdbc_catalog_list(struct weir_jdbc_session *session, struct weir_catalog_call *call, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice name = session->link->cells[0];
        if (call->names.count == NAMES_MAX || name.data == NULL || name.len > WEIR_NAME_MAX) {
            return weir_error_set(err, WEIR_INVALID, "the server lists more than %d names, or one of more than %d bytes", NAMES_MAX,
                                  WEIR_NAME_MAX);
        }
        WEIR_SQL_ADD(call->inference.arena, call->names, weir_arena_strndup(call->inference.arena, name.data, name.len));
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static bool identifies_rows(const struct weir_jdbc_key *key)
{
    bool identifies = !key->is_odd && key->count > 0;
    for (uint32_t i = 0; i < key->count; i++) {
        identifies &= !key->columns[i]->is_nullable;
    }
    return identifies;
}

static enum weir_rc find_generated(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_catalog_call *call,
                                   struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send_for_generated(session, table, false, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice name = session->link->cells[0];
        weir_catalog_add_finding(call, WEIR_FINDING_GENERATED, weir_arena_fmt(call->inference.arena, "%.*s", WEIR_SLICE_ARG(name)));
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__jdbc_catalog_describe(struct weir_jdbc_session *session, const char *schema, const char *name,
                                         struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_jdbc_mapping mapping;
    if (weir__jdbc_map_table(session, schema, name, &mapping, err) != WEIR_OK) {
        return err->rc;
    }
    call->is_absent = mapping.table.name == NULL;
    const char *texts = ""; /* the names of the decimals that become text */
    uint32_t ntexts = 0;
    for (uint32_t i = 0; i < mapping.table.ncolumns; i++) {
        const struct weir_jdbc_column *column = &mapping.table.columns[i];
        struct weir_field field = {.name = column->name};
        if (weir__jdbc_type_of_column(column, weir__jdbc_is_mysql(session), &field.type, err) != WEIR_OK) {
            return err->rc;
        }
        weir_inference_add_column(&call->inference, field);
        if (column->kind == WEIR_JDBC_DECIMAL && field.type.id == WEIR_TYPE_VARCHAR) {
            texts = weir_arena_fmt(session->arena, "%s%s`%s`", texts, ntexts++ > 0 ? ", " : "", column->name);
        }
    }
    /* A copy reads only a table's own rows, among which the key is unique. */
    bool is_copied = weir_catalog_has_role(call, WEIR_COPY_SOURCE) || weir_catalog_has_role(call, WEIR_COPY_NEW_SOURCE);
    if (ntexts > 0) {
        weir_inference_add_notice(
            &call->inference, weir_arena_fmt(session->arena, "no DECIMAL holds all values of %.300s, so %s a STRING%s", texts,
                                             ntexts > 1 ? "each is" : "it is", is_copied ? " in the target" : "; use CAST for arithmetic"));
    }
    const struct weir_jdbc_key *key = mapping.table.has_heirs && !is_copied ? NULL : mapping.keys;
    while (key != NULL && !identifies_rows(key)) {
        key = key->next;
    }
    for (uint32_t i = 0; key != NULL && i < key->count; i++) {
        weir_catalog_add_key(call, key->columns[i]->name);
    }
    return !call->is_absent && weir_catalog_has_role(call, WEIR_COPY_TARGET) ? find_generated(session, &mapping.table, call, err) : WEIR_OK;
}

/* --- the connector's own --- */

struct visitor {
    struct weir_jdbc_session session;
    bool is_elsewhere; /* PostgreSQL lacks the database, so the session is in another one */
};

static enum weir_rc move(struct visitor *visitor, const char *database, struct weir_error *err)
{
    visitor->session.url.database = database;
    return weir__jdbc_open_at(&visitor->session, err);
}

/* MySQL shows and changes every database to a session that is in none. PostgreSQL needs a session in the database. */
static enum weir_rc open_visitor(void *state, struct weir_client *client, struct weir_error *err)
{
    struct visitor *visitor = state;
    enum weir_rc rc = weir__jdbc_open(&visitor->session, client, WEIR_JDBC_READS, err);
    if (rc != WEIR_NOT_FOUND) {
        return rc;
    }
    struct weir_error ignored;
    visitor->is_elsewhere = !weir__jdbc_is_mysql(&visitor->session);
    return move(visitor, visitor->is_elsewhere ? "postgres" : NULL, &ignored) == WEIR_OK ? WEIR_OK : rc;
}

static void close_visitor(void *state)
{
    struct visitor *visitor = state;
    weir__jdbc_close(&visitor->session);
    visitor->is_elsewhere = false;
}

static enum weir_rc list_databases(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    weir__jdbc_put(&visitor->session, weir__jdbc_is_mysql(&visitor->session)
                                          ? WEIR_JDBC_MYSQL_DATABASES
                                          : "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate");
    return weir__jdbc_catalog_list(&visitor->session, call, err);
}

/* A database that exists, but does not let this user in, must not pass for an empty one. */
static enum weir_rc check_elsewhere(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    int64_t count = 0;
    weir__jdbc_put(&visitor->session, "SELECT count(*) FROM pg_database WHERE datname = ?", call->place.database);
    if (weir__jdbc_run(&visitor->session, &count, err) != WEIR_OK) {
        return err->rc;
    }
    call->is_absent = true;
    return count == 0 ? WEIR_OK
                      : weir_error_set(err, WEIR_INVALID, "the user cannot connect to the database \"%s\"" WEIR_JDBC_CHECK_RIGHTS,
                                       call->place.database);
}

static enum weir_rc list_tables(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    struct weir_jdbc_session *session = &visitor->session;
    if (visitor->is_elsewhere) {
        return check_elsewhere(call, err);
    }
    if (weir__jdbc_is_mysql(session)) {
        weir__jdbc_put(session,
                       "SELECT table_name FROM information_schema.tables WHERE table_schema = ? AND table_type <> 'SEQUENCE' "
                       "AND table_name" WEIR_JDBC_NOT_CURSORS,
                       call->place.database);
    } else {
        weir__jdbc_put(session, WEIR_JDBC_PG_ALL_TABLES " AND relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '[.]'");
    }
    return weir__jdbc_catalog_list(session, call, err);
}

static struct weir_jdbc_name name_of(struct weir_catalog_call *call)
{
    struct visitor *visitor = call->state;
    return weir_jdbc_name_in_catalog(visitor->session.url.system, call->place.database, call->place.table, call->inference.arena);
}

static enum weir_rc describe(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    struct weir_jdbc_name name = name_of(call);
    return visitor->is_elsewhere ? check_elsewhere(call, err)
                                 : weir__jdbc_catalog_describe(&visitor->session, name.schema.text, name.table.text, call, err);
}

static enum weir_rc make_database(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    if (weir__jdbc_make_database(&visitor->session, call->place.database, err) != WEIR_OK ||
        (visitor->is_elsewhere && move(visitor, call->place.database, err) != WEIR_OK)) {
        return err->rc;
    }
    visitor->is_elsewhere = false;
    return WEIR_OK;
}

static enum weir_rc make_table(struct weir_catalog_call *call, struct weir_error *err)
{
    struct visitor *visitor = call->state;
    struct weir_jdbc_name name = name_of(call);
    if (call->only_tries) {
        return weir__jdbc_make_try_table(&visitor->session, name.schema.text, name.table.text, call->inference.table,
                                         !visitor->is_elsewhere, err);
    }
    if (make_database(call, err) != WEIR_OK) {
        return err->rc;
    }
    return weir__jdbc_make_table(&visitor->session, name.schema.text, name.table.text, call->inference.table, err);
}

const struct weir_catalog_vtable weir__jdbc_catalog = {
    .client = {.system = "database",
               .state_bytes = sizeof(struct visitor),
               .configure = weir__jdbc_configure,
               .open = open_visitor,
               .close = close_visitor},
    .list_databases = list_databases,
    .list_tables = list_tables,
    .describe = describe,
    .make_database = make_database,
    .make_table = make_table,
};
