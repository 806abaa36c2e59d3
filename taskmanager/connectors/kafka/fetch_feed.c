#include "taskmanager/connectors/kafka/fetch_feed.h"

#include "common/base/assert.h"
#include "common/base/cause.h"
#include "common/base/list.h"
#include "common/base/vec.h"
#include "taskmanager/connectors/kafka/fetch_batches.h"
#include "taskmanager/connectors/kafka/fetch_link.h"
#include "taskmanager/connectors/kafka/fetch_plan.h"
#include "taskmanager/io/client/client_adapter.h"
#include "taskmanager/io/read_interval.h"

enum {
    RESERVE_BYTES_MAX = 16 << 20,
    ANSWERS_PER_RESERVE = 4,
    PARCEL_OWN_BYTES = 2048,   /* counted for each parcel besides its answer */
    SPARE_BYTES_MIN = 64 << 10, /* smaller buffers cost nothing to make anew */
    SPARE_MS = 1000,           /* for how long a buffer waits to be used again */
    STALLED_MS = 1000,         /* beyond a fetch's wait; then health calls the reader waiting */
};

/* An answer with the pieces that borrow it, or pieces alone. */
struct parcel {
    struct weir_list node;
    uint8_t *room;
    size_t room_bytes;
    size_t charged_bytes; /* FEED-2 */
    struct weir_arena *arena;
    struct weir_fetch_piece *pieces;
    size_t npieces, pieces_cap;
};

/* What the task wants of a split. */
struct wish {
    char *topic;
    struct weir_kafka_start start;
    uint32_t generation;
    bool is_started, is_new, is_paused;
    int64_t end;
};

struct carrier {
    struct weir_fetch_link *link;
    uint64_t number; /* weir_fetch_peer.link */
    bool fetches;
    uint64_t ticket;       /* while it waits for room (FEED-1), else 0 */
    struct parcel *parcel; /* that is being received */
    char *failure;         /* why its last link broke, until an answer comes; else NULL */
};

/* It belongs to the client, and may outlive the task (CLIENT-2). */
struct shared {
    struct weir_client *client;
    struct weir_mem *mem;
    struct weir_fetch_settings *settings;
    size_t reserve_bytes;

    /* Under the client's lock. Only the task's thread moves or grows `wishes`. */
    struct wish *wishes;
    size_t nwishes, wishes_cap;
    struct weir_list filled, emptied;
    bool wants_emptied; /* the client's thread waits for room */
    struct weir_table_health health;
    int64_t stalled_ms;

    /* The client's thread alone. */
    struct weir_fetch_plan *plan;
    struct carrier *carriers; /* one for each peer */
    size_t ncarriers, carriers_cap;
    struct weir_list outgoing, spares;
    struct parcel *open; /* takes the pieces that the plan emits */
    size_t held_bytes, spare_bytes;
    int64_t spare_ms; /* when a spare was last used */
    uint64_t tickets, failures;
    bool is_failing; /* the log says so */
};

struct fetch_feed {
    struct weir_kafka_feed base;
    struct weir_client *client;
    struct shared *shared;
    struct weir_fetch_batches *batches;
    struct parcel *parcel; /* that is being read */
    size_t at;             /* its present piece */
    bool has_wishes;       /* the client has yet to be told of them */
    bool is_begun;         /* `batches` reads that piece */
};

/* --- parcels --- */

static size_t parcel_bytes(const struct parcel *parcel)
{
    return parcel->room_bytes + PARCEL_OWN_BYTES;
}

static struct parcel *pop_parcel(struct weir_list *list)
{
    struct weir_list *node = weir_list_pop_front(list);
    return node == NULL ? NULL : WEIR_CONTAINER_OF(node, struct parcel, node);
}

static void move_parcels(struct weir_list *from, struct weir_list *to)
{
    for (struct parcel *parcel; (parcel = pop_parcel(from)) != NULL;) {
        weir_list_push_back(to, &parcel->node);
    }
}

static void free_parcel(struct shared *shared, struct parcel *parcel)
{
    if (parcel != NULL) {
        weir_mem_uncharge(shared->mem, parcel->charged_bytes);
        weir_arena_destroy(parcel->arena);
        weir_free(parcel->pieces);
        weir_free(parcel->room);
        weir_free(parcel);
    }
}

