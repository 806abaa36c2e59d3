/* What CREATE CATALOG needs of the readers of a database's changes (common/catalog/catalog_hooks.h). Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_CDC_CATALOG_HOOKS_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_CDC_CATALOG_HOOKS_H

#include "common/catalog/catalog_hooks.h"

extern const struct weir_catalog_hooks weir_cdc_postgres_catalog, weir_cdc_mysql_catalog;

#endif
