/* The parts of the connector "jdbc". */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_H

#include "taskmanager/io/conn_registry.h"

extern const struct weir_catalog_vtable weir__jdbc_catalog;
extern const struct weir_fetcher_vtable weir__jdbc_fetcher;
extern const struct weir_lookup_vtable weir__jdbc_lookup;
extern const struct weir_query_vtable weir__jdbc_query;
extern const struct weir_writer_vtable weir__jdbc_writer;

#endif