/* Frees spares until they leave so many bytes of the reserve to the parcels that are held. */
static void drop_spares(struct shared *shared, size_t needed_bytes)
{
    while (shared->spare_bytes > 0 && shared->spare_bytes + needed_bytes > shared->reserve_bytes) {
        struct parcel *spare = pop_parcel(&shared->spares);
        weir_assert(spare != NULL);
        shared->spare_bytes -= parcel_bytes(spare);
        free_parcel(shared, spare);
    }
}

/* A large buffer is used again, since the kernel clears each page of a new one. */
static struct parcel *hold_parcel(struct shared *shared, size_t bytes)
{
    struct parcel *parcel = NULL;
    for (struct weir_list *node = weir_list_first(&shared->spares); node != NULL && parcel == NULL;
         node = weir_list_next(&shared->spares, node)) {
        struct parcel *spare = WEIR_CONTAINER_OF(node, struct parcel, node);
        parcel = spare->room_bytes >= bytes && spare->room_bytes / 4 <= bytes ? spare : NULL;
    }
    if (parcel != NULL) {
        weir_list_remove(&parcel->node);
        shared->spare_bytes -= parcel_bytes(parcel);
        shared->spare_ms = weir_client_now_ms(shared->client);
    } else {
        size_t padded = bytes + bytes / 8;
        bool pads = bytes >= SPARE_BYTES_MIN && shared->held_bytes + padded + PARCEL_OWN_BYTES <= shared->reserve_bytes;
        parcel = weir_calloc(1, sizeof(*parcel));
        parcel->room_bytes = pads ? padded : bytes;
        drop_spares(shared, shared->held_bytes + parcel_bytes(parcel));
        parcel->room = weir_malloc(parcel->room_bytes + 1);
        parcel->arena = weir_arena_create(PARCEL_OWN_BYTES / 2);
    }
    shared->held_bytes += parcel_bytes(parcel);
    return parcel;
}

static void release_parcel(struct shared *shared, struct parcel *parcel)
{
    if (parcel == NULL) {
        return;
    }
    weir_assert(shared->held_bytes >= parcel_bytes(parcel));
    shared->held_bytes -= parcel_bytes(parcel);
    if (parcel->room_bytes < SPARE_BYTES_MIN || parcel->charged_bytes > 0) {
        free_parcel(shared, parcel);
        return;
    }
    parcel->npieces = 0;
    weir_arena_reset(parcel->arena);
    shared->spare_ms = shared->spare_bytes == 0 ? weir_client_now_ms(shared->client) : shared->spare_ms;
    shared->spare_bytes += parcel_bytes(parcel);
    weir_list_push_back(&shared->spares, &parcel->node);
}

static void plan_on_piece(void *ctx, const struct weir_fetch_piece *piece)
{
    struct shared *shared = ctx;
    struct parcel *parcel = shared->open = shared->open != NULL ? shared->open : hold_parcel(shared, 0);
    parcel->pieces = weir_vec_grow(parcel->pieces, &parcel->pieces_cap, sizeof(*parcel->pieces), parcel->npieces + 1);
    parcel->pieces[parcel->npieces++] = *piece;
}

static void close_parcel(struct shared *shared)
{
    if (shared->open != NULL && shared->open->npieces > 0) {
        weir_list_push_back(&shared->outgoing, &shared->open->node);
    } else {
        release_parcel(shared, shared->open);
    }
    shared->open = NULL;
}

/* --- links, on the client's thread --- */

static void drop_link(struct shared *shared, struct carrier *carrier)
{
    weir__fetch_link_destroy(carrier->link);
    release_parcel(shared, carrier->parcel);
    *carrier = (struct carrier){.failure = carrier->failure};
}

static void set_failure(struct carrier *carrier, const char *text)
{
    weir_free(carrier->failure);
    carrier->failure = text == NULL ? NULL : weir_strdup(text);
}

