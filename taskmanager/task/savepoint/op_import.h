/*
 * Fills one operator from a savepoint. It gets the parts of all saved subtasks, as after a rescale.
 *
 * For keyed state the saved operator is opened beside it, and stays empty. Its declarations say how
 * the stored bytes are laid out. The operator's thread.
 */
#ifndef WEIR_TASKMANAGER_TASK_SAVEPOINT_OP_IMPORT_H
#define WEIR_TASKMANAGER_TASK_SAVEPOINT_OP_IMPORT_H

#include "common/layout/state_match.h"
#include "taskmanager/task/savepoint/saved_parts.h"

struct weir_op_import;

/* The operator is open and has seen nothing; the fate is KEPT or CONVERTED. All three stay borrowed. */
struct weir_op_import *weir_op_import_create(struct weir_op *op, const struct weir_savepoint *savepoint,
                                             const struct weir_state_fate *fate);
void weir_op_import_destroy(struct weir_op_import *import); /* accepts NULL; none of its work is in flight */

/* OK: the operator is restored. AGAIN: call again when its work is done. */
enum weir_rc weir_op_import_step(struct weir_op_import *import, struct weir_error *err) WEIR_CHECKED;

#endif
