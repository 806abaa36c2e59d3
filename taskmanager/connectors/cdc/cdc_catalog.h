/* The outside catalog of the readers of a database's changes. Its databases are PostgreSQL's schemas, or MySQL's databases. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_CATALOG_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_CATALOG_H

#include "taskmanager/io/outside_catalog.h"

extern const struct weir_catalog_vtable weir__cdc_catalog;

#endif
