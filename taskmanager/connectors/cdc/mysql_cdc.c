#include "taskmanager/connectors/cdc/cdc_catalog.h"
#include "taskmanager/connectors/cdc/cdc_source.h"
#include "taskmanager/connectors/cdc/my_stream.h"

static const struct weir_cdc_connector mysql = WEIR_CDC_CONNECTOR(&weir__cdc_mysql);

WEIR_CONNECTOR(MYSQL_CDC) = {
    .source = &weir__cdc_mysql_source, .client = &mysql.look, .makes_clients = true, .catalog = &weir__cdc_catalog};
