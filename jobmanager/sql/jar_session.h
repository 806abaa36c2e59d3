/*
 * Connects hosted tables and catalogs (common/catalog/jar_table.h) with a session's JARs and questions.
 * Pure; one thread.
 */
#ifndef WEIR_JOBMANAGER_SQL_JAR_SESSION_H
#define WEIR_JOBMANAGER_SQL_JAR_SESSION_H

#include "common/catalog/question.h"
#include "jobmanager/sql/session.h"

/* The URIs of the session's JARs in one text, which is empty if there are none. `ctx` is the session. */
const char *weir_jar_session_list_jars(void *ctx);

/* Asks a host, as struct weir_jar_oracle says. `ctx` is the session. */
const char *weir_jar_session_ask(void *ctx, struct weir_slice call, const char *subject, struct weir_expr_pos pos);

/* Gives a hosted table its JARs, and a source its marks. False after `reported` of the problems has grown. */
bool weir_jar_session_bind_table(struct weir_sql_session *session, struct weir_table_spec *table, enum weir_table_role role,
                                 struct weir_expr_pos pos);

/* Turns a question or an order about a JAR's catalog into a request to a host. False after a problem. */
bool weir_jar_session_redirect(struct weir_sql_session *session, struct weir_question *question, struct weir_expr_pos pos);

#endif