/* FEED-3 */
static enum weir_rc break_link(struct shared *shared, uint32_t peer, const struct weir_error *why, struct weir_error *err)
{
    if (why->rc == WEIR_REFUSED || why->rc == WEIR_INVALID) {
        *err = *why;
        return err->rc;
    }
    if (why->rc == WEIR_UNSUPPORTED) {
        weir__fetch_plan_decline(shared->plan, "a broker is older than Kafka 2.3");
    }
    set_failure(&shared->carriers[peer], why->text);
    shared->failures++;
    weir__fetch_plan_closed(shared->plan, peer, true);
    drop_link(shared, &shared->carriers[peer]);
    return WEIR_OK;
}

static bool is_next_for_room(const struct shared *shared, const struct carrier *carrier)
{
    for (size_t i = 0; i < shared->ncarriers; i++) {
        if (shared->carriers[i].ticket != 0 && shared->carriers[i].ticket < carrier->ticket) {
            return false;
        }
    }
    return true;
}

/* FEED-1, FEED-2. AGAIN: the answer must wait. */
static enum weir_rc give_room(struct shared *shared, struct carrier *carrier, struct weir_error *err)
{
    size_t bytes = weir__fetch_link_size(carrier->link);
    size_t total = shared->held_bytes + bytes + PARCEL_OWN_BYTES;
    size_t beyond = total <= shared->reserve_bytes ? 0 : total - shared->reserve_bytes;
    if (carrier->fetches) {
        carrier->ticket = carrier->ticket != 0 ? carrier->ticket : ++shared->tickets;
        if (!is_next_for_room(shared, carrier) || (beyond > 0 && shared->held_bytes > 0)) {
            return WEIR_AGAIN;
        }
    }
    beyond = beyond < bytes ? beyond : bytes;
    if (beyond > 0 && !weir_mem_try_charge(shared->mem, beyond)) {
        return weir_error_because(err, WEIR_RESOURCE, WEIR_CAUSE_MEMORY,
                                  "a broker's answer has %zu bytes, for which the job's memory has no space; raise "
                                  "taskmanager.memory.size, or let the producers write smaller batches", bytes);
    }
    carrier->ticket = 0;
    carrier->parcel = hold_parcel(shared, bytes);
    carrier->parcel->charged_bytes = beyond;
    weir__fetch_link_give_room(carrier->link, carrier->parcel->room);
    return WEIR_OK;
}

static enum weir_rc take_answer(struct shared *shared, uint32_t peer, struct weir_error *err)
{
    struct carrier *carrier = &shared->carriers[peer];
    struct weir_error why;
    close_parcel(shared);
    shared->open = carrier->parcel;
    carrier->parcel = NULL;
    set_failure(carrier, NULL);
    enum weir_rc rc = weir__fetch_plan_answer(shared->plan, peer, weir__fetch_link_take(carrier->link), shared->open->arena, &why);
    close_parcel(shared);
    return rc == WEIR_OK ? WEIR_OK : break_link(shared, peer, &why, err);
}

/* Does the next thing that a peer's link needs. AGAIN: the link needs nothing. */
static enum weir_rc serve_link(struct shared *shared, uint32_t number, struct weir_error *err)
{
    const struct weir_fetch_peer *peer = &weir__fetch_plan_brokers(shared->plan)->peers[number];
    struct carrier *carrier = &shared->carriers[number];
    struct weir_fetch_call call;
    if (carrier->number != peer->link) {
        drop_link(shared, carrier);
        carrier->number = peer->link;
        carrier->link = peer->link == 0 ? NULL : weir__fetch_link_create(shared->client, shared->settings, peer->host, peer->port);
        return WEIR_OK;
    }
    switch (carrier->link == NULL ? WEIR_LINK_OPENING : weir__fetch_link_state(carrier->link)) {
    case WEIR_LINK_OPENING:
    case WEIR_LINK_CALLING:
        break;
    case WEIR_LINK_READY:
        if (!weir__fetch_plan_call(shared->plan, number, weir__fetch_link_versions(carrier->link), &call)) {
            break;
        }
        carrier->fetches = call.api == WEIR_KAFKA_FETCH;
        weir__fetch_link_call(carrier->link, call.api, call.version, call.body, call.wait_ms);
        return WEIR_OK;
    case WEIR_LINK_SIZED:
        return give_room(shared, carrier, err);
    case WEIR_LINK_ANSWERED:
        return take_answer(shared, number, err);
    case WEIR_LINK_RETIRED:
        weir__fetch_plan_closed(shared->plan, number, false);
        return WEIR_OK;
    case WEIR_LINK_BROKEN:
        return break_link(shared, number, weir__fetch_link_error(carrier->link), err);
    }
    return WEIR_AGAIN;
}

