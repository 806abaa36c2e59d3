/*
 * MySQL's catalog hides a table from a user who has no privilege on it, so a database copy is planned
 * without that table. The binlog still has its changes, and the job warns when it reads one. The client's thread.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_HIDDEN_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_HIDDEN_H

#include "taskmanager/connectors/cdc/cdc_database.h"

/* The binlog has named a table that no member reads. It runs SQL on the link only if a copy's patterns choose that table. */
enum weir_rc weir__my_hidden_note(struct weir_cdc_link *link, const char *schema, const char *name, struct weir_error *err) WEIR_CHECKED;

#endif
