/* Ties a job's columns to the fields of a table's schema, by name. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BINDING_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BINDING_H

#include "common/data/batch.h"
#include "taskmanager/connectors/iceberg/ice_schema.h"

/* A column of the job, or a part of one. */
struct ice_bound {
    const struct ice_field *field;
    struct weir_type type;   /* the job's */
    struct ice_bound *parts; /* one for each part of that type */
};

/* It borrows the columns and the schema's fields, and so must not outlive their table. */
struct ice_binding {
    const struct weir_schema *columns;
    struct ice_bound *bound; /* one for each column */
};

enum ice_use {
    ICE_READING, /* a column may be narrower than its field, and a value that does not fit is a bad row */
    ICE_WRITING, /* a field may be wider than its column, and every required field needs a column */
};

/* The binding lies in the arena. INVALID: it says which column does not fit, and why. */
enum weir_rc weir__ice_bind(const struct ice_schema *schema, const struct weir_schema *columns, enum ice_use use, struct weir_arena *arena,
                            struct ice_binding *out_binding, struct weir_error *err) WEIR_CHECKED;

/* DATA: the table cannot hold one of the logical rows, as with a NULL in a required field. */
enum weir_rc weir__ice_binding_check_rows(const struct ice_binding *binding, const struct weir_batch *batch, struct weir_error *err)
    WEIR_CHECKED;

#endif
