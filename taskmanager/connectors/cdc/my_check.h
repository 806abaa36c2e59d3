/*
 * Finds out whether MySQL or MariaDB logs all that a reader of its changes needs. These are the hooks
 * check_server and check_table of cdc_database.h.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHECK_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHECK_H

#include "taskmanager/connectors/cdc/cdc_database.h"

enum weir_rc weir__my_check_server(struct weir_cdc_link *link, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__my_check_table(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err) WEIR_CHECKED;

/* Finds out whether the user may read all columns of a table. *out_may_read is true if the table is missing. */
enum weir_rc weir__my_check_access(struct weir_jdbc_session *session, const char *quoted, bool *out_may_read, struct weir_error *err)
    WEIR_CHECKED;

#endif
