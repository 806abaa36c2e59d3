/*
 * Creates and widens what a catalog's statements ask for (OUTSIDE-3). Each step is one statement, which
 * follows from the database's catalog as it is at that moment. So a step that fails, because another
 * process has just taken it, does no harm. The functions block on the session.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_MAKE_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_MAKE_H

#include "taskmanager/connectors/jdbc/jdbc_session.h"

/* INVALID: the server refuses. */
enum weir_rc weir__jdbc_make_database(struct weir_jdbc_session *session, const char *database, struct weir_error *err) WEIR_CHECKED;

/* As `make_table` of taskmanager/io/outside_catalog.h, in a database that exists. It also creates PostgreSQL's schema. */
enum weir_rc weir__jdbc_make_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                   const struct weir_table_spec *table, struct weir_error *err) WEIR_CHECKED;

/* Changes nothing. It fails where weir__jdbc_make_table would before its first step, and if jdbc_obstacles.h predicts
 * a failure. Without `has_database`, the session is in another database, whose tables do not count. */
enum weir_rc weir__jdbc_make_try_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                       const struct weir_table_spec *table, bool has_database, struct weir_error *err) WEIR_CHECKED;

#endif
