/*
 * Decides what an operator asks an outside system, and when. Each input row gets a ticket, which
 * has its answer now or later. Tickets are gathered into requests, and answered ones are the cache.
 *
 * [CALLS-1] Rows with the same key share a ticket that has not been sent yet, or whose answer is in
 *     the cache. So without a cache, no row gets an answer that is older than the row.
 * [CALLS-2] The keys of a request are distinct, and at most `capacity` keys are under way.
 * [CALLS-3] A key that is to be asked again because it has no rows holds up no other key, and its
 *     absence is never cached.
 * [CALLS-4] The cache drops the keys that were not used for longest.
 *
 * Pure; one thread. Time is monotonic.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_JOIN_ASYNC_CALLS_H
#define WEIR_TASKMANAGER_OPERATORS_JOIN_ASYNC_CALLS_H

#include "common/base/list.h"
#include "common/catalog/groups/lookup_options.h"
#include "common/plan/spec_call.h"

struct weir_ticket {
    struct weir_slice key;     /* mostly of common/data/rowkey.h */
    struct weir_slice matches; /* the answer (common/plan/spec_matches.h) */
    bool is_answered;
    struct {
        struct weir_list link; /* among the unsent, the missed or the cached ones */
        uint32_t refs, misses, cached_rows;
        int64_t since_ms, used_ms; /* when it entered its list, and when the cache last gave it out */
        uint8_t *answer;
    } priv;
};

struct weir_async_request {
    struct weir_list link;
    uint32_t count;
    struct weir_ticket *tickets[];
};

struct weir_async_options {
    struct weir_call_options call;
    struct weir_cache_options cache;
    bool shares_keys; /* false for a model, which is asked once for each row */
    uint64_t seed;
};

/* These may differ from one request to the next. */
struct weir_async_limits {
    uint32_t keys_max, requests_max;
    int64_t gather_ms; /* how long a ticket waits for others to fill its request */
};

struct weir_async_counts {
    uint64_t rows, rows_from_cache, empty_answers;
    uint64_t bytes, cache_bytes; /* of all tickets, and of the cached ones */
};

struct weir_async_calls;

struct weir_async_calls *weir_async_calls_create(const struct weir_async_options *options);
void weir_async_calls_destroy(struct weir_async_calls *calls); /* accepts NULL; all tickets were released */

/* These return the ticket for one row, which the caller releases. */
struct weir_ticket *weir_async_calls_ask(struct weir_async_calls *calls, struct weir_slice key, int64_t now_ms);
struct weir_ticket *weir_async_calls_answered(struct weir_async_calls *calls, struct weir_slice matches); /* is never sent; copies */
struct weir_ticket *weir_async_calls_share(struct weir_ticket *ticket);                                   /* accepts NULL */
void weir_async_calls_release(struct weir_async_calls *calls, struct weir_ticket *ticket); /* accepts NULL */

/* The next request to send, which is valid until it is answered. NULL: there is none before an answer
 * comes or *out_wait_ms have passed (-1: no such time). */
struct weir_async_request *weir_async_calls_next(struct weir_async_calls *calls, struct weir_async_limits limits,
                                                 int64_t now_ms, int64_t *out_wait_ms);

/* Ends a request with the matches of each of its tickets, which are copied. */
void weir_async_calls_answer(struct weir_async_calls *calls, struct weir_async_request *request,
                             const struct weir_buf *answers, int64_t now_ms);

/* Ends all requests under way without an answer. Their tickets are the next to be sent. */
void weir_async_calls_withdraw(struct weir_async_calls *calls);

/* Drops a bounded number of cached keys that have expired or exceed bytes_max. */
void weir_async_calls_trim(struct weir_async_calls *calls, uint64_t bytes_max, int64_t now_ms);

const struct weir_async_counts *weir_async_calls_counts(const struct weir_async_calls *calls);

#endif
