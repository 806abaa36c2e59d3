/*
 * The statements of materialized views. Such a view is a stored table of the connector `view`, whatever
 * the current catalog is. A new definition of an existing view changes no catalog entry. It travels in
 * its job's graph, and is stored when that job begins to serve (ha/meta_views.h). Pure.
 */
#ifndef WEIR_JOBMANAGER_SQL_MATERIALIZED_H
#define WEIR_JOBMANAGER_SQL_MATERIALIZED_H

#include "jobmanager/sql/session.h"
#include "jobmanager/sql/sql_result.h"

/* True if weir_materialized_plan must plan the statement. */
bool weir_materialized_applies(const struct weir_sql_session *session, const struct weir_sql_statement *statement);
struct weir_sql_result weir_materialized_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement);

#endif
