/* The parts of the connector "clickhouse". */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CLICKHOUSE_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CLICKHOUSE_H

#include "taskmanager/io/conn_registry.h"

extern const struct weir_writer_vtable weir__clickhouse_writer;
extern const struct weir_fetcher_vtable weir__clickhouse_read_back;
extern const struct weir_catalog_vtable weir__clickhouse_catalog;

#endif
