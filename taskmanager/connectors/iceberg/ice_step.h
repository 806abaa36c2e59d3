/*
 * Plans and reads one step of a source (ice_position.h). Calls block, as those of ice_files.h do.
 *
 * [ICESTEP-1] A step gives the rows that only its older snapshot has as deletes, and then those that
 *     only its newer one has as inserts. A row is known by its file and position.
 * [ICESTEP-2] A snapshot of the operation "replace" changes no row, and one of "append" only adds its
 *     own files. So these two need nothing of their parent, which may have expired.
 * [ICESTEP-3] With a primary key, a delete is left out if the step inserts that key. An update thus
 *     stays one change. For that, such a step may span several snapshots, and ICESTEP-2 then does not apply.
 * [ICESTEP-4] Iceberg does not enforce a key, so a deleted row may leave another of its key behind. The
 *     step ends by giving such rows again, since the delete has removed their key from the job. So
 *     the job has one of the table's rows for each key. Weir's own sink leaves no such rows. If the deleted
 *     keys exceed a limit, all remaining rows are given again.
 * [ICESTEP-5] The id of a piece depends only on the two snapshots, and not on what is pruned.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_STEP_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_STEP_H

#include "taskmanager/connectors/iceberg/ice_piece.h"
#include "taskmanager/connectors/iceberg/ice_position.h"

enum { ICE_PIECE_BYTES = 128 << 20, ICE_REMOVED_KEYS_BYTES_MAX = 32 << 20 };

struct ice_step_setup {
    struct ice_reading reading;
    const struct weir_table_spec *options; /* with the columns of the binding */
    int64_t from_id, to_id;
    const bool *is_own; /* for each share, whether this subtask reads it; only a step from no snapshot has several */
    uint32_t shares;
    struct weir_losses *losses;
};

struct ice_step;

/* True if ICESTEP-3 and ICESTEP-4 hold for the table. */
bool weir__ice_step_goes_by_key(const struct weir_table_spec *options);

/* The step borrows what the setup points to. It may take the listing out of *kept, which is NULL or what
 * weir__ice_step_destroy has left there. INVALID: a snapshot has expired. */
enum weir_rc weir__ice_step_create(const struct ice_step_setup *setup, struct ice_listing **kept, struct ice_step **out_step,
                                   struct weir_error *err) WEIR_CHECKED;

/* May put a listing into *kept, in place of the one there, that saves the next step from reading manifests
 * again. Accepts NULL for the step. */
void weir__ice_step_destroy(struct ice_step *step, struct ice_listing **kept);

/* Reads one share from the position on, for one batch of a file, and moves the position. The caller
 * gets the rows without a selection, or NULL. END: the share has no more. DATA: the row before the
 * position is bad. INVALID: there is a delete, but the table gives no changes. After any other error the step
 * can only be destroyed. */
enum weir_rc weir__ice_step_read(struct ice_step *step, uint32_t share, struct ice_position *position, struct weir_batch **out_batch,
                                 struct weir_error *err) WEIR_CHECKED;

#endif
