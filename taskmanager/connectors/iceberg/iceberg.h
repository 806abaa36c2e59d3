/* The parts of the connector "iceberg" that its row in the registry names. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICEBERG_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICEBERG_H

#include "taskmanager/io/client/fetcher.h"
#include "taskmanager/io/outside_catalog.h"

extern const struct weir_fetcher_vtable weir__ice_fetcher;
extern const struct weir_catalog_vtable weir__ice_outside_catalog;

weir_describe_fn weir__ice_describe;

#endif
