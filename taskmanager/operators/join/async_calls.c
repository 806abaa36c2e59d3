#include "taskmanager/operators/join/async_calls.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"
#include "common/base/mem.h"

enum {
    TICKET_OVERHEAD_BYTES = sizeof(struct weir_ticket) + 96, /* with its share of a map */
    TRIMMED_MAX = 4 * WEIR_BATCH_ROWS_MAX,
};

/* The list or request that has a ticket holds a reference to it. */
struct weir_async_calls {
    struct weir_async_options options;
    struct weir_hmap *shared; /* by key, the tickets that further rows may get (CALLS-1) */
    struct weir_list unsent, missed, cached; /* the oldest first */
    struct weir_list requests;               /* the newest first */
    uint32_t nunsent, nrequests, nunder_way;
    int64_t cached_rows;
    struct weir_async_counts counts;
};

static struct weir_ticket *first_ticket(const struct weir_list *list)
{
    return weir_list_empty(list) ? NULL : WEIR_CONTAINER_OF(list->next, struct weir_ticket, priv.link);
}

static uint64_t ticket_bytes(const struct weir_ticket *ticket)
{
    return TICKET_OVERHEAD_BYTES + 2 * ticket->key.len + ticket->matches.len;
}

static void append(struct weir_list *list, struct weir_ticket *ticket, int64_t now_ms)
{
    weir_list_remove(&ticket->priv.link);
    weir_list_push_back(list, &ticket->priv.link);
    ticket->priv.since_ms = ticket->priv.used_ms = now_ms;
}

void weir_async_calls_release(struct weir_async_calls *calls, struct weir_ticket *ticket)
{
    if (ticket != NULL && --ticket->priv.refs == 0) {
        weir_assert(!weir_list_linked(&ticket->priv.link));
        calls->counts.bytes -= ticket_bytes(ticket);
        weir_free(ticket->priv.answer);
        weir_free(ticket);
    }
}

struct weir_async_calls *weir_async_calls_create(const struct weir_async_options *options)
{
    weir_assert(options->shares_keys || options->cache.kind == WEIR_CACHE_NONE);
    struct weir_async_calls *calls = weir_malloc(sizeof(*calls));
    *calls = (struct weir_async_calls){.options = *options, .shared = weir_hmap_create(options->seed)};
    weir_list_init(&calls->unsent);
    weir_list_init(&calls->missed);
    weir_list_init(&calls->cached);
    weir_list_init(&calls->requests);
    return calls;
}

static void release_all(struct weir_async_calls *calls, struct weir_list *list)
{
    for (struct weir_ticket *ticket; (ticket = first_ticket(list)) != NULL;) {
        weir_list_remove(&ticket->priv.link);
        weir_async_calls_release(calls, ticket);
    }
}

void weir_async_calls_destroy(struct weir_async_calls *calls)
{
    if (calls == NULL) {
        return;
    }
    weir_async_calls_withdraw(calls);
    release_all(calls, &calls->unsent);
    release_all(calls, &calls->missed);
    release_all(calls, &calls->cached);
    weir_assert(calls->counts.bytes == 0);
    weir_hmap_destroy(calls->shared);
    weir_free(calls);
}

const struct weir_async_counts *weir_async_calls_counts(const struct weir_async_calls *calls)
{
    return &calls->counts;
}

/* --- the cache --- */

static bool has_expired(const struct weir_async_calls *calls, const struct weir_ticket *ticket, int64_t now_ms)
{
    const struct weir_cache_options *cache = &calls->options.cache;
    return (cache->after_write_ms > 0 && now_ms - ticket->priv.since_ms >= cache->after_write_ms) ||
           (cache->after_access_ms > 0 && now_ms - ticket->priv.used_ms >= cache->after_access_ms);
}

static void evict(struct weir_async_calls *calls, struct weir_ticket *ticket)
{
    weir_assert(ticket->is_answered);
    weir_hmap_remove(calls->shared, ticket->key);
    weir_list_remove(&ticket->priv.link);
    calls->cached_rows -= ticket->priv.cached_rows;
    calls->counts.cache_bytes -= ticket_bytes(ticket);
    weir_async_calls_release(calls, ticket);
}

/* A key without rows counts as one row. */
static uint32_t count_rows(struct weir_slice matches)
{
    uint32_t rows = 0;
    for (struct weir_reader reader = weir_reader(matches); reader.rest.len > 0 && !reader.failed; rows++) {
        weir_read_bytes(&reader);
    }
    return rows > 0 ? rows : 1;
}

