/* Serves STATE_READ on the pool, with a share of the memory budget as a job has one. */
#ifndef WEIR_TASKMANAGER_TM_STATE_READ_H
#define WEIR_TASKMANAGER_TM_STATE_READ_H

#include "common/net/rpc.h"
#include "common/runtime/pool.h"
#include "taskmanager/task/savepoint/state_reader.h"

/* The mailbox thread. env has the TaskManager's whole budget and no name; what it points to outlives the pool. */
void weir_tm_state_read(struct weir_pool *pool, struct weir_mailbox *mailbox, struct weir_state_reader_env env,
                        struct weir_rpc_request *request_take);

#endif
