/* Measures the scalar columns of the rows that go into one file, for its entry in a manifest. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BOUNDS_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BOUNDS_H

#include "taskmanager/connectors/iceberg/ice_manifest.h"

struct ice_bounds;

/* It borrows the binding. The properties write.metadata.metrics.* say what is told of each column. */
struct ice_bounds *weir__ice_bounds_create(const struct ice_binding *binding, struct ice_pairs properties);
void weir__ice_bounds_destroy(struct ice_bounds *bounds); /* accepts NULL */

/* The batch has no selection, and has passed the binding's check. */
void weir__ice_bounds_add(struct ice_bounds *bounds, const struct weir_batch *batch);

/* Sets the file's statistics, in the arena. */
void weir__ice_bounds_finish(const struct ice_bounds *bounds, struct weir_arena *arena, struct ice_file *file);

#endif
