#include "taskmanager/daemon/tm_state_queries.h"

#include "common/base/assert.h"
#include "proto/control.pb-c.h"
#include "proto/pb.h"

enum {
    READERS_MAX = 8,
    JOB_READERS_MAX = 4,
    CACHE_PARTS = 64, /* a reader's cache may take the budget divided by this */
    CACHE_BYTES_MIN = 2 << 20,
    WAITING_MAX = 128,
    READER_IDLE_MS = 60000,
    SWEEP_MS = 1000,
};

struct seat {
    struct weir_query_reader *reader; /* NULL: the seat is free */
    char *job_id;                     /* or the folder of a savepoint */
    bool is_busy; /* the reader is lent to the pool */
    int64_t used_ms;
};

struct weir_tm_state_queries {
    struct weir_tm_state_queries_options options;
    struct seat seats[READERS_MAX];
    struct weir_list waiting; /* the oldest first */
    uint32_t nwaiting;
    struct weir_timer sweep_timer; /* armed while there are readers */
};

/* One request, from its arrival to its answer. One thread at a time has it. */
struct asked {
    struct weir_list node;
    struct weir_tm_state_queries *queries;
    struct weir_rpc_request *request;
    Weir__Control__StateQueryRequest *message;
    int64_t deadline_ms;
    struct seat *seat;
    struct weir_buf reply;
    struct weir_error err;
};

/* Any thread. */
static void answer(void *ctx)
{
    struct asked *asked = ctx;
    enum weir_rc rc = asked->err.rc;
    weir_rpc_reply(asked->request, rc, rc == WEIR_OK ? weir_buf_slice(&asked->reply) : weir_slice_str(asked->err.text));
    weir_buf_fini(&asked->reply);
    weir_pb_free(asked->message);
    weir_free(asked);
}

/* --- readers ----------------------------------------------------------------------------------- */

static void vacate(struct seat *seat)
{
    weir_query_reader_destroy(seat->reader);
    weir_free(seat->job_id);
    *seat = (struct seat){0};
}

static void occupy(const struct weir_tm_state_queries_options *options, struct seat *seat, const char *job_id)
{
    weir_assert(!seat->is_busy);
    uint64_t cache_bytes = weir_mem_limit(options->mem) / CACHE_PARTS;
    vacate(seat);
    seat->job_id = weir_strdup(job_id);
    seat->reader = weir_query_reader_create(&(struct weir_query_reader_options){
        .fs = options->fs, .clock = options->clock, .mem = options->mem, .copies = options->copies,
        .cache_bytes_max = cache_bytes > CACHE_BYTES_MIN ? cache_bytes : CACHE_BYTES_MIN});
}

/* Prefers the job's idle reader that was used last, whose cache is warmest. Otherwise a new reader
 * takes a free seat, or the one that has been idle longest. NULL: the query has to wait. */
static struct seat *find_seat(struct weir_tm_state_queries *queries, const char *job_id)
{
    struct seat *own = NULL, *other = NULL;
    uint32_t nown = 0;
    for (struct seat *seat = queries->seats; seat < queries->seats + READERS_MAX; seat++) {
        bool is_own = seat->reader != NULL && strcmp(seat->job_id, job_id) == 0;
        nown += is_own;
        if (is_own && !seat->is_busy && (own == NULL || seat->used_ms > own->used_ms)) {
            own = seat;
        } else if (!is_own && !seat->is_busy && (other == NULL || seat->used_ms < other->used_ms)) {
            other = seat;
        }
    }
    if (own != NULL || other == NULL || nown == JOB_READERS_MAX) {
        return own;
    }
    occupy(&queries->options, other, job_id);
    return other;
}

/* --- queries ----------------------------------------------------------------------------------- */

static void start_waiting(struct weir_tm_state_queries *queries);

static void start_on_run(void *ctx)
{
    struct asked *asked = ctx;
    const Weir__Control__StateQueryRequest *message = asked->message;
    struct weir_slice key = message->key.len > 0 ? weir_slice(message->key.data, message->key.len) : weir_slice_str("");
    const struct weir_state_query query = {.graph = weir_slice(message->graph.data, message->graph.len),
                                           .metadata_path = message->metadata_path,
                                           .metadata_bytes = message->metadata_bytes,
                                           .metadata_hash = message->metadata_hash,
                                           .uid = message->uid,
                                           .key = message->has_key ? key : weir_slice(NULL, 0),
                                           .deadline_ms = asked->deadline_ms,
                                           .kind = (enum weir_state_query_kind)message->kind,
                                           .select_graph = weir_slice(message->select_graph.data, message->select_graph.len),
                                           .savepoint_dir = message->savepoint_dir[0] != '\0' ? message->savepoint_dir : NULL};
    struct weir_buf json = {0};
    asked->err.rc = weir_query_reader_answer(asked->seat->reader, &query, &json, &asked->err);
    Weir__Control__LogsReply reply = WEIR__CONTROL__LOGS_REPLY__INIT;
    reply.text = weir_pb_bytes(weir_buf_slice(&json));
    weir_pb_encode(&reply.base, &asked->reply);
    weir_buf_fini(&json);
}