/* --- the client's step --- */

static bool has_room(const struct shared *shared)
{
    for (size_t i = 0; i < shared->ncarriers; i++) {
        if (shared->carriers[i].ticket != 0) {
            return false;
        }
    }
    return shared->held_bytes < shared->reserve_bytes / 2;
}

/* Under the lock. */
static void describe_links(struct shared *shared)
{
    uint32_t connected = 0, under_way = 0;
    for (size_t i = 0; i < shared->ncarriers; i++) {
        enum weir_link_state state = shared->carriers[i].link == NULL ? WEIR_LINK_BROKEN : weir__fetch_link_state(shared->carriers[i].link);
        connected |= state == WEIR_LINK_READY || state == WEIR_LINK_CALLING || state == WEIR_LINK_SIZED;
        under_way += state == WEIR_LINK_OPENING || state == WEIR_LINK_CALLING || state == WEIR_LINK_SIZED;
    }
    shared->health.connected = connected;
    shared->health.requests_under_way = under_way;
    shared->health.failures = shared->failures;
}

static void explain_stall(const struct shared *shared, struct weir_fetch_stall stall, struct weir_error *out_why)
{
    uint32_t number = stall.peer == WEIR_FETCH_NO_PEER ? WEIR_FETCH_SCOUT : stall.peer;
    const struct weir_fetch_peer *peer = &weir__fetch_plan_brokers(shared->plan)->peers[number];
    const char *failure = number < shared->ncarriers ? shared->carriers[number].failure : NULL;
    if (failure != NULL) {
        (void)weir_error_set(out_why, WEIR_EXTERNAL, "%s", failure);
    } else if (number != WEIR_FETCH_SCOUT || peer->failures > 0) {
        (void)weir_error_set(out_why, WEIR_EXTERNAL, "broker %s:%u does not answer", peer->host, peer->port);
    } else {
        (void)weir_error_set(out_why, WEIR_EXTERNAL, "topic %s, partition %d has no leader", stall.topic, (int)stall.partition);
    }
}

/* Shows in health and in the log that a partition has been waiting for a while. Returns when to call again. */
static int64_t report_stall(struct shared *shared, int64_t now_ms)
{
    struct weir_fetch_stall stall = weir__fetch_plan_stall(shared->plan);
    bool is_failing = stall.since_ms <= now_ms - STALLED_MS - shared->settings->wait_ms;
    struct weir_error why = {0};
    if (is_failing) {
        explain_stall(shared, stall, &why);
    }
    if (is_failing || shared->is_failing) {
        weir_client_lock(shared->client);
        shared->stalled_ms = is_failing ? stall.since_ms : WEIR_FETCH_NEVER;
        WEIR_HEALTH_SET(shared->health.reason, why.text);
        weir_client_unlock(shared->client);
    }
    if (is_failing != shared->is_failing) {
        weir_log(weir_client_ctx(shared->client)->log, is_failing ? WEIR_LOG_WARN : WEIR_LOG_INFO,
                 is_failing ? "server_failing" : "server_back", is_failing ? "error" : NULL, why.text, NULL);
    }
    shared->is_failing = is_failing;
    return is_failing || stall.since_ms == WEIR_FETCH_NEVER ? WEIR_FETCH_NEVER : stall.since_ms + STALLED_MS + shared->settings->wait_ms;
}

