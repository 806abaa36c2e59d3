#include "taskmanager/connectors/iceberg/iceberg.h"

#include "taskmanager/connectors/iceberg/ice_catalog.h"
#include "taskmanager/connectors/iceberg/ice_sink.h"
#include "taskmanager/io/conn_registry.h"

WEIR_CONNECTOR(ICEBERG) = {
    .fetcher = &weir__ice_fetcher,
    .read_back = &weir__ice_fetcher,
    .sink = &weir__ice_sink,
    .client = &weir__ice_link_client,
    .describe = weir__ice_describe,
    .catalog = &weir__ice_outside_catalog,
};
