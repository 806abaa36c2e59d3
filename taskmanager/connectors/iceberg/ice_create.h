/* Makes the Iceberg table that a declaration describes. Blocks, as ice_catalog.h says. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CREATE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CREATE_H

#include "taskmanager/connectors/iceberg/ice_catalog.h"

/* It gets the columns, the key, the partitions of PARTITIONED BY and of the option `partitioning`, and
 * the options that are properties. A table that exists stays as it is. */
enum weir_rc weir__ice_create_for(struct ice_link *link, struct ice_name name, const struct weir_table_spec *spec, struct weir_error *err)
    WEIR_CHECKED;

/* Warns if the table lacks a partition or a property that the declaration would have given a new one. */
void weir__ice_warn_of_differences(struct ice_link *link, const struct ice_table *table, const struct weir_table_spec *spec);

#endif
