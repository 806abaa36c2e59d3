#include "taskmanager/connectors/cdc/cdc_catalog.h"
#include "taskmanager/connectors/cdc/cdc_source.h"
#include "taskmanager/connectors/cdc/pg_stream.h"

static const struct weir_cdc_connector postgres = WEIR_CDC_CONNECTOR(&weir__cdc_postgres);

WEIR_CONNECTOR(POSTGRES_CDC) = {
    .source = &weir__cdc_postgres_source, .client = &postgres.look, .makes_clients = true, .catalog = &weir__cdc_catalog};
