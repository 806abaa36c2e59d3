/* The rules for a table of the connector "iceberg" that is written. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_SINK_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_SINK_TABLE_H

#include "common/plan/table_spec.h"

/* Iceberg's name for upserts. Weir needs no such property: a PRIMARY KEY asks for them. */
#define WEIR_ICEBERG_UPSERTS "write.upsert.enabled"

/* INVALID. */
enum weir_rc weir_iceberg_sink_check(const struct weir_table_spec *table, struct weir_error *err) WEIR_CHECKED;

/* True for an option that becomes a property of a new table. */
bool weir_iceberg_is_property(const char *key);

#endif
