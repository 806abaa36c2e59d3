/*
 * A listing holds the files of a snapshot in memory, with the deletes that apply to each data file.
 * It is charged to the job. Creating one blocks, as the calls of ice_files.h do.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_LISTING_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_LISTING_H

#include "taskmanager/connectors/iceberg/ice_files.h"

/* A file without its statistics. That of position deletes for one data file has its referenced_path. */
struct ice_listed {
    struct ice_file file;
    int64_t sequence;
    uint32_t entry; /* its number in its manifest */
    bool is_global; /* equality deletes for all partitions */
};

struct ice_data_file {
    const struct ice_listed *listed;
    uint32_t manifest; /* that one's number in the snapshot's list */
};

struct ice_deletes {
    const struct ice_listed **items;
    size_t count, cap;
};

/* Chooses what a listing has. */
struct ice_filter {
    bool (*takes_manifest)(void *ctx, const struct ice_manifest *manifest);
    bool (*takes_entry)(void *ctx, uint32_t manifest, uint32_t number, const struct ice_entry *entry);
    void *ctx;
};

struct ice_listing;

/* The listing borrows nothing. Without a filter it shares the manifests of `earlier`, which may be NULL
 * and was made without one too. LIMIT: the job has no memory for it. */
enum weir_rc weir__ice_listing_create(struct ice_files *files, const struct ice_table *table, const struct ice_snapshot *snapshot,
                                      const struct ice_filter *filter, const struct ice_listing *earlier, struct ice_listing **out_listing,
                                      struct weir_error *err) WEIR_CHECKED;
void weir__ice_listing_destroy(struct ice_listing *listing); /* accepts NULL */

/* The data files, in the order of their manifests and entries. */
const struct ice_data_file *weir__ice_listing_data(const struct ice_listing *listing, size_t *out_count);

bool weir__ice_listing_has_deletes(const struct ice_listing *listing);

/* Replaces the list by the deletes that apply to a data file. The caller frees its items. */
void weir__ice_listing_deletes(const struct ice_listing *listing, const struct ice_listed *data, struct ice_deletes *deletes);

#endif
