/* Shows the broadcast maps of PROCESS and CO_PROCESS, which lie outside of the operator's states. */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_H
#define WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_H

#include "taskmanager/operators/user/process_migration.h"

/* The operator must get no event while its maps are scanned. */
struct weir_process_maps *weir_process_op_maps(struct weir_op *op);

/* Before the first part is restored: the parts were written by an operator like `saved`, which is open and empty. */
void weir_process_op_expect_migration(struct weir_op *op, struct weir_op *saved);

/* After the last part. The caller runs and destroys the migration. NULL if none was expected. */
struct weir_process_migration *weir_process_op_begin_migration(struct weir_op *op);

#endif
