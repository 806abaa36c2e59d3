/*
 * Finds the manifests and files that have no row within the ranges that a job needs
 * (common/plan/column_ranges.h), by their partitions and by the bounds of their columns. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PRUNE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PRUNE_H

#include "common/plan/column_ranges.h"
#include "taskmanager/connectors/iceberg/ice_manifest.h"

struct ice_pruner {
    const struct ice_table *table;
    struct ice_wanted {
        const struct ice_bound *bound;
        struct weir_column_range range;
    } wanted[WEIR_COLUMN_RANGES_MAX];
    uint32_t count;
};

/* Takes the ranges from the mark of `options`. It borrows the table and the binding. */
void weir__ice_pruner_init(struct ice_pruner *pruner, const struct weir_table_spec *options, const struct ice_table *table,
                           const struct ice_binding *binding);

/* Both are false only if no row in it can be needed. A manifest of deletes is judged by its partitions too. */
bool weir__ice_may_need_manifest(const struct ice_pruner *pruner, const struct ice_manifest *manifest);
bool weir__ice_may_need_file(const struct ice_pruner *pruner, const struct ice_file *data);

#endif
