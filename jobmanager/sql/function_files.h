/*
 * The files that a session adds for all its functions of one language: jars by ADD JAR or the
 * setting `pipeline.jars`, and Python's files by `python.files`. Pure; one thread.
 *
 * Hosted tables use these jars too (jar_session.h). But Flink's scripts also add the jars of connectors
 * that Weir has built in, so a file that the client has not uploaded gives only a notice, and is not added.
 */
#ifndef WEIR_JOBMANAGER_SQL_FUNCTION_FILES_H
#define WEIR_JOBMANAGER_SQL_FUNCTION_FILES_H

#include "common/expr/spec_function.h"
#include "jobmanager/sql/session.h"

/* ADD JAR and REMOVE JAR. */
void weir_function_files_change(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* Carries out a SET of one of the two settings. False if the option is another one. */
bool weir_function_files_set(struct weir_sql_session *session, struct weir_sql_option option);

/* The URIs of the added files, in their order. */
struct weir_sql_texts weir_function_files_added(struct weir_sql_session *session, enum weir_language language);

#endif