/* Hands over what was fetched, and takes back wishes and parcels. */
static void meet_task(struct shared *shared)
{
    struct weir_list emptied;
    weir_list_init(&emptied);
    close_parcel(shared);
    bool has_news = !weir_list_empty(&shared->outgoing);
    bool has_new_end = false; /* a task under back pressure shows its lag only when it steps */
    weir_client_lock(shared->client);
    bool was_empty = weir_list_empty(&shared->filled);
    move_parcels(&shared->outgoing, &shared->filled);
    move_parcels(&shared->emptied, &emptied);
    shared->wants_emptied = !has_room(shared);
    for (uint32_t i = 0; i < shared->nwishes; i++) {
        struct wish *wish = &shared->wishes[i];
        if (wish->is_new) {
            weir__fetch_plan_start(shared->plan, i, wish->is_started ? &wish->start : NULL, wish->generation);
        }
        if (wish->is_started) {
            weir__fetch_plan_pause(shared->plan, i, wish->is_paused);
        }
        int64_t end = weir__fetch_plan_end(shared->plan, i);
        has_new_end = has_new_end || end != wish->end;
        wish->is_new = false;
        wish->end = end;
    }
    describe_links(shared);
    weir_client_unlock(shared->client);
    if (has_news ? was_empty : has_new_end) {
        weir_client_wake_task(shared->client);
    }
    for (struct parcel *parcel; (parcel = pop_parcel(&emptied)) != NULL;) {
        release_parcel(shared, parcel);
    }
}

/* Serves each link once. AGAIN: no link needed anything. */
static enum weir_rc serve_links(struct shared *shared, struct weir_error *err)
{
    size_t npeers = weir__fetch_plan_brokers(shared->plan)->npeers;
    shared->carriers = weir_vec_grow(shared->carriers, &shared->carriers_cap, sizeof(*shared->carriers), npeers);
    while (shared->ncarriers < npeers) {
        shared->carriers[shared->ncarriers++] = (struct carrier){0};
    }
    enum weir_rc result = WEIR_AGAIN;
    for (uint32_t i = 0; i < npeers; i++) {
        enum weir_rc rc = serve_link(shared, i, err);
        if (rc != WEIR_OK && rc != WEIR_AGAIN) {
            return rc;
        }
        result = rc == WEIR_OK ? WEIR_OK : result;
    }
    return result;
}

static enum weir_rc step(void *ctx, struct weir_client *client, struct weir_error *err)
{
    struct shared *shared = ctx;
    int64_t now_ms, due_ms;
    enum weir_rc rc;
    bool had_room;
    do {
        meet_task(shared);
        now_ms = weir_client_now_ms(client);
        had_room = has_room(shared);
        due_ms = weir__fetch_plan_tend(shared->plan, now_ms, had_room);
        rc = serve_links(shared, err);
    } while (!weir_client_is_canceled(client) &&
             (rc == WEIR_OK || (rc == WEIR_AGAIN && (shared->open != NULL || had_room != has_room(shared)))));
    int64_t report_ms = report_stall(shared, now_ms);
    due_ms = report_ms < due_ms ? report_ms : due_ms;
    if (now_ms >= shared->spare_ms + SPARE_MS) {
        drop_spares(shared, shared->reserve_bytes);
    }
    due_ms = shared->spare_bytes > 0 && shared->spare_ms + SPARE_MS < due_ms ? shared->spare_ms + SPARE_MS : due_ms;
    if (due_ms != WEIR_FETCH_NEVER) {
        weir_client_step_after(client, due_ms - now_ms);
    }
    return rc;
}

static void destroy_shared(void *ctx)
{
    struct shared *shared = ctx;
    for (size_t i = 0; i < shared->ncarriers; i++) {
        weir__fetch_link_destroy(shared->carriers[i].link);
        free_parcel(shared, shared->carriers[i].parcel);
        set_failure(&shared->carriers[i], NULL);
    }
    free_parcel(shared, shared->open);
    move_parcels(&shared->outgoing, &shared->spares);
    move_parcels(&shared->filled, &shared->spares);
    move_parcels(&shared->emptied, &shared->spares);
    for (struct parcel *parcel; (parcel = pop_parcel(&shared->spares)) != NULL;) {
        free_parcel(shared, parcel);
    }
    weir__fetch_plan_destroy(shared->plan);
    for (size_t i = 0; i < shared->nwishes; i++) {
        weir_free(shared->wishes[i].topic);
    }
    weir_mem_uncharge(shared->mem, shared->reserve_bytes);
    weir__fetch_settings_destroy(shared->settings);
    weir_free(shared->wishes);
    weir_free(shared->carriers);
    weir_free(shared);
}

/* --- the task's thread --- */

