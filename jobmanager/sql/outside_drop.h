/*
 * DROP TABLE in an outside catalog. Planning drops nothing: the statement gives an order, which the
 * caller has a TaskManager carry out, and the rest of the script sees the table as absent.
 *
 * Many scripts drop their table before they create and fill it. The text of such a script is planned
 * again for as long as its job lives, and the table then holds that job's rows.
 *
 * [DROP-1] A script whose job may take over state drops nothing, and is planned as if it had no DROP.
 *     This covers releases and starts from a savepoint.
 * [DROP-2] The caller skips the order if an earlier try of the script has submitted the job of any
 *     later statement. This covers repeated requests, and restarts of a local run with --state.
 * [DROP-3] A script must not drop a table that one of its earlier jobs uses, unless it awaits that job.
 */
#ifndef WEIR_JOBMANAGER_SQL_OUTSIDE_DROP_H
#define WEIR_JOBMANAGER_SQL_OUTSIDE_DROP_H

#include "jobmanager/sql/session.h"
#include "jobmanager/sql/sql_result.h"

/* True if the statement drops a table of an outside catalog that allows this. */
bool weir_outside_drop_applies(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* (DROP-3) Takes any statement, and the results of those before it. */
void weir_outside_drop_check_users(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                   const struct weir_sql_result *earlier, uint32_t count);

struct weir_sql_result weir_outside_drop_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* (DROP-1) True if the session or one of the statements sets a savepoint to start from. */
bool weir_outside_drop_finds_savepoint(const struct weir_sql_session *session, struct weir_sql_statements statements);

#endif
