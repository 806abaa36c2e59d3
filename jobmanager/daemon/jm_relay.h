/*
 * Serves RELAY: passes a parcel of taskmanager/io/subtask_post.h on to the TaskManager of its receiver. It
 * keeps nothing, since the sender repeats a parcel until the reply is OK. Mailbox thread.
 */
#ifndef WEIR_JOBMANAGER_DAEMON_JM_RELAY_H
#define WEIR_JOBMANAGER_DAEMON_JM_RELAY_H

struct weir_jm;
struct weir_rpc_request;

void weir__jm_relay_serve(struct weir_jm *jm, struct weir_rpc_request *request_take);

#endif