static void start(struct weir_kafka_feed *base, uint32_t split, const struct weir_kafka_start *from)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    struct shared *shared = feed->shared;
    weir_client_lock(shared->client);
    shared->wishes = weir_vec_grow(shared->wishes, &shared->wishes_cap, sizeof(*shared->wishes), (size_t)split + 1);
    while (shared->nwishes <= split) {
        shared->wishes[shared->nwishes++] = (struct wish){.end = -1};
    }
    struct wish *wish = &shared->wishes[split];
    if (from != NULL) {
        wish->topic = wish->topic != NULL ? wish->topic : weir_strdup(from->topic);
        wish->start = *from;
        wish->start.topic = wish->topic;
    }
    wish->is_started = from != NULL;
    wish->is_new = true;
    wish->generation++;
    weir_client_unlock(shared->client);
    feed->has_wishes = true;
}

static void stop(struct weir_kafka_feed *base, uint32_t split)
{
    start(base, split, NULL);
}

static void pause_split(struct weir_kafka_feed *base, uint32_t split, bool is_paused)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    weir_client_lock(feed->client);
    if (split < feed->shared->nwishes) {
        feed->shared->wishes[split].is_paused = is_paused;
    }
    weir_client_unlock(feed->client);
    feed->has_wishes = true;
}

/* Gives the parcel that was read back, and takes the next, if there is one. */
static void change_parcel(struct fetch_feed *feed)
{
    struct shared *shared = feed->shared;
    weir_client_lock(feed->client);
    bool notifies = feed->parcel != NULL && shared->wants_emptied;
    if (feed->parcel != NULL) {
        weir_list_push_back(&shared->emptied, &feed->parcel->node);
    }
    feed->parcel = pop_parcel(&shared->filled);
    weir_client_unlock(feed->client);
    feed->at = 0;
    if (notifies) {
        weir_client_notify(feed->client);
    }
}

/* END: the piece has no more to give. */
static enum weir_rc read_piece(struct fetch_feed *feed, struct weir_kafka_event *event, struct weir_error *err)
{
    const struct weir_fetch_piece *piece = &feed->parcel->pieces[feed->at];
    const struct wish *wish = &feed->shared->wishes[piece->split];
    bool was_begun = feed->is_begun;
    if (piece->generation != wish->generation || (was_begun && piece->news != WEIR_KAFKA_MESSAGES)) {
        return WEIR_END;
    }
    feed->is_begun = true;
    *event = (struct weir_kafka_event){.news = piece->news, .split = piece->split, .topic_id = piece->topic_id,
                                       .offset = piece->offset, .code = piece->code, .text = piece->text};
    if (piece->news != WEIR_KAFKA_MESSAGES) {
        return WEIR_OK;
    }
    if (!was_begun) {
        weir__fetch_batches_begin(feed->batches, piece->batches, piece->offset, piece->aborted, piece->naborted);
    }
    enum weir_rc rc = weir__fetch_batches_next(feed->batches, &event->run, err);
    return rc == WEIR_OK || rc == WEIR_END ? rc : weir_error_prefix(err, "topic %s, partition %d", wish->topic, (int)wish->start.partition);
}

static enum weir_rc next(struct weir_kafka_feed *base, struct weir_kafka_event *out_event, struct weir_error *err)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    if (feed->has_wishes) {
        feed->has_wishes = false;
        weir_client_notify(feed->client);
    }
    for (;; feed->at++, feed->is_begun = false) {
        if (feed->parcel == NULL || feed->at == feed->parcel->npieces) {
            change_parcel(feed);
        }
        if (feed->parcel == NULL) {
            return weir_client_check(feed->client, err) != WEIR_OK ? err->rc : WEIR_AGAIN;
        }
        enum weir_rc rc = read_piece(feed, out_event, err);
        if (rc != WEIR_END) {
            return rc;
        }
    }
}

static int64_t end_offset(struct weir_kafka_feed *base, uint32_t split)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    weir_assert(split < feed->shared->nwishes);
    weir_client_lock(feed->client);
    int64_t end = feed->shared->wishes[split].end;
    weir_client_unlock(feed->client);
    return end;
}

