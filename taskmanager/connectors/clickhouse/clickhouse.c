#include "taskmanager/connectors/clickhouse/clickhouse.h"

WEIR_CONNECTOR(CLICKHOUSE) = {.writer = &weir__clickhouse_writer, .catalog = &weir__clickhouse_catalog};
