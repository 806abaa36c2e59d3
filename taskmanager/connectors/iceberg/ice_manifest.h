/*
 * Manifests and their lists. A snapshot has a *manifest list*, which names its manifests. A
 * *manifest* has an entry for each of some files of one spec, either of data or of deletes. Both
 * are files of Avro. Formats 1 to 3 are read, and format 2 is written. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_MANIFEST_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_MANIFEST_H

#include "common/base/mem.h"
#include "taskmanager/connectors/iceberg/ice_metadata.h"

enum {
    ICE_UNKNOWN = -1,
    ICE_INHERITED = -1,             /* in a new entry: the snapshot id or sequence that the list gives its manifest */
    ICE_PATH_FIELD_ID = 2147483546, /* the columns of a file of position deletes */
    ICE_POSITION_FIELD_ID = 2147483545,
    ICE_MANIFEST_BYTES_MAX = 256 << 20,
};

enum ice_content { ICE_DATA, ICE_POSITION_DELETES, ICE_EQUALITY_DELETES };
enum ice_status { ICE_EXISTING, ICE_ADDED, ICE_DELETED };

/* What is known of a field in a file. A count may be ICE_UNKNOWN, and a bound's data NULL. */
struct ice_statistics {
    int32_t id;
    int64_t bytes, values, nulls, nans;
    struct weir_slice lower, upper;
};

struct ice_file {
    enum ice_content content;
    const char *path;
    const char *format; /* "PARQUET", "PUFFIN", "AVRO" or "ORC", in capitals */
    int32_t spec_id;
    struct weir_slice partition; /* a tuple (ice_partition.h) */
    int64_t rows, bytes;
    const struct ice_statistics *statistics;
    const int64_t *split_offsets, *equality_ids;
    uint32_t nstatistics, nsplit_offsets, nequality_ids;
    bool has_sort_order;
    int32_t sort_order_id;
    struct weir_slice key_metadata;      /* not empty: the file is encrypted */
    const char *referenced_path;         /* the one data file that these deletes are for; may be NULL */
    int64_t vector_offset, vector_bytes; /* of a deletion vector in a PUFFIN file */
};

/* An entry that was read has all three numbers. */
struct ice_entry {
    enum ice_status status;
    int64_t snapshot_id, sequence, file_sequence;
    struct ice_file file;
};

/* The values that one part of the spec has in a manifest. A bound's data may be NULL. */
struct ice_part_summary {
    bool has_null, has_nan, knows_nan;
    struct weir_slice lower, upper;
};

/* A manifest as its list describes it. */
struct ice_manifest {
    const char *path;
    int64_t bytes;
    int32_t spec_id;
    bool has_deletes;
    int64_t snapshot_id, sequence, min_sequence;
    int64_t files[3], rows[3];                /* by enum ice_status; ICE_UNKNOWN in some lists of format 1 */
    const struct ice_part_summary *summaries; /* NULL: not known */
    uint32_t nsummaries;
    struct weir_slice key_metadata;
};

struct ice_manifests {
    struct ice_manifest *items;
    size_t count;
};

struct ice_entries {
    struct ice_entry *items;
    size_t count;
};

/* The results lie in the arena, and borrow nothing. Unpacked blocks are charged to mem meanwhile,
 * which may be NULL. CORRUPT, LIMIT, UNSUPPORTED. */
enum weir_rc weir__ice_list_decode(struct weir_slice bytes, struct weir_mem *mem, struct weir_arena *arena,
                                   struct ice_manifests *out_manifests, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_manifest_decode(struct weir_slice bytes, const struct ice_manifest *manifest, struct weir_mem *mem,
                                       struct weir_arena *arena, struct ice_entries *out_entries, struct weir_error *err) WEIR_CHECKED;

/* The same for one entry after the other, which is borrowed for the call. An error of `each` ends it. */
typedef enum weir_rc ice_entry_fn(void *ctx, const struct ice_entry *entry, struct weir_error *err);
enum weir_rc weir__ice_manifest_walk(struct weir_slice bytes, const struct ice_manifest *manifest, struct weir_mem *mem, ice_entry_fn *each,
                                     void *ctx, struct weir_error *err) WEIR_CHECKED;

/* Writes a manifest into the empty buffer. The caller sets the path, spec_id, has_deletes,
 * snapshot_id and sequence of *manifest, and this fills the rest, in the arena. Only ADDED entries
 * may have ICE_INHERITED. UNSUPPORTED: the types of the spec are not known. CORRUPT: a tuple does not
 * fit it. */
enum weir_rc weir__ice_manifest_encode(const struct ice_table *table, struct ice_entries entries, struct weir_arena *arena,
                                       struct ice_manifest *manifest, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* Writes a snapshot's list into the empty buffer. UNSUPPORTED: a manifest lacks its counts. */
enum weir_rc weir__ice_list_encode(const struct ice_snapshot *snapshot, struct ice_manifests manifests, struct weir_buf *out,
                                   struct weir_error *err) WEIR_CHECKED;

/* A copy that borrows nothing. */
struct ice_file weir__ice_file_copy(const struct ice_file *file, struct weir_arena *arena);

/* NULL if nothing is known of that field. */
const struct ice_statistics *weir__ice_file_statistics(const struct ice_file *file, int32_t id);

/* The one data file that a file of position deletes is for, by its referenced_path or its bounds.
 * It is empty if there may be several; they are then in the same partition. */
struct weir_slice weir__ice_file_target(const struct ice_file *deletes);

#endif
