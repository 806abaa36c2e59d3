/*
 * Partitions. A table's *spec* says how a row's partition follows from its columns: each part of
 * the spec applies a transform to one field. Pure.
 *
 * A partition is given as a *tuple*: for each part a u32 and a cell of that length (ice_value.h), or
 * UINT32_MAX for NULL. Two files of one spec are in the same partition exactly if their tuples have
 * the same bytes. A spec without parts has the empty tuple.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PARTITION_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PARTITION_H

#include "taskmanager/connectors/iceberg/ice_binding.h"
#include "taskmanager/connectors/iceberg/ice_value.h"

enum ice_transform {
    ICE_IDENTITY,
    ICE_YEAR,
    ICE_MONTH,
    ICE_DAY,
    ICE_HOUR,
    ICE_VOID,
    ICE_BUCKET,
    ICE_TRUNCATE,
    ICE_UNKNOWN_TRANSFORM, /* such a table can be read, but not written */
};

struct ice_part {
    int32_t id, source_id;
    const char *name;
    enum ice_transform transform;
    int32_t width;                  /* of BUCKET and TRUNCATE */
    const char *transform_name;     /* as "bucket[16]" */
    const struct ice_field *source; /* in the newest schema that has it; NULL: none has */
};

struct ice_spec {
    int32_t id;
    struct ice_part *parts;
    uint32_t count;
};

/* Parses the array of a spec's parts, and leaves their `source` NULL. CORRUPT. */
enum weir_rc weir__ice_spec_parse(const struct json_t *parts, int32_t id, struct weir_arena *arena, struct ice_spec *out_spec,
                                  struct weir_error *err) WEIR_CHECKED;

/* That array. The caller owns it. */
struct json_t *weir__ice_spec_json(const struct ice_spec *spec);

/* The spec of a new table: the identity of each listed column of the schema, and then the parts of
 * a text such as "day(at), bucket(16, id), truncate(4, name), region", which may be NULL. INVALID. */
enum weir_rc weir__ice_spec_make(const struct ice_schema *schema, const uint32_t *columns, uint32_t ncolumns, const char *text,
                                 struct weir_arena *arena, struct ice_spec *out_spec, struct weir_error *err) WEIR_CHECKED;

/* The kind of the part's values. It needs its source. */
enum ice_kind weir__ice_part_kind(const struct ice_part *part);

/* True for the identity of a FIXED. Iceberg's Java library 1.12 puts a length before such a value in a
 * manifest, against Avro's rules, and misreads one that has none. So Weir neither writes nor reads it. */
bool weir__ice_part_is_disputed(const struct ice_part *part);

/* True if the part has a source whose values Weir can transform. */
bool weir__ice_part_is_known(const struct ice_part *part);

/* Transforms a cell of a known part's source. The result lies in the room, or borrows the cell. */
struct weir_slice weir__ice_part_apply(const struct ice_part *part, struct weir_slice cell, struct ice_room *room);

void weir__ice_tuple_put(struct weir_buf *tuple, struct weir_slice cell);
struct weir_slice weir__ice_tuple_next(struct weir_reader *tuple);

/* Gives the tuple of each logical row, in the arena. The binding is for writing, and the rows have
 * passed its check. A source that the job lacks is NULL. UNSUPPORTED: a transform, or a source
 * within a ROW. DATA: a value is too small to be truncated. */
enum weir_rc weir__ice_partitions_of(const struct ice_spec *spec, const struct ice_binding *binding, const struct weir_batch *batch,
                                     struct weir_arena *arena, const struct weir_slice **out_tuples, struct weir_error *err) WEIR_CHECKED;

/* Appends the folders of a partition for people, as "at_day=2026-11-21/id_bucket=3/". Names and
 * values are simplified and shortened, so different partitions may share them. */
void weir__ice_partition_put_folders(const struct ice_spec *spec, struct weir_slice tuple, struct weir_buf *out);

#endif
