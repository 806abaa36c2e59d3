/*
 * Reads a database's catalog for SQL's outside catalogs (taskmanager/io/outside_catalog.h). The connector
 * "jdbc" and the readers of a database's changes share these functions. They block on the session.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_CATALOG_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_CATALOG_H

#include "taskmanager/connectors/jdbc/jdbc_mapping.h"
#include "taskmanager/io/outside_catalog.h"

/* The query for the databases of MySQL that are not its own. */
#define WEIR_JDBC_MYSQL_DATABASES \
    "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')"

/* Conditions on pg_namespace, and on a table's name, that leave out what belongs to PostgreSQL or to Weir (jdbc_cursor.h). */
#define WEIR_JDBC_PG_USERS_SCHEMA "nspname !~ '^pg_' AND nspname <> 'information_schema'"
#define WEIR_JDBC_NOT_CURSORS " <> 'weir_commits'"

/* Lists the relations of all schemas, as weir_jdbc_name_in_catalog reads their names. Further conditions may follow. */
#define WEIR_JDBC_PG_ALL_TABLES \
    "SELECT CASE WHEN nspname = 'public' AND relname !~ '[.]' THEN relname::text ELSE nspname || '.' || relname END " \
    "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE NOT relispartition AND " WEIR_JDBC_PG_USERS_SCHEMA \
    " AND relname" WEIR_JDBC_NOT_CURSORS

/* Sends the session's statement, and adds the first cell of each row to the call's names. */
enum weir_rc weir__jdbc_catalog_list(struct weir_jdbc_session *session, struct weir_catalog_call *call, struct weir_error *err)
    WEIR_CHECKED;

/* Describes the table of exactly this name. Its key is the primary one, or else the first unique index without NULLs. */
enum weir_rc weir__jdbc_catalog_describe(struct weir_jdbc_session *session, const char *schema, const char *name,
                                         struct weir_catalog_call *call, struct weir_error *err) WEIR_CHECKED;

#endif
