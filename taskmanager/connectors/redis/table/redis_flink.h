/*
 * Translates a table that was written for the community's Flink connector, which has the options
 * host, port, database and command, into Weir's own options. SQL does this before it checks the
 * options, so a plan never has the other names. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_REDIS_TABLE_REDIS_FLINK_H
#define WEIR_TASKMANAGER_CONNECTORS_REDIS_TABLE_REDIS_FLINK_H

#include "common/catalog/table_hooks.h"

/* These are the hooks `keys_by_first_column` and `translate`. */
bool weir__redis_keys_by_first_column(const struct weir_sql_options *given);
void weir__redis_translate(const struct weir_schema *physical, struct weir_sql_options *options, struct weir_sql_problems *problems);

#endif
