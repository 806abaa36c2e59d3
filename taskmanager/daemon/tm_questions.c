#include "taskmanager/daemon/tm_questions.h"

#include "common/base/base64.h"
#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/data/type_parts.h"
#include "proto/control.pb-c.h"
#include "proto/pb.h"
#include "proto/question_codec.h"
#include "taskmanager/functions/task_hosts.h"
#include "taskmanager/io/catalog_visit.h"
#include "taskmanager/io/conn_registry.h"

#include <stdio.h>

/* A folder that hangs holds up only the questions of its lane, and takes few of the pool's threads. */
enum { LANES = 8 };

struct answering {
    struct weir_rpc_request *request;
    struct weir_fs *fs;
    struct weir_mem *mem;
    struct weir_launcher *launcher;
    struct weir_buf reply;
    struct weir_error err; /* why there is no reply */
};

static enum weir_rc describe_table(struct weir_fs *fs, struct weir_mem *mem, const struct weir_table_spec *table, struct weir_arena *arena,
                                   struct weir_buf *out, struct weir_error *err)
{
    const struct weir_connector *connector = weir_conn_find(table->connector);
    if (connector == NULL || connector->describe == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the TaskManager's connector \"%s\" cannot find columns", table->connector);
    }
    struct weir_inference inference = {.table = table, .fs = fs, .mem = mem, .arena = arena};
    struct weir_type_scope *types = weir_type_scope_begin();
    enum weir_rc rc = connector->describe(&inference, err);
    if (rc == WEIR_OK) {
        rc = weir_inference_print(&inference, out, err);
    }
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    return rc;
}

static enum weir_rc measure_table(struct weir_inference *inference, struct weir_buf *out, struct weir_error *err)
{
    const struct weir_connector *connector = weir_conn_find(inference->table->connector);
    if (connector == NULL || connector->measure == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the TaskManager's connector \"%s\" cannot report sizes", inference->table->connector);
    }
    return connector->measure(inference, out, err);
}

