/* What the options of a table of the connector "iceberg" say. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_TABLE_H

#include "taskmanager/connectors/iceberg/table/iceberg_catalog_type.h"

/* A table in its catalog. Dots part the levels of a namespace. */
struct ice_name {
    const char *database, *table;
};

/* Where a stream begins, in the order of the values of the option starting-strategy. */
enum ice_start {
    ICE_START_WITH_ALL_ROWS,
    ICE_START_WITH_LATEST,
    ICE_START_BEHIND_LATEST,
    ICE_START_WITH_EARLIEST,
    ICE_START_WITH_ID,
    ICE_START_AT_TIME,
    ICE_START_BEHIND_ID,
};

/* Borrows from the table. */
struct ice_name weir_iceberg_table_name(const struct weir_table_spec *table);

bool weir_iceberg_signs_catalog_requests(const struct weir_table_spec *table);

/* True for a stream that gives deletes too. */
bool weir_iceberg_gives_changes(const struct weir_table_spec *table);

enum ice_start weir_iceberg_start(const struct weir_table_spec *table);

#endif