static void describe(struct weir_kafka_feed *base, struct weir_table_health *health)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    const struct shared *shared = feed->shared;
    int64_t now_ms = weir_client_now_ms(feed->client);
    weir_client_lock(feed->client);
    health->clients = 1;
    health->connected = shared->health.connected;
    health->requests_under_way = shared->health.requests_under_way;
    health->failures = shared->health.failures;
    if (shared->stalled_ms < now_ms) {
        health->waiting_ms = now_ms - shared->stalled_ms;
        WEIR_HEALTH_SET(health->reason, shared->health.reason);
    }
    weir_client_unlock(feed->client);
}

static void destroy(struct weir_kafka_feed *base)
{
    struct fetch_feed *feed = (struct fetch_feed *)base;
    weir__fetch_batches_destroy(feed->batches);
    free_parcel(feed->shared, feed->parcel);
    weir_client_destroy(feed->client);
    weir_free(feed);
}

/* The feed keeps its links itself, so the client's one connection is never opened. */
static enum weir_rc open_nothing(void *state, struct weir_client *client, struct weir_error *err)
{
    (void)state, (void)client, (void)err;
    return WEIR_OK;
}

static void close_nothing(void *state)
{
    (void)state;
}

static struct shared *create_shared(struct weir_client *client, struct weir_fetch_settings *settings_take, uint64_t prefetch_bytes)
{
    struct shared *shared = weir_malloc(sizeof(*shared));
    *shared = (struct shared){.client = client, .mem = weir_client_ctx(client)->mem, .settings = settings_take,
                              .reserve_bytes = prefetch_bytes < RESERVE_BYTES_MAX ? prefetch_bytes : RESERVE_BYTES_MAX,
                              .stalled_ms = WEIR_FETCH_NEVER};
    weir_list_init(&shared->filled);
    weir_list_init(&shared->emptied);
    weir_list_init(&shared->outgoing);
    weir_list_init(&shared->spares);
    shared->plan = weir__fetch_plan_create(settings_take, (int32_t)(shared->reserve_bytes / ANSWERS_PER_RESERVE), plan_on_piece, shared);
    weir_mem_charge(shared->mem, shared->reserve_bytes);
    return shared;
}

/* A table that sets how long a fetch waits has made its own choice between latency and cost. */
static int64_t choose_interval_ms(const struct weir_conn_ctx *ctx)
{
    bool is_tuned = weir_table_option(ctx->table, "properties.fetch.min.bytes") != NULL ||
                    weir_table_option(ctx->table, "properties.fetch.max.wait.ms") != NULL;
    return is_tuned || ctx->graph == NULL ? 0 : weir_read_interval_ms(ctx->graph, ctx->vertex);
}

enum weir_rc weir__fetch_feed_create(const struct weir_conn_ctx *ctx, const rd_kafka_conf_t *conf, uint64_t prefetch_bytes,
                                     struct weir_kafka_feed **out_feed, struct weir_error *err)
{
    static const struct weir_kafka_feed_vtable vtable = {.start = start, .stop = stop, .finish = stop, .pause = pause_split, .next = next,
                                                         .end_offset = end_offset, .describe = describe, .destroy = destroy};
    static const struct weir_client_vtable connector = {.system = "kafka", .open = open_nothing, .close = close_nothing};
    static const struct weir_adapter_vtable adapter = {.step = step, .destroy = destroy_shared};
    struct weir_fetch_settings *settings = NULL;
    struct weir_client *client = NULL;
    struct weir_conn_ctx unlisted = *ctx; /* the source shows one record of health for both feeds */
    unlisted.health = NULL;
    if (weir__fetch_settings_create(conf, &settings, err) != WEIR_OK || weir_client_create(&unlisted, &connector, &client, err) != WEIR_OK) {
        weir__fetch_settings_destroy(settings);
        return err->rc;
    }
    settings->interval_ms = choose_interval_ms(ctx);
    struct fetch_feed *feed = weir_malloc(sizeof(*feed));
    *feed = (struct fetch_feed){.base.vtable = &vtable, .client = client, .shared = create_shared(client, settings, prefetch_bytes),
                                .batches = weir__fetch_batches_create(ctx->mem, settings->checks_crcs)};
    if (weir_client_start(client, &adapter, feed->shared, err) != WEIR_OK) {
        destroy(&feed->base);
        return err->rc;
    }
    *out_feed = &feed->base;
    return WEIR_OK;
}
