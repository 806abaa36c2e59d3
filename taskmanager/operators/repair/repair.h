/*
 * REPAIR (common/plan/spec_repair.h) keeps a table that is written by key equal to the query's result
 * across restarts. docs/internals/by-key.md has the argument.
 *
 * [REPAIR-1] A change is passed on only when the undo log durably says which row its key had at the
 *     last barrier. That is the row which the key's first change retracts, or else none.
 * [REPAIR-2] After a restart, each key that has a note from behind the restored checkpoint is owed
 *     the row of its oldest note. All notes are read before the first change is taken.
 * [REPAIR-3] A change of a key ends what the key is owed, since it overwrites the row. The rest is
 *     paid when the replay is likely over. Paying is right at any time. Paying late only spares the
 *     table deletes that the replay would take back.
 * [REPAIR-4] What is owed at a barrier is the operator's state. It is paid before the end of input,
 *     and before the barrier behind which a job stops.
 * [REPAIR-5] A key without a row of the job may still have had a row in the table. So a sink that
 *     upserts partially gets the repair of such a key as -U, and all other deletes as -D. It can then
 *     spare rows that have data of others (taskmanager/io/client/partial_upserts.h).
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_REPAIR_REPAIR_H
#define WEIR_TASKMANAGER_OPERATORS_REPAIR_REPAIR_H

#include "common/plan/jobgraph.h"
#include "taskmanager/operators/op.h"

/* For a job that starts from a savepoint: takes over the state of one saved subtask. If the saved job
 * may have written on behind the savepoint, job_id and checkpoint name it; else job_id is NULL.
 * CORRUPT, UNSUPPORTED. */
enum weir_rc weir_repair_op_inherit(struct weir_op *op, struct weir_slice state, const char *job_id, uint64_t checkpoint,
                                    struct weir_error *err) WEIR_CHECKED;

/* For a job that starts from a savepoint, after all saved subtasks: also takes back what the
 * abandoned jobs among the start's leftovers have written. */
void weir_repair_op_follow(struct weir_op *op, const struct weir_job_start *start);

#endif
