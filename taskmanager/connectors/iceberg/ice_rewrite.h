/*
 * Rewrites the data files that ice_upkeep.h chooses, without their deleted rows, and with all columns
 * of the table, also those that the job does not know.
 *
 * [REWRITE-1] It runs between two commits of rows, on the same thread, so the sink deletes nothing
 *     meanwhile. If anybody else has removed an input or changed its deletes, the rewrite is dropped.
 * [REWRITE-2] Nothing is rewritten while the table has equality deletes. They would not apply to the
 *     new files, so the rows that they delete would come back.
 * [REWRITE-3] A file that cannot be copied exactly stays as it is, with a warning.
 * [REWRITE-4] Within a nested value Weir has no -0.0 and only one NaN (NESTED-1). So in a table that
 *     nests FLOAT or DOUBLE, the files of other writers are not rewritten.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_REWRITE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_REWRITE_H

#include "taskmanager/connectors/iceberg/ice_commit.h"
#include "taskmanager/connectors/iceberg/ice_eraser.h"

/* Makes at most one commit, and leaves the committer loaded. It begins no further group of files after
 * the deadline. `spared` has the paths of REWRITE-3. END: nothing was to be done. Blocks. */
enum weir_rc weir__ice_rewrite(struct ice_committer *committer, struct ice_eraser *eraser, struct weir_hmap *spared, int64_t deadline_ms,
                               struct weir_error *err) WEIR_CHECKED;

#endif
