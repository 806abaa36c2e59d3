/*
 * The metadata tables t$snapshots and t$history, with the columns that Iceberg gives them. Pure.
 *
 * Their rows are ordered by time and snapshot, and a position is the last such pair that was read. So
 * a read that continues in a newer version of the table neither repeats nor skips a row.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_INSPECT_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_INSPECT_H

#include "taskmanager/connectors/iceberg/ice_metadata.h"
#include "taskmanager/io/inference.h"

/* The metadata table that a name such as t$snapshots asks for, as the end of that name; or NULL. */
const char *weir__ice_inspect_kind(const char *name);

/* The name of the table that the metadata table `kind` describes. `name` need not end with the kind. */
const char *weir__ice_inspect_subject(const char *name, const char *kind, struct weir_arena *arena);

/* Adds the columns, and the option that makes the source read them. */
enum weir_rc weir__ice_inspect_describe(const char *kind, struct weir_inference *inference, struct weir_error *err) WEIR_CHECKED;

/* INVALID: the metadata table lacks one of the columns, or has another type for it. */
enum weir_rc weir__ice_inspect_check(const char *kind, const struct weir_schema *columns, struct weir_error *err) WEIR_CHECKED;

/* Fills the builder with the rows behind the position, which is empty at first, and moves that. END: these were the last. */
enum weir_rc weir__ice_inspect_read(const char *kind, const struct ice_table *table, struct weir_buf *position,
                                    struct weir_batch_builder *builder, struct weir_error *err) WEIR_CHECKED;

#endif
