#include "taskmanager/connectors/cdc/cdc_catalog.h"

#include "taskmanager/connectors/cdc/cdc_link.h"
#include "taskmanager/connectors/jdbc/jdbc_catalog.h"

static struct weir_jdbc_session *session_of(const struct weir_catalog_call *call)
{
    return &((struct weir_cdc_link *)call->state)->session;
}

static enum weir_rc list_databases(struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_jdbc_session *session = session_of(call);
    weir__jdbc_put(session, weir__jdbc_is_mysql(session) ? WEIR_JDBC_MYSQL_DATABASES
                                                         : "SELECT nspname FROM pg_namespace WHERE " WEIR_JDBC_PG_USERS_SCHEMA);
    return weir__jdbc_catalog_list(session, call, err);
}

/* A view has no changes, and those of a partition are its table's. */
static enum weir_rc list_tables(struct weir_catalog_call *call, struct weir_error *err)
{
    static const char of_mysql[] = "SELECT table_name FROM information_schema.tables WHERE table_schema = ? "
                                   "AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') AND table_name" WEIR_JDBC_NOT_CURSORS;
    static const char of_postgres[] = "SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = ? "
                                      "AND relkind IN ('r', 'p') AND NOT relispartition AND relname" WEIR_JDBC_NOT_CURSORS;
    struct weir_jdbc_session *session = session_of(call);
    weir__jdbc_put(session, weir__jdbc_is_mysql(session) ? of_mysql : of_postgres, call->place.database);
    return weir__jdbc_catalog_list(session, call, err);
}

static enum weir_rc describe(struct weir_catalog_call *call, struct weir_error *err)
{
    return weir__jdbc_catalog_describe(session_of(call), call->place.database, call->place.table, call, err);
}

const struct weir_catalog_vtable weir__cdc_catalog = {
    .client = {.system = "database",
               .state_bytes = sizeof(struct weir_cdc_link),
               .configure = weir__cdc_configure,
               .open = weir__cdc_link_open,
               .close = weir__cdc_link_close},
    .list_databases = list_databases,
    .list_tables = list_tables,
    .describe = describe,
};