static void offer_to_cache(struct weir_async_calls *calls, struct weir_ticket *ticket, int64_t now_ms)
{
    const struct weir_cache_options *cache = &calls->options.cache;
    if (cache->kind != WEIR_CACHE_PARTIAL) {
        return;
    }
    struct weir_ticket *older = weir_hmap_get(calls->shared, ticket->key);
    if (older != NULL && older->is_answered) {
        evict(calls, older);
    }
    bool keeps_misses = cache->keeps_misses && calls->options.call.miss_retries == 0; /* CALLS-3 */
    ticket->priv.cached_rows = count_rows(ticket->matches);
    if ((ticket->matches.len == 0 && !keeps_misses) || (cache->rows_max > 0 && ticket->priv.cached_rows > cache->rows_max)) {
        return;
    }
    ticket->priv.refs++;
    weir_hmap_put(calls->shared, ticket->key, ticket);
    append(&calls->cached, ticket, now_ms);
    calls->cached_rows += ticket->priv.cached_rows;
    calls->counts.cache_bytes += ticket_bytes(ticket);
    while (cache->rows_max > 0 && calls->cached_rows > cache->rows_max) {
        evict(calls, first_ticket(&calls->cached));
    }
}

void weir_async_calls_trim(struct weir_async_calls *calls, uint64_t bytes_max, int64_t now_ms)
{
    for (uint32_t i = 0; i < TRIMMED_MAX; i++) {
        struct weir_ticket *ticket = first_ticket(&calls->cached);
        if (ticket == NULL || (calls->counts.cache_bytes <= bytes_max && !has_expired(calls, ticket, now_ms))) {
            return;
        }
        evict(calls, ticket);
    }
}

/* --- asking --- */

static struct weir_ticket *add_ticket(struct weir_async_calls *calls, struct weir_slice key, int64_t now_ms)
{
    struct weir_ticket *ticket = weir_malloc(sizeof(*ticket) + key.len);
    *ticket = (struct weir_ticket){.key = weir_slice(key.len > 0 ? memcpy(ticket + 1, key.data, key.len) : NULL, key.len), .priv.refs = 1};
    calls->counts.bytes += ticket_bytes(ticket);
    append(&calls->unsent, ticket, now_ms);
    calls->nunsent++;
    if (calls->options.shares_keys) {
        weir_hmap_put(calls->shared, key, ticket);
    }
    return ticket;
}

struct weir_ticket *weir_async_calls_ask(struct weir_async_calls *calls, struct weir_slice key, int64_t now_ms)
{
    struct weir_ticket *ticket = calls->options.shares_keys ? weir_hmap_get(calls->shared, key) : NULL;
    if (ticket != NULL && ticket->is_answered && has_expired(calls, ticket, now_ms)) {
        evict(calls, ticket);
        ticket = NULL;
    }
    if (ticket == NULL) {
        ticket = add_ticket(calls, key, now_ms);
    } else if (ticket->is_answered) { /* CALLS-4 */
        append(&calls->cached, ticket, ticket->priv.since_ms);
        ticket->priv.used_ms = now_ms;
        calls->counts.rows_from_cache++;
    }
    calls->counts.rows++;
    ticket->priv.refs++;
    return ticket;
}

struct weir_ticket *weir_async_calls_answered(struct weir_async_calls *calls, struct weir_slice matches)
{
    struct weir_ticket *ticket = weir_malloc(sizeof(*ticket) + matches.len);
    *ticket = (struct weir_ticket){.is_answered = true, .priv.refs = 1};
    ticket->matches = weir_slice(matches.len > 0 ? memcpy(ticket + 1, matches.data, matches.len) : NULL, matches.len);
    calls->counts.bytes += ticket_bytes(ticket);
    return ticket;
}

struct weir_ticket *weir_async_calls_share(struct weir_ticket *ticket)
{
    if (ticket != NULL) {
        ticket->priv.refs++;
    }
    return ticket;
}

/* Makes the missed tickets unsent whose delay is over. Returns the time until the next one, or -1. */
static int64_t revive_missed(struct weir_async_calls *calls, int64_t now_ms)
{
    for (struct weir_ticket *ticket; (ticket = first_ticket(&calls->missed)) != NULL;) {
        int64_t left_ms = ticket->priv.since_ms + calls->options.call.miss_delay_ms - now_ms;
        if (left_ms > 0) {
            return left_ms;
        }
        append(&calls->unsent, ticket, now_ms);
        calls->nunsent++;
    }
    return -1;
}

