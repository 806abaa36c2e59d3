/*
 * The statements that change a session's databases, tables and views. Each reports its problems to
 * the session. A table or view that could not be made is remembered, so that its uses are not
 * reported as well.
 */
#ifndef WEIR_JOBMANAGER_SQL_DDL_H
#define WEIR_JOBMANAGER_SQL_DDL_H

#include "jobmanager/sql/session.h"
#include "jobmanager/sql/sql_result.h"

/* Tables and views. CREATE TABLE AS makes only the table here, and returns the columns that its
 * query fills. */
struct weir_sql_names weir_ddl_create(struct weir_sql_session *session, const struct weir_sql_statement *statement);
void weir_ddl_alter(struct weir_sql_session *session, const struct weir_sql_statement *statement);
void weir_ddl_drop(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* What CREATE TABLE declares, with the columns of its LIKE or of its query. False after a problem. */
bool weir_ddl_declare(struct weir_sql_session *session, const struct weir_sql_statement *statement, struct weir_sql_table *out_table,
                      struct weir_sql_names *out_query_columns);

/* Remembers what a statement with a syntax error was to create. */
void weir_ddl_note_broken(struct weir_sql_session *session, const struct weir_sql_statement *statement);

struct weir_sql_result weir_ddl_create_database(struct weir_sql_session *session, const struct weir_sql_statement *statement);
void weir_ddl_drop_database(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* USE and USE CATALOG */
void weir_ddl_use(struct weir_sql_session *session, const struct weir_sql_statement *statement);

#endif
