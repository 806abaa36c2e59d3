/*
 * The newest rows of one dashboard's panels, and which query runs next. Viewers are answered from
 * here and never wait for a database. Pure; times are monotonic.
 *
 *   FRESH --(want)--> WANTED --(next)--> READING --(set_rows, set_error)--> FRESH
 *
 * [PANELS-1] A query runs only if somebody looks, and its rows are kept for `refresh`.
 * [PANELS-2] At most WEIR_PANEL_READS_MAX queries run in one database, the most overdue first. Panels
 *     of other databases do not wait for them.
 * [PANELS-3] A query that fails leaves the panel's earlier rows. It is due again after
 *     WEIR_PANEL_RETRY_MS at the latest.
 */
#ifndef WEIR_JOBMANAGER_DASHBOARD_PANEL_CACHE_H
#define WEIR_JOBMANAGER_DASHBOARD_PANEL_CACHE_H

#include "common/base/buf.h"
#include "jobmanager/dashboard/dashboard_def.h"

enum { WEIR_PANEL_READS_MAX = 4, WEIR_PANEL_RETRY_MS = 10000 };

enum weir_panel_state { WEIR_PANEL_FRESH, WEIR_PANEL_WANTED, WEIR_PANEL_READING };

struct weir_panel {
    enum weir_panel_state state;
    int64_t due_ms;
    uint64_t database;    /* a hash of its address */
    struct weir_buf rows; /* JSON; empty until a query has succeeded */
    uint64_t rows_hash;
    int64_t read_ms;
    struct weir_error error; /* of the last run; rc is WEIR_OK if there was none */
};

struct weir_panel_cache {
    struct weir_arena *arena;
    const char *text;
    const struct weir_dashboard_def *def;
    struct weir_panel panels[WEIR_DASHBOARD_PANELS_MAX];
};

/* text is the dashboard's file, and is copied. Errors as weir_dashboard_def_parse. */
enum weir_rc weir_panel_cache_create(struct weir_slice text, const char *file, struct weir_panel_cache **out_cache,
                                     struct weir_error *err) WEIR_CHECKED;
void weir_panel_cache_destroy(struct weir_panel_cache *cache); /* accepts NULL */

bool weir_panel_cache_is_due(const struct weir_panel_cache *cache, uint32_t idx, int64_t now_ms);

/* A viewer has found the panel due. `address` is that of its database. */
void weir_panel_cache_want(struct weir_panel_cache *cache, uint32_t idx, struct weir_slice address);

/* Takes the panel whose query is to start now. False if there is none. */
bool weir_panel_cache_next(struct weir_panel_cache *cache, uint32_t *out_idx);

/* The two ends of a query. */
void weir_panel_cache_set_rows(struct weir_panel_cache *cache, uint32_t idx, struct weir_slice rows, int64_t now_ms);
void weir_panel_cache_set_error(struct weir_panel_cache *cache, uint32_t idx, const struct weir_error *error, int64_t now_ms);

size_t weir_panel_cache_bytes(const struct weir_panel_cache *cache); /* of all rows */

#endif