/* A key can have several unsent tickets, as when one is asked again. `keys` are those of the request. */
static bool may_join(struct weir_async_calls *calls, struct weir_ticket *ticket, struct weir_hmap *keys)
{
    if (!calls->options.shares_keys) {
        return true;
    }
    if (weir_hmap_put(keys, ticket->key, ticket) != NULL) { /* CALLS-2 */
        return false;
    }
    if (weir_hmap_get(calls->shared, ticket->key) == ticket) { /* CALLS-1 */
        weir_hmap_remove(calls->shared, ticket->key);
    }
    return true;
}

static struct weir_async_request *make_request(struct weir_async_calls *calls, uint32_t count_max)
{
    struct weir_async_request *request = weir_calloc(1, sizeof(*request) + count_max * sizeof(struct weir_ticket *));
    struct weir_hmap *keys = weir_hmap_create(calls->options.seed);
    struct weir_list *next = calls->unsent.next;
    size_t bytes = 0;
    for (uint32_t i = 0; i < count_max && bytes < WEIR_BATCH_BYTES_MAX; i++) {
        struct weir_ticket *ticket = WEIR_CONTAINER_OF(next, struct weir_ticket, priv.link);
        next = next->next;
        if (may_join(calls, ticket, keys)) {
            weir_list_remove(&ticket->priv.link);
            request->tickets[request->count++] = ticket;
            bytes += ticket->key.len;
        }
    }
    weir_hmap_destroy(keys);
    weir_list_push_front(&calls->requests, &request->link);
    calls->nrequests++;
    calls->nunsent -= request->count;
    calls->nunder_way += request->count;
    return request;
}

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

struct weir_async_request *weir_async_calls_next(struct weir_async_calls *calls, struct weir_async_limits limits,
                                                 int64_t now_ms, int64_t *out_wait_ms)
{
    *out_wait_ms = revive_missed(calls, now_ms);
    uint32_t capacity = calls->options.call.capacity;
    uint32_t full_count = least(least(limits.keys_max, capacity), WEIR_BATCH_ROWS_MAX);
    uint32_t count = least(calls->nunsent, full_count);
    const struct weir_ticket *oldest = first_ticket(&calls->unsent);
    /* One full request more is handed over early, so that the connection does not stand idle. */
    if (oldest == NULL || calls->nunder_way + count > capacity || calls->nrequests >= limits.requests_max + (count == full_count)) {
        return NULL;
    }
    int64_t left_ms = oldest->priv.since_ms + limits.gather_ms - now_ms;
    if (count < full_count && left_ms > 0) {
        *out_wait_ms = *out_wait_ms >= 0 && *out_wait_ms < left_ms ? *out_wait_ms : left_ms;
        return NULL;
    }
    return make_request(calls, count);
}

/* --- answers --- */

static void free_request(struct weir_async_calls *calls, struct weir_async_request *request)
{
    weir_assert(calls->nunder_way >= request->count);
    weir_list_remove(&request->link);
    calls->nrequests--;
    calls->nunder_way -= request->count;
    weir_free(request);
}

void weir_async_calls_answer(struct weir_async_calls *calls, struct weir_async_request *request,
                             const struct weir_buf *answers, int64_t now_ms)
{
    for (uint32_t i = 0; i < request->count; i++) {
        struct weir_ticket *ticket = request->tickets[i];
        size_t len = answers[i].len;
        if (len == 0 && ticket->priv.misses++ < calls->options.call.miss_retries) {
            append(&calls->missed, ticket, now_ms);
            continue;
        }
        ticket->priv.answer = len > 0 ? memcpy(weir_malloc(len), answers[i].data, len) : NULL;
        ticket->matches = weir_slice(ticket->priv.answer, len);
        ticket->is_answered = true;
        calls->counts.bytes += len;
        calls->counts.empty_answers += len == 0;
        offer_to_cache(calls, ticket, now_ms);
        weir_async_calls_release(calls, ticket);
    }
    free_request(calls, request);
}

void weir_async_calls_withdraw(struct weir_async_calls *calls)
{
    while (!weir_list_empty(&calls->requests)) {
        struct weir_async_request *request = WEIR_CONTAINER_OF(calls->requests.next, struct weir_async_request, link);
        for (uint32_t i = request->count; i-- > 0;) {
            weir_list_push_front(&calls->unsent, &request->tickets[i]->priv.link);
        }
        calls->nunsent += request->count;
        free_request(calls, request);
    }
}
