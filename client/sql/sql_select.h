/*
 * Fetches the rows of a SELECT and prints them as they come.
 */
#ifndef WEIR_CLIENT_SQL_SQL_SELECT_H
#define WEIR_CLIENT_SQL_SQL_SELECT_H

#include "client/command.h"

/* result: the SELECT's, from POST /sql. Returns when the query has ended. It is cancelled after an
 * error, which is printed here, after a deferred Ctrl-C (interrupt.h), and if the output is closed. */
enum weir_exit weir_sql_select_show(struct weir_gateway *gateway, const struct json_t *result, bool as_json);

/* Prints the warnings of a SELECT that has ended, such as a count of late rows. */
void weir_sql_select_warn_of_losses(struct weir_gateway *gateway, const char *job_id);

#endif
