/*
 * The results of direct queries, which the leader keeps until their clients have fetched them. A result
 * that was read to its end stays only while there is room, in case the last request is repeated. Pure.
 */
#ifndef WEIR_JOBMANAGER_VIEW_DIRECT_RESULTS_H
#define WEIR_JOBMANAGER_VIEW_DIRECT_RESULTS_H

#include "common/base/hmap.h"
#include "common/base/list.h"
#include "jobmanager/api/jm_api.h"

enum { WEIR_DIRECT_RESULTS_BYTES_MAX = 32 << 20, WEIR_DIRECT_RESULT_MS = 60000 };

struct weir_direct_results {
    struct weir_hmap *by_id;
    struct weir_list unread, read; /* in the order of their expiry */
    size_t bytes;
};

struct weir_direct_result {
    struct weir_list node;
    char id[WEIR_JOB_ID_TEXT + 1];
    char *user;
    int64_t expires_ms;
    struct weir_buf rows; /* with ",\n" between them */
};

void weir_direct_results_init(struct weir_direct_results *results);
void weir_direct_results_fini(struct weir_direct_results *results);

/* Copies the rows, and replaces a result with the same id. AGAIN: there is no room. */
enum weir_rc weir_direct_results_put(struct weir_direct_results *results, const char *id, const char *user, struct weir_slice rows,
                                     int64_t now_ms, struct weir_error *err) WEIR_CHECKED;

struct weir_direct_result *weir_direct_results_find(const struct weir_direct_results *results, const char *id); /* may be NULL */

/* The page borrows its rows. As with a job, only a page without rows is FINISHED. */
struct weir_result_page weir_direct_results_page(struct weir_direct_results *results, struct weir_direct_result *result, uint64_t from,
                                                 uint32_t rows_max, int64_t now_ms);

void weir_direct_results_expire(struct weir_direct_results *results, int64_t now_ms);

#endif
