/* Where a table of the connector "clickhouse" lies. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_TABLE_CLICKHOUSE_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_TABLE_CLICKHOUSE_TABLE_H

#include "common/catalog/groups/server_url.h"
#include "common/plan/table_spec.h"

/* Reads the option `url`. Its path becomes the table's database, which is never empty. INVALID. */
enum weir_rc weir_clickhouse_url(const struct weir_table_spec *table, struct weir_server_url *out_url, struct weir_error *err) WEIR_CHECKED;

#endif
