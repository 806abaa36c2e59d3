/*
 * The keys that the equality deletes of one listing remove. They are read when a data file needs them, and
 * kept in memory for further files, charged to the job.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EQUALITY_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EQUALITY_H

#include "common/base/hmap.h"
#include "taskmanager/connectors/iceberg/ice_listing.h"

/* The deletes of one partition, or of all, by one list of columns. */
struct ice_key_set {
    const int64_t *ids;
    uint32_t nids;
    struct weir_hmap *newest; /* for each key (rowkey.h), the struct ice_listed with the greatest sequence */
};

/* {0} has none. It must not outlive its listing. */
struct ice_equalities {
    struct weir_hmap *sets, *by_path;
    struct weir_mem *mem;
    uint64_t charged_bytes;
};

void weir__ice_equalities_fini(struct ice_equalities *all); /* leaves {0} */

/* Reads a file of deletes unless that was done, and gives the set that has its keys. It blocks.
 * LIMIT: the job has no memory for them. UNSUPPORTED. */
enum weir_rc weir__ice_equalities_load(struct ice_equalities *all, struct ice_files *files, const struct ice_table *table,
                                       const struct ice_listed *deletes, const struct ice_key_set **out_set, struct weir_error *err)
    WEIR_CHECKED;

/* Binds the columns of `front`, which may be NULL, and behind them those with these ids, in their own
 * types. The caller unrefs the new binding's columns; the rest lies in the arena. UNSUPPORTED. */
enum weir_rc weir__ice_bind_keys(const struct ice_table *table, const struct ice_binding *front, const int64_t *ids, uint32_t nids,
                                 struct weir_arena *arena, struct ice_binding *out_binding, struct weir_error *err) WEIR_CHECKED;

#endif
