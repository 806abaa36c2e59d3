#include "jobmanager/view/direct_results.h"

#include "common/base/mem.h"

enum { OVERHEAD_BYTES = 512 };

void weir_direct_results_init(struct weir_direct_results *results)
{
    *results = (struct weir_direct_results){.by_id = weir_hmap_create(0)};
    weir_list_init(&results->unread);
    weir_list_init(&results->read);
}

void weir_direct_results_fini(struct weir_direct_results *results)
{
    weir_direct_results_expire(results, INT64_MAX);
    weir_hmap_destroy(results->by_id);
}

static void drop(struct weir_direct_results *results, struct weir_direct_result *result)
{
    (void)weir_hmap_remove(results->by_id, weir_slice_str(result->id));
    weir_list_remove(&result->node);
    results->bytes -= OVERHEAD_BYTES + result->rows.len;
    weir_buf_fini(&result->rows);
    weir_free(result->user);
    weir_free(result);
}

static struct weir_direct_result *oldest_of(const struct weir_list *list)
{
    return weir_list_empty(list) ? NULL : WEIR_CONTAINER_OF(list->next, struct weir_direct_result, node);
}

void weir_direct_results_expire(struct weir_direct_results *results, int64_t now_ms)
{
    const struct weir_list *lists[] = {&results->unread, &results->read};
    for (size_t i = 0; i < 2; i++) {
        for (struct weir_direct_result *oldest; (oldest = oldest_of(lists[i])) != NULL && oldest->expires_ms <= now_ms;) {
            drop(results, oldest);
        }
    }
}

struct weir_direct_result *weir_direct_results_find(const struct weir_direct_results *results, const char *id)
{
    return weir_hmap_get(results->by_id, weir_slice_str(id));
}

enum weir_rc weir_direct_results_put(struct weir_direct_results *results, const char *id, const char *user, struct weir_slice rows,
                                     int64_t now_ms, struct weir_error *err)
{
    struct weir_direct_result *result = weir_direct_results_find(results, id);
    if (result != NULL) {
        drop(results, result);
    }
    while (results->bytes + OVERHEAD_BYTES + rows.len > WEIR_DIRECT_RESULTS_BYTES_MAX) {
        if ((result = oldest_of(&results->read)) == NULL) {
            return weir_error_set(err, WEIR_AGAIN, "%d MiB of results are waiting to be fetched, which is the limit; repeat the request",
                                  WEIR_DIRECT_RESULTS_BYTES_MAX >> 20);
        }
        drop(results, result);
    }
    result = weir_malloc(sizeof(*result));
    *result = (struct weir_direct_result){.user = weir_strdup(user), .expires_ms = now_ms + WEIR_DIRECT_RESULT_MS};
    memcpy(result->id, id, strnlen(id, WEIR_JOB_ID_TEXT));
    weir_buf_put_slice(&result->rows, rows);
    results->bytes += OVERHEAD_BYTES + rows.len;
    weir_list_push_back(&results->unread, &result->node);
    (void)weir_hmap_put(results->by_id, weir_slice_str(result->id), result);
    return WEIR_OK;
}

/* Moves *at past at most `count` rows, and returns how many there were. JSON has no line break within a row. */
static uint32_t skip_rows(struct weir_slice rows, size_t *at, uint64_t count)
{
    uint32_t skipped = 0;
    for (; skipped < count && *at < rows.len; skipped++) {
        const uint8_t *end = memchr(rows.data + *at, '\n', rows.len - *at);
        *at = end != NULL ? (size_t)(end - rows.data) + 1 : rows.len;
    }
    return skipped;
}

struct weir_result_page weir_direct_results_page(struct weir_direct_results *results, struct weir_direct_result *result, uint64_t from,
                                                 uint32_t rows_max, int64_t now_ms)
{
    struct weir_slice rows = weir_buf_slice(&result->rows);
    size_t begin = 0;
    (void)skip_rows(rows, &begin, from);
    size_t end = begin;
    struct weir_result_page page = {.state = begin == rows.len ? WEIR_JOB_FINISHED : WEIR_JOB_RUNNING,
                                    .nrows = skip_rows(rows, &end, rows_max)};
    page.next = from + page.nrows;
    if (page.nrows > 0) {
        page.rows = weir_slice(rows.data + begin, end - begin - (end < rows.len ? strlen(",\n") : 0));
    }
    result->expires_ms = now_ms + WEIR_DIRECT_RESULT_MS;
    weir_list_remove(&result->node);
    weir_list_push_back(page.state == WEIR_JOB_FINISHED ? &results->read : &results->unread, &result->node);
    return page;
}
