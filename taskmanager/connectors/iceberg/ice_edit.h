/*
 * An *edit* is the difference between a view (ice_view.h) and the next snapshot: the files that come,
 * and those that go. Writing it gives that snapshot's manifests, their list and its summary.
 *
 * A manifest is written anew if it loses a file. Small ones are merged when there are ten of a kind.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EDIT_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EDIT_H

#include "taskmanager/connectors/iceberg/ice_author.h"
#include "taskmanager/connectors/iceberg/ice_view.h"

struct ice_edit {
    struct weir_arena *arena;
    struct ice_file *added; /* what they point to lies in the arena */
    size_t nadded, added_cap;
    struct weir_hmap *removed; /* by path */
    struct ice_pair *summary;
    size_t nsummary, summary_cap;
    bool keeps_rows;         /* the table has the same rows afterwards, in other files */
    struct ice_urls written; /* the files that are litter unless this edit is committed */
};

struct ice_edit *weir__ice_edit_create(void);

/* Its written files become the author's litter, unless `author` is NULL. Accepts a NULL edit. */
void weir__ice_edit_destroy(struct ice_edit *edit, struct ice_author *author);

/* These copy their arguments. */
void weir__ice_edit_add(struct ice_edit *edit, const struct ice_file *file);
void weir__ice_edit_remove(struct ice_edit *edit, const char *path);
void weir__ice_edit_note(struct ice_edit *edit, const char *key, const char *value); /* for the summary */

/* Removes the files of deletes that are for this data file alone, and with the second also the file. */
void weir__ice_edit_remove_deletes(struct ice_edit *edit, const struct ice_live_file *file);
void weir__ice_edit_remove_data(struct ice_edit *edit, const struct ice_live_file *file);

bool weir__ice_edit_removes(const struct ice_edit *edit, const char *path);

/* Once for an edit. The snapshot lies in its arena, and lacks only its time. Blocks. */
enum weir_rc weir__ice_edit_write(struct ice_edit *edit, const struct ice_author *author, const struct ice_view *view,
                                  struct ice_snapshot *out_snapshot, struct weir_error *err) WEIR_CHECKED;

#endif
