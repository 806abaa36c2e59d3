#include "taskmanager/tm_state_read.h"

#include "proto/control.pb-c.h"
#include "proto/pb.h"

struct reading {
    struct weir_state_reader_env env;
    struct weir_rpc_request *request;
    Weir__Control__StateReadRequest *asked;
    struct weir_buf reply;
    struct weir_error err;
};

static void read_page(void *ctx)
{
    struct reading *reading = ctx;
    const Weir__Control__StateReadRequest *asked = reading->asked;
    const struct weir_state_question question = {.dir = asked->dir, .uid = asked->uid, .slice = asked->slice,
                                                 .slices = asked->slices, .from = asked->from,
                                                 .only_counts = asked->only_counts, .key = asked->has_key ? asked->key : NULL};
    struct weir_state_reader_env env = reading->env;
    struct weir_buf json = {0};
    char *name = weir_strfmt("reader-%p", ctx);
    env.name = name;
    env.mem = weir_mem_create("state reader", 0, reading->env.mem);
    reading->err.rc = weir_state_read(&question, &env, &json, &reading->err);
    Weir__Control__LogsReply reply = WEIR__CONTROL__LOGS_REPLY__INIT;
    reply.text = weir_pb_bytes(weir_buf_slice(&json));
    weir_pb_encode(&reply.base, &reading->reply);
    weir_mem_unref(env.mem);
    weir_free(name);
    weir_buf_fini(&json);
}

/* Any thread. */
static void answer(void *ctx)
{
    struct reading *reading = ctx;
    enum weir_rc rc = reading->err.rc;
    weir_rpc_reply(reading->request, rc, rc == WEIR_OK ? weir_buf_slice(&reading->reply) : weir_slice_str(reading->err.text));
    weir_buf_fini(&reading->reply);
    weir_pb_free(reading->asked);
    weir_free(reading);
}

void weir_tm_state_read(struct weir_pool *pool, struct weir_mailbox *mailbox, struct weir_state_reader_env env,
                        struct weir_rpc_request *request_take)
{
    struct reading *reading = weir_malloc(sizeof(*reading));
    *reading = (struct reading){.env = env, .request = request_take};
    (void)weir_error_set(&reading->err, WEIR_CLOSED, "the TaskManager is shutting down or overloaded");
    struct weir_pool_job job = {.run = read_page, .done = answer, .drop = answer, .ctx = reading, .lane = "state readers"};
    struct weir_slice body = weir_rpc_request_body(request_take);
    if (weir_pb_decode(&weir__control__state_read_request__descriptor, body, &reading->asked, &reading->err) != WEIR_OK ||
        weir_pool_submit(pool, job, mailbox) != WEIR_OK) {
        answer(reading);
    }
}
