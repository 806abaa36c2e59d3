/*
 * PostgreSQL's side of the source of changes: the replication slot, and the stream that pgoutput makes
 * of the log. The slot keeps the log from its confirmed position on, which only committed checkpoints move.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_PG_STREAM_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_PG_STREAM_H

#include "taskmanager/connectors/cdc/cdc_database.h"

extern const struct weir_cdc_database weir__cdc_postgres;

#endif
