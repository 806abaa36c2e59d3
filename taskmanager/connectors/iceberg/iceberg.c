#include "taskmanager/connectors/iceberg/iceberg.h"

#include "taskmanager/io/conn_registry.h"

WEIR_CONNECTOR(ICEBERG) = {
    .fetcher = &weir__ice_fetcher,
    .describe = weir__ice_describe,
    .catalog = &weir__ice_outside_catalog,
};
