/* What CREATE CATALOG needs of the readers of a database's changes (common/catalog/catalog_hooks.h). Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_CDC_CATALOG_HOOKS_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_TABLE_CDC_CATALOG_HOOKS_H

#include "common/catalog/catalog_hooks.h"

extern const struct weir_catalog_hooks weir_cdc_postgres_catalog, weir_cdc_mysql_catalog;

/* The schema and the name of a table. They differ from the place in the database WEIR_ALL_SCHEMAS. */
struct weir_catalog_place weir_cdc_postgres_place(struct weir_catalog_place place, struct weir_arena *arena);

#endif
