/*
 * The index of a table's keys: for each row of some data files, its key, its file and its position.
 * It lies in local runs (ice_run.h), and takes about a two-hundredth of their size in memory.
 *
 * [ICEINDEX-1] A data file never changes, so an entry is true for ever. The index knows nothing of
 *     snapshots or deletes, and no commit, compaction or rollback can make it wrong.
 * [ICEINDEX-2] The index has all rows of a file or none. Whoever uses it first adds the files that it
 *     lacks, and lets it forget those that have left the table.
 *
 * One thread; errors as of ice_run.h.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_INDEX_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_INDEX_H

#include "taskmanager/connectors/iceberg/ice_run.h"

struct ice_index;

struct ice_index *weir__ice_index_create(const struct ice_scratch *scratch);
void weir__ice_index_destroy(struct ice_index *index); /* accepts NULL */

bool weir__ice_index_has(const struct ice_index *index, const char *path);

/* Forgets the files for which `is_live` says false. */
typedef bool ice_is_live_fn(void *ctx, const char *path);
void weir__ice_index_retain(struct ice_index *index, ice_is_live_fn *is_live, void *ctx);

/* Adding: each file is begun, and followed by its rows, of which it has at most 2^32. Then `keep` makes all these files count, or
 * `abandon` forgets them, which is the only choice after an error. */
void weir__ice_index_begin_file(struct ice_index *index, const char *path);
enum weir_rc weir__ice_index_add(struct ice_index *index, struct weir_slice key, int64_t position, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_index_keep(struct ice_index *index, struct weir_error *err) WEIR_CHECKED;
void weir__ice_index_abandon(struct ice_index *index);

/* A row. The number stands for its file until the index forgets that. */
struct ice_hit {
    uint32_t file;
    int64_t position;
};

typedef enum weir_rc ice_hit_fn(void *ctx, struct ice_hit hit, struct weir_error *err);

/* Calls `each` for the rows of a key. The keys of a search ascend, and `end_search` ends it. */
enum weir_rc weir__ice_index_find(struct ice_index *index, struct weir_slice key, ice_hit_fn *each, void *ctx, struct weir_error *err)
    WEIR_CHECKED;
void weir__ice_index_end_search(struct ice_index *index);

/* Borrowed until the index forgets the file. */
const char *weir__ice_index_path(const struct ice_index *index, uint32_t file);

/* How many entries its runs have, those of forgotten files too. */
uint64_t weir__ice_index_entries(const struct ice_index *index);

#endif
