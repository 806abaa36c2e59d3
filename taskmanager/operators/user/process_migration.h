/*
 * Rewrites all keys of a process function that starts from the state of another release, if reading
 * alone cannot convert them (common/layout/migration_plan.h), or if a TTL was added or removed.
 *
 * The migration runs after the last part is restored, and before the first event. So no checkpoint has
 * keys of both forms, and a task that dies meanwhile starts from the savepoint again. A state cannot be
 * written during a walk, so the keys are first listed in the queue of processing time, which can spill.
 *
 * The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_MIGRATION_H
#define WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_MIGRATION_H

#include "taskmanager/operators/user/process_call.h"

struct weir_process_migration;

/* Both operators are process functions, and the state of `saved` fits. Pure. */
bool weir_process_migration_is_needed(const struct weir_opspec *saved, const struct weir_opspec *op);

/* `saved` belongs to an operator of the saved job, which has decoded the heads of the parts, and holds no
 * keys. Both calls outlive the migration. */
struct weir_process_migration *weir_process_migration_create(struct weir_process_call *saved, struct weir_process_call *call,
                                                             int64_t watermark_ms);
void weir_process_migration_destroy(struct weir_process_migration *migration); /* accepts NULL */

/* Does a bounded piece of work, after which the states may rest. END: all keys are rewritten. An error
 * that a stored value or the function's hook causes has the cause INCOMPATIBLE_STATE. */
enum weir_rc weir_process_migration_step(struct weir_process_migration *migration, struct weir_error *err) WEIR_CHECKED;

#endif
