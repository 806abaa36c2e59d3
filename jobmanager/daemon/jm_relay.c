#include "jobmanager/daemon/jm_relay.h"

#include "jobmanager/daemon/jm_ask.h"
#include "jobmanager/daemon/jm_internal.h"
#include "proto/methods.h"
#include "proto/pb.h"
#include "proto/post.pb-c.h"

enum { DEADLINE_MS = 5000 };

/* NULL if this JobManager does not know the receiver in the parcel's attempt. */
static const struct weir_task_view *find_receiver(struct weir_jm *jm, const Weir__Post__PostRequest *parcel)
{
    const struct weir_job *job = weir_dispatcher_job(jm->dispatcher, weir_slice_str(parcel->job_id));
    const struct weir_execgraph *exec = job != NULL ? weir_job_exec(job) : NULL;
    if (exec == NULL || parcel->vertex >= exec->graph->nvertices || parcel->receiver >= exec->graph->vertices[parcel->vertex].parallelism) {
        return NULL;
    }
    const struct weir_task_view *task = &exec->tasks[weir_jobgraph_task_index(exec->graph, parcel->vertex, parcel->receiver)];
    return task->attempt == parcel->attempt && task->tm_id != NULL ? task : NULL;
}

static void on_posted(void *ctx, enum weir_rc rc, struct weir_slice text, const struct weir_error *err)
{
    (void)text;
    if (rc == WEIR_OK) {
        weir_rpc_reply(ctx, WEIR_OK, weir_slice(NULL, 0));
    } else {
        weir__jm_reply_error(ctx, err);
    }
}

void weir__jm_relay_serve(struct weir_jm *jm, struct weir_rpc_request *request_take)
{
    struct weir_error err;
    Weir__Post__PostRequest *parcel = NULL;
    if (weir_pb_decode(&weir__post__post_request__descriptor, weir_rpc_request_body(request_take), &parcel, &err) != WEIR_OK) {
        weir__jm_reply_error(request_take, &err);
        return;
    }
    const struct weir_task_view *receiver = find_receiver(jm, parcel);
    if (receiver == NULL) {
        (void)weir_error_set(&err, WEIR_NOT_FOUND, "the receiver of the events is not deployed");
        weir__jm_reply_error(request_take, &err);
    } else if (receiver->state == WEIR_TASK_FINISHED) { /* nobody will read the parcel, and its sender may be waiting to finish */
        weir_rpc_reply(request_take, WEIR_OK, weir_slice(NULL, 0));
    } else {
        weir__jm_ask_tm(jm, receiver->tm_id, WEIR_METHOD_POST, &parcel->base, DEADLINE_MS, on_posted, request_take);
    }
    weir_pb_free(parcel);
}
