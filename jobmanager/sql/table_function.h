/* Binds a table to the user's function that reads or writes it (the fact `function`). Pure; one thread. */
#ifndef WEIR_JOBMANAGER_SQL_TABLE_FUNCTION_H
#define WEIR_JOBMANAGER_SQL_TABLE_FUNCTION_H

#include "jobmanager/sql/session.h"

/* Sets the table's `call`, if it needs one. The function is looked up in the table's database. Returns false after it
 * has made `reported` of the session's problems grow. */
bool weir_table_function_bind(struct weir_sql_session *session, struct weir_table_spec *table, bool is_sink, struct weir_expr_pos pos);

#endif
