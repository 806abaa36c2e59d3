/*
 * One version of an Iceberg table's metadata, of format 1, 2 or 3. It never changes: a commit makes
 * a new version, which has to be loaded. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_METADATA_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_METADATA_H

#include "taskmanager/connectors/iceberg/ice_partition.h"

#define ICE_MAIN_BRANCH "main"

enum { ICE_NO_SNAPSHOT = -1, ICE_METADATA_BYTES_MAX = 64 << 20 };

struct ice_pair {
    const char *key, *value;
};

struct ice_pairs {
    const struct ice_pair *items;
    uint32_t count;
};

struct ice_snapshot {
    int64_t id, parent_id; /* the parent may be ICE_NO_SNAPSHOT, or may have expired */
    int64_t sequence;      /* 0 in format 1 */
    int64_t timestamp_ms;
    int32_t schema_id;         /* -1: not known */
    const char *manifest_list; /* NULL in some very old tables */
    struct ice_pairs summary;  /* with "operation" */
};

/* A branch or a tag. A limit of 0 is not set. */
struct ice_ref {
    const char *name;
    int64_t snapshot_id;
    bool is_tag;
    int64_t snapshots_min, snapshot_age_ms_max, age_ms_max;
};

/* From this moment on the main branch stood at that snapshot. */
struct ice_moment {
    int64_t timestamp_ms, snapshot_id;
};

struct ice_table {
    struct weir_arena *arena; /* holds the table; its owner may add what lives as long, such as a binding */
    int32_t format;
    const char *uuid;          /* "" in some tables of format 1 */
    const char *location;      /* a URL or a path, without a slash at its end */
    const char *metadata_path; /* of this version's file; may be "" */
    int64_t last_sequence, updated_ms;
    int32_t last_column_id;
    const struct ice_schema *schema, *schemas; /* the current one, and all */
    const struct ice_spec *spec, *specs;       /* the one for new files, and all */
    const struct ice_snapshot *snapshots;      /* in the order of their ids */
    const struct ice_ref *refs;                /* with the main branch, if that has a snapshot */
    const struct ice_moment *history;
    const char *const *older_paths; /* of the files of earlier versions, oldest first; some may be gone */
    uint32_t nschemas, nspecs, nsnapshots, nrefs, nhistory, nolder;
    const int32_t *sorted_ids; /* the fields that any of its sort orders has */
    uint32_t nsorted;
    struct ice_pairs properties;
    bool is_encrypted;
    bool is_copy; /* its catalog has found it in another directory than `location` */
};

/* The caller destroys the table. CORRUPT, UNSUPPORTED. */
enum weir_rc weir__ice_table_parse(const struct json_t *metadata, const char *metadata_path, struct ice_table **out_table,
                                   struct weir_error *err) WEIR_CHECKED;
void weir__ice_table_destroy(struct ice_table *table); /* accepts NULL */

/* True if a partition spec or a sort order has the field, so that no schema may drop it. */
bool weir__ice_table_needs_field(const struct ice_table *table, int32_t id);

/* UNSUPPORTED: the table's format, its spec or a property asks for what Weir cannot write. */
enum weir_rc weir__ice_table_check_writable(const struct ice_table *table, struct weir_error *err) WEIR_CHECKED;

/* The members of an object that are texts, in the arena. Accepts NULL. */
struct ice_pairs weir__ice_pairs_parse(struct json_t *object, struct weir_arena *arena);

/* Each of these returns NULL if there is none. */
const char *weir__ice_pairs_get(struct ice_pairs pairs, const char *key);
const struct ice_schema *weir__ice_table_schema(const struct ice_table *table, int32_t id);
const struct ice_spec *weir__ice_table_spec(const struct ice_table *table, int32_t id);
const struct ice_snapshot *weir__ice_table_snapshot(const struct ice_table *table, int64_t id);
const struct ice_ref *weir__ice_table_ref(const struct ice_table *table, const char *name);
const struct ice_snapshot *weir__ice_table_head(const struct ice_table *table, const char *ref_name);

/* The field with that id in the current schema, or else in the newest one that has it. */
const struct ice_field *weir__ice_table_field(const struct ice_table *table, int32_t id);

/* A property that is a whole number, or `otherwise`. */
int64_t weir__ice_table_number(const struct ice_table *table, const char *key, int64_t otherwise);

/* The folders for new files, without a slash at their end, in the arena. They follow the properties
 * write.data.path and write.metadata.path. */
const char *weir__ice_table_data_folder(const struct ice_table *table, struct weir_arena *arena);
const char *weir__ice_table_metadata_folder(const struct ice_table *table, struct weir_arena *arena);

#endif
