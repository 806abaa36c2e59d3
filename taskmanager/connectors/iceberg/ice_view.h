/*
 * The files of the snapshot on which a sink builds its next one, each data file with its deletes. A
 * manifest never changes, so a view reads only those that the previous snapshot did not have. It
 * keeps no statistics, and so needs about half a kilobyte for each file.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VIEW_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VIEW_H

#include "common/base/hmap.h"
#include "taskmanager/connectors/iceberg/ice_files.h"

struct ice_entry_list {
    const struct ice_entry *entry;
    const struct ice_entry_list *next;
};

struct ice_live_file {
    const struct ice_entry *entry;
    const struct ice_entry_list *deletes; /* the files of position deletes that are for this file alone */
    int64_t deleted_rows;                 /* their rows, of which some may repeat others */
};

struct ice_totals {
    int64_t files[3], rows[3]; /* by enum ice_content */
    int64_t bytes;
};

/* {0} is empty. The members are valid after an update that succeeded, until the next update. */
struct ice_view {
    const struct ice_table *table;
    const struct ice_snapshot *base; /* NULL: there is none yet */
    struct ice_manifests manifests;
    const struct ice_entries *entries; /* for each manifest, those that are not DELETED */
    struct ice_live_file *files;
    size_t nfiles;
    const struct ice_entry_list *shared_deletes;   /* position deletes that may be for several files */
    const struct ice_entry_list *dangling_deletes; /* those whose one file has left the table */
    bool has_twins;                                /* a data file is listed twice */
    struct ice_totals totals;
    struct {
        struct weir_arena *arena;
        struct weir_hmap *manifests, *files; /* by path */
        struct weir_mem *mem;
        uint64_t charged_bytes;
    } priv;
};

void weir__ice_view_fini(struct ice_view *view);

/* Borrows the table. A branch that does not exist yet begins at the main one. Blocks. */
enum weir_rc weir__ice_view_update(struct ice_view *view, struct ice_files *files, const struct ice_table *table, const char *branch,
                                   struct weir_error *err) WEIR_CHECKED;

/* NULL: the snapshot has no such data file. */
const struct ice_live_file *weir__ice_view_find(const struct ice_view *view, const char *path);

/* Whether one of the shared deletes may be for that data file. */
bool weir__ice_deletes_may_apply(const struct ice_entry *deletes, const struct ice_entry *data);

#endif
