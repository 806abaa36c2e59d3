/*
 * Tables whose columns come from their data: a CREATE TABLE without columns, and a file that a
 * string names, as in FROM 'orders.csv'. The planner asks for the columns (sql_questions.h), and
 * from then on the table is like one that declares them.
 */
#ifndef WEIR_JOBMANAGER_SQL_INFERRED_TABLE_H
#define WEIR_JOBMANAGER_SQL_INFERRED_TABLE_H

#include "jobmanager/sql/session.h"

/* Makes a table's definition, after it has added the columns that the declaration leaves to be
 * found. Returns NULL after a problem, or if the answer is still missing. */
const struct weir_table_def *weir_inferred_table_define(struct weir_sql_session *session, struct weir_sql_name name,
                                                        struct weir_sql_table declared);

/* Reads the answer to WEIR_QUESTION_COLUMNS, and reports its notices. False after a problem. */
bool weir_inferred_table_read(struct weir_sql_session *session, struct weir_sql_name name, const char *answer,
                              struct weir_sql_table *out_table);

/* The table of path->file, with the options of the hint OPTIONS. Returns NULL likewise. */
const struct weir_sql_object *weir_inferred_table_of_file(struct weir_sql_session *session, const struct weir_sql_path *path,
                                                          struct weir_sql_hints hints);

#endif