static void start_on_done(void *ctx)
{
    struct asked *asked = ctx;
    struct weir_tm_state_queries *queries = asked->queries;
    weir_assert(asked->seat->is_busy);
    asked->seat->is_busy = false;
    answer(asked);
    start_waiting(queries);
}

static void start(struct asked *asked, struct seat *seat)
{
    const struct weir_tm_state_queries_options *options = &asked->queries->options;
    char *lane = weir_strfmt("queries of %s", seat->job_id);
    const struct weir_pool_job job = {.run = start_on_run, .done = start_on_done, .drop = answer, .ctx = asked, .lane = lane};
    asked->seat = seat;
    seat->used_ms = weir_clock_mono_ms(options->clock);
    seat->is_busy = weir_pool_submit(options->pool, job, options->mailbox) == WEIR_OK;
    if (!seat->is_busy) {
        answer(asked);
    }
    weir_free(lane);
}

/* Starts the queries that can have a reader, and ends those that nobody waits for any more. */
static void start_waiting(struct weir_tm_state_queries *queries)
{
    int64_t now_ms = weir_clock_mono_ms(queries->options.clock);
    for (struct weir_list *node = weir_list_first(&queries->waiting), *next; node != NULL; node = next) {
        next = weir_list_next(&queries->waiting, node);
        struct asked *asked = WEIR_CONTAINER_OF(node, struct asked, node);
        bool is_late = now_ms >= asked->deadline_ms;
        const char *dir = asked->message->savepoint_dir;
        struct seat *seat = is_late ? NULL : find_seat(queries, dir[0] != '\0' ? dir : asked->message->job_id);
        if (seat == NULL && !is_late) {
            continue;
        }
        weir_list_remove(node);
        queries->nwaiting--;
        if (seat != NULL) {
            start(asked, seat);
        } else {
            (void)weir_error_set(&asked->err, WEIR_TIMEOUT, "earlier queries are still reading files");
            answer(asked);
        }
    }
}

static void arm_sweep(struct weir_tm_state_queries *queries)
{
    if (!weir_timer_armed(&queries->sweep_timer)) {
        weir_timers_add(queries->options.timers, &queries->sweep_timer, weir_clock_mono_ns(queries->options.clock) + (int64_t)SWEEP_MS * 1000000);
    }
}

static void sweep(void *ctx)
{
    struct weir_tm_state_queries *queries = ctx;
    int64_t now_ms = weir_clock_mono_ms(queries->options.clock);
    start_waiting(queries);
    for (struct seat *seat = queries->seats; seat < queries->seats + READERS_MAX; seat++) {
        if (!seat->is_busy && now_ms - seat->used_ms >= READER_IDLE_MS) {
            vacate(seat);
        } else if (seat->reader != NULL) {
            arm_sweep(queries);
        }
    }
}

void weir_tm_state_queries_serve(struct weir_tm_state_queries *queries, struct weir_rpc_request *request_take)
{
    struct asked *asked = weir_malloc(sizeof(*asked));
    *asked = (struct asked){.queries = queries, .request = request_take};
    (void)weir_error_set(&asked->err, WEIR_AGAIN, "the TaskManager is shutting down or overloaded");
    struct weir_slice body = weir_rpc_request_body(request_take);
    if (queries->nwaiting == WAITING_MAX || weir_pb_decode(&weir__control__state_query_request__descriptor, body, &asked->message, &asked->err) != WEIR_OK) {
        answer(asked);
        return;
    }
    asked->deadline_ms = weir_clock_mono_ms(queries->options.clock) + asked->message->patience_ms;
    weir_list_push_back(&queries->waiting, &asked->node);
    queries->nwaiting++;
    start_waiting(queries);
    arm_sweep(queries);
}

struct weir_tm_state_queries *weir_tm_state_queries_create(const struct weir_tm_state_queries_options *options)
{
    struct weir_tm_state_queries *queries = weir_malloc(sizeof(*queries));
    *queries = (struct weir_tm_state_queries){.options = *options, .sweep_timer = {.fire = sweep, .ctx = queries}};
    weir_list_init(&queries->waiting);
    return queries;
}

void weir_tm_state_queries_destroy(struct weir_tm_state_queries *queries)
{
    if (queries == NULL) {
        return;
    }
    weir_timers_cancel(queries->options.timers, &queries->sweep_timer);
    for (struct weir_list *node; (node = weir_list_pop_front(&queries->waiting)) != NULL;) {
        answer(WEIR_CONTAINER_OF(node, struct asked, node));
    }
    for (struct seat *seat = queries->seats; seat < queries->seats + READERS_MAX; seat++) {
        vacate(seat);
    }
    weir_free(queries);
}
