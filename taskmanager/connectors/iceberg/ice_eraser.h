/*
 * Deletes the old rows of changed keys, by their positions (LAKE-3). It finds them in an index
 * (ice_index.h), to which it first adds the data files that the index lacks, whoever wrote them. That
 * one step serves after a commit, a restart, a rescaling and another engine's compaction.
 *
 * A data file gets one file with all its deleted positions, which replaces those that it had. A data
 * file without a live row leaves the table. All calls block.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_ERASER_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_ERASER_H

#include "taskmanager/connectors/iceberg/ice_edit.h"
#include "taskmanager/connectors/iceberg/ice_sorter.h"

struct ice_eraser;

struct ice_eraser *weir__ice_eraser_create(const struct ice_author *author);
void weir__ice_eraser_destroy(struct ice_eraser *eraser); /* accepts NULL */

/* Brings the index up to the view. The job's table has a primary key. */
enum weir_rc weir__ice_eraser_catch_up(struct ice_eraser *eraser, const struct ice_view *view, struct weir_error *err) WEIR_CHECKED;

/* Makes the edit delete all rows of the view that have one of these keys. */
enum weir_rc weir__ice_erase(struct ice_eraser *eraser, const struct ice_view *view, struct ice_sorter *keys, struct ice_edit *edit,
                             struct weir_error *err) WEIR_CHECKED;

/* The rows of a data file that position deletes remove. */
struct ice_erased {
    uint8_t *bitmap;
    int64_t count;
};

/* The result is borrowed until the eraser's next call. */
enum weir_rc weir__ice_eraser_read(struct ice_eraser *eraser, const struct ice_view *view, const struct ice_live_file *file,
                                   struct ice_erased *out_erased, struct weir_error *err) WEIR_CHECKED;

/* Appends the paths of the position deletes that may be for the file. Equal texts mean equal deletes. */
void weir__ice_put_delete_paths(const struct ice_view *view, const struct ice_live_file *file, struct weir_buf *out);

#endif
