#include "taskmanager/connectors/clickhouse/clickhouse.h"

WEIR_CONNECTOR(CLICKHOUSE) = {
    .writer = &weir__clickhouse_writer, .read_back = &weir__clickhouse_read_back, .catalog = &weir__clickhouse_catalog};
