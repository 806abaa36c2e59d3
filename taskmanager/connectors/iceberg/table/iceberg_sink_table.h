/* The rules for a table of the connector "iceberg" that is written. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_SINK_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_SINK_TABLE_H

#include "common/base/arena.h"
#include "common/catalog/connector_desc.h"

/* Iceberg's name for upserts. Weir needs no such property: a PRIMARY KEY asks for them. */
#define WEIR_ICEBERG_UPSERTS "write.upsert.enabled"

/* INVALID. */
enum weir_rc weir_iceberg_sink_check(const struct weir_table_spec *table, struct weir_error *err) WEIR_CHECKED;

/* The property of a new table that an option sets, or NULL. It is the end of `key`. */
const char *weir_iceberg_property_of(const char *key);

/* The value that the options give a property, or NULL. */
const char *weir_iceberg_property_value(const struct weir_table_spec *table, const char *property);

/* The hook `property_key` (catalog_hooks.h). A key that resembles one of the connector's options is
 * no property, so that a misspelled option is still rejected. */
const char *weir_iceberg_property_key(const struct weir_connector_desc *connector, const char *key, struct weir_arena *arena);

#endif