/* Daemons below WEIR_LEVEL_0_10 cannot read a description's traits, and those below WEIR_LEVEL_0_15 only some. */
static enum weir_rc remove_traits(struct weir_buf *bytes, uint32_t level, struct weir_arena *arena, struct weir_error *err)
{
    struct weir_reader reader = weir_reader(weir_buf_slice(bytes));
    struct weir_description description;
    if (weir_function_read_description(&reader, arena, &description, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_function_trait *known = weir_arena_alloc(arena, (description.ntraits + 1) * sizeof(*known));
    uint32_t count = 0;
    for (uint32_t i = 0; i < description.ntraits; i++) {
        const struct weir_function_trait *trait = &description.traits[i];
        if (level < WEIR_LEVEL_0_14 && (trait->kind == WEIR_TRAIT_MEMBER || (trait->kind == WEIR_TRAIT_VERSION && trait->value > 1))) {
            return weir_error_set(err, WEIR_UNSUPPORTED,
                                  "the version or the classes of its state need level 0.14.0; complete the cluster's upgrade first");
        }
        known[count] = *trait;
        count += trait->kind < (level < WEIR_LEVEL_0_14 ? WEIR_TRAIT_VERSION : WEIR_TRAIT_RAW_RESULT);
    }
    if (level < WEIR_LEVEL_0_10 || (count == 0 && description.ntraits > 0)) {
        description.flags &= ~(uint32_t)WEIR_FUNCTION_HAS_TRAITS;
    }
    description.traits = known;
    description.ntraits = count;
    weir_buf_clear(bytes);
    weir_function_put_description(bytes, &description);
    return WEIR_OK;
}

static enum weir_rc describe_call(struct weir_launcher *launcher, const struct weir_question *question, struct weir_arena *arena,
                                  struct weir_buf *out, struct weir_error *err)
{
    struct weir_type_scope *types = weir_type_scope_begin();
    const struct weir_user_call *call = NULL;
    struct weir_buf description = {0};
    enum weir_rc rc = weir_user_call_decode(question->call, arena, &call, err);
    if (rc == WEIR_OK) {
        rc = weir_host_describe(launcher, call, &description, err);
    }
    if (rc == WEIR_OK && question->table.level < WEIR_LEVEL_0_15) {
        rc = remove_traits(&description, question->table.level, arena, err);
    }
    size_t text_bytes = (description.len + 2) / 3 * 4;
    if (rc == WEIR_OK && text_bytes > WEIR_ANSWER_BYTES_MAX) {
        rc = weir_error_set(err, WEIR_LIMIT, "the description of its types has more than %d MiB", WEIR_ANSWER_BYTES_MAX >> 20);
    }
    if (rc == WEIR_OK) {
        out->len = (size_t)(weir_base64_write(weir_buf_reserve(out, text_bytes), weir_buf_slice(&description)) - out->data);
    }
    weir_buf_fini(&description);
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    return rc;
}

static enum weir_rc ask_jar(struct weir_launcher *launcher, const struct weir_question *question, struct weir_arena *arena,
                            struct weir_buf *out, struct weir_error *err)
{
    const struct weir_user_call *call = NULL;
    if (weir_user_call_decode(question->call, arena, &call, err) != WEIR_OK || weir_host_describe(launcher, call, out, err) != WEIR_OK) {
        return err->rc;
    }
    return out->len <= WEIR_ANSWER_BYTES_MAX
               ? WEIR_OK
               : weir_error_set(err, WEIR_LIMIT, "its answer has more than %d MiB", WEIR_ANSWER_BYTES_MAX >> 20);
}

enum weir_rc weir_tm_questions_answer(struct weir_fs *fs, struct weir_mem *mem, struct weir_launcher *launcher, struct weir_slice bytes,
                                      struct weir_arena *arena, struct weir_buf *out, struct weir_error *err)
{
    struct weir_question question;
    if (weir_question_decode(bytes, arena, &question, err) != WEIR_OK) {
        return err->rc;
    }
    if (question.kind == WEIR_QUESTION_DESCRIBE) {
        return describe_call(launcher, &question, arena, out, err);
    }
    if (question.kind == WEIR_QUESTION_JAR) {
        return ask_jar(launcher, &question, arena, out, err);
    }
    if (question.database != NULL) {
        return weir_catalog_visit_answer(&question, fs, mem, arena, out, err);
    }
    if (question.kind == WEIR_QUESTION_SIZE) {
        return measure_table(&(struct weir_inference){.table = &question.table, .fs = fs, .mem = mem, .arena = arena}, out, err);
    }
    if (question.kind != WEIR_QUESTION_COLUMNS) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the TaskManager does not know this kind of request; upgrade it");
    }
    if (describe_table(fs, mem, &question.table, arena, out, err) != WEIR_OK) {
        return err->rc;
    }
    return out->len <= WEIR_ANSWER_BYTES_MAX
               ? WEIR_OK
               : weir_error_set(err, WEIR_LIMIT, "their definition has more than %d MiB; declare those that you need",
                                WEIR_ANSWER_BYTES_MAX >> 20);
}

static void answer_question(void *ctx)
{
    struct answering *answering = ctx;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    struct weir_slice question = weir_rpc_request_body(answering->request);
    enum weir_rc rc = weir_tm_questions_answer(answering->fs, answering->mem, answering->launcher, question, arena, &text, &answering->err);
    answering->err.rc = rc == WEIR_OK ? WEIR_OK : WEIR_INVALID;
    Weir__Control__LogsReply reply = WEIR__CONTROL__LOGS_REPLY__INIT;
    reply.text = weir_pb_bytes(weir_buf_slice(&text));
    weir_pb_encode(&reply.base, &answering->reply);
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
}

/* Any thread. */
static void send_reply(void *ctx)
{
    struct answering *answering = ctx;
    enum weir_rc rc = answering->err.rc;
    weir_rpc_reply(answering->request, rc, rc == WEIR_OK ? weir_buf_slice(&answering->reply) : weir_slice_str(answering->err.text));
    weir_buf_fini(&answering->reply);
    weir_free(answering);
}

void weir_tm_questions_serve(struct weir_pool *pool, struct weir_mailbox *mailbox, struct weir_fs *fs, struct weir_mem *mem,
                             struct weir_launcher *launcher, struct weir_rpc_request *request_take)
{
    struct answering *answering = weir_malloc(sizeof(*answering));
    *answering = (struct answering){.request = request_take, .fs = fs, .mem = mem, .launcher = launcher};
    (void)weir_error_set(&answering->err, WEIR_CLOSED, "it is shutting down or overloaded");
    char lane[sizeof("questions 99")];
    (void)snprintf(lane, sizeof(lane), "questions %u", (unsigned)(weir_hash_slice(weir_rpc_request_body(request_take), 0) % LANES));
    struct weir_pool_job job = {.run = answer_question, .done = send_reply, .drop = send_reply, .ctx = answering, .lane = lane};
    if (weir_pool_submit(pool, job, mailbox) != WEIR_OK) {
        send_reply(answering);
    }
}
