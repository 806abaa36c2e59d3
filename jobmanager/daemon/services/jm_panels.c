/*
 * Fills the caches of the dashboards that people look at, by asking TaskManagers to run the panels'
 * queries. Only the leader does so, and a new one begins with empty caches.
 */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/plan/table_server.h"
#include "jobmanager/daemon/jm_internal.h"
#include "jobmanager/dashboard/panel_cache.h"
#include "jobmanager/dashboard/panel_table.h"
#include "proto/dashboard.pb-c.h"
#include "proto/methods.h"
#include "proto/schema_codec.h"

#include <inttypes.h>

enum {
    TABLE_READS_MAX = 64, /* of all dashboards; leaves room for orders on the way to a TaskManager */
    TABLE_READ_DEADLINE_MS = 6000,
    CACHED_BYTES_MAX = 64 << 20,
    UNWATCHED_MS = 60000, /* a cache that nobody has looked at for `refresh` and this long may go */
};

struct weir_jm_panels {
    struct weir_hmap *watched; /* the dashboards that were looked at lately, by name */
    uint64_t serials;
    uint32_t reads; /* under way */
};

struct watched {
    struct weir_panel_cache *cache;
    uint64_t serial; /* tells it from earlier caches of the same name, whose queries may still run */
    int64_t expires_ms;
};

struct table_read {
    struct weir_jm *jm;
    char *name;
    uint64_t serial;
    uint32_t idx;
};

/* --- tables --- */

/* A live job comes first, then the catalog, then a job that has ended. */
static enum weir_rc find_table(struct weir_jm *jm, const struct weir_dashboard_def *def, uint32_t idx, struct weir_arena *arena,
                               struct weir_table_spec *out_table, struct weir_error *err)
{
    const char *name = (const char *)def->panels[idx].table->text.data;
    bool is_stored = weir_stored_catalog_find(weir_jm_catalog(jm), name) != NULL;
    enum weir_rc rc = WEIR_NOT_FOUND;
    for (uint32_t i = 0; rc == WEIR_NOT_FOUND && i < def->njobs; i++) {
        struct weir_job_view job;
        if (weir_jm_job_find(jm, weir_slice_str(def->jobs[i]), &job) && job.graph != NULL &&
            !(is_stored && weir_job_state_terminal(job.state))) {
            rc = weir_panel_table_of_job(job.graph, name, arena, out_table, err);
        }
    }
    if (rc == WEIR_NOT_FOUND) {
        rc = weir_panel_table_of_catalog(weir_jm_catalog(jm), name, arena, out_table, err);
    }
    if (rc == WEIR_NOT_FOUND && def->njobs > 0) {
        return weir_error_set(err, rc, "there is no jdbc table `%s` in a job `%s`%s or in the catalog `" WEIR_STORED_CATALOG "`; "
                                       "run the job first, and name it with the key `job`",
                              name, def->jobs[0], def->njobs > 1 ? ", in the other jobs" : "");
    }
    return rc;
}

enum weir_rc weir__jm_panels_check_tables(struct weir_jm *jm, const struct weir_dashboard_def *def, const char *file,
                                          struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < def->npanels; i++) {
        struct weir_table_spec table;
        struct weir_error why;
        if (def->panels[i].table == NULL && weir_meta_level(weir_dispatcher_meta(jm->dispatcher)) < WEIR_LEVEL_0_14) {
            rc = weir_jm_refuse_below_level("a panel without the key `table`", WEIR_LEVEL_0_14, err);
        } else if (def->panels[i].table != NULL && find_table(jm, def, i, arena, &table, &why) != WEIR_OK) {
            rc = weir_yaml_error(err, file, def->panels[i].table, "%s", why.text);
        }
    }
    weir_arena_destroy(arena);
    return rc;
}

/* --- queries --- */

static void start_reads(struct weir_jm *jm, const struct watched *watched);

static size_t cached_bytes(const struct weir_jm *jm)
{
    size_t bytes = 0;
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(jm->panels->watched, &it);) {
        bytes += weir_panel_cache_bytes(((const struct watched *)it.value)->cache);
    }
    return bytes;
}

static struct table_read *read_create(struct weir_jm *jm, const struct watched *watched, uint32_t idx)
{
    struct table_read *read = weir_malloc(sizeof(*read));
    *read = (struct table_read){.jm = jm, .name = weir_strdup(watched->cache->def->name), .serial = watched->serial, .idx = idx};
    jm->panels->reads++;
    return read;
}

static void read_destroy(void *ctx)
{
    struct table_read *read = ctx;
    weir_free(read->name);
    weir_free(read);
}

static void read_on_answer(void *ctx, enum weir_rc rc, struct weir_slice rows, const struct weir_error *why)
{
    struct table_read *read = ctx;
    struct weir_jm *jm = read->jm;
    weir_assert(jm->panels->reads > 0);
    jm->panels->reads--;
    const struct watched *watched = weir_hmap_get(jm->panels->watched, weir_slice_str(read->name));
    if (watched != NULL && watched->serial == read->serial) {
        struct weir_error err = *why;
        if (rc == WEIR_TIMEOUT || rc == WEIR_CLOSED || rc == WEIR_CANCELED) {
            (void)weir_error_prefix(&err, "the TaskManager that runs the query has no answer");
        } else if (rc == WEIR_OK && cached_bytes(jm) - watched->cache->panels[read->idx].rows.len + rows.len > CACHED_BYTES_MAX) {
            rc = weir_error_set(&err, WEIR_LIMIT, "all open dashboards may have %d MiB of rows; select fewer rows or columns",
                                CACHED_BYTES_MAX >> 20);
        }
        if (rc == WEIR_OK) {
            weir_panel_cache_set_rows(watched->cache, read->idx, rows, weir__jm_now(jm).mono_ms);
        } else {
            weir_panel_cache_set_error(watched->cache, read->idx, &err, weir__jm_now(jm).mono_ms);
        }
        start_reads(jm, watched);
    }
    read_destroy(read);
}

/* The TaskManager that was heard last is the least likely to be dead, and they take turns so. */
static const char *choose_taskmanager(struct weir_jm *jm)
{
    struct weir_tm_view chosen = {.id = NULL};
    for (uint32_t i = 0; i < weir_jm_tm_count(jm); i++) {
        struct weir_tm_view tm;
        weir_jm_tm_view(jm, i, &tm);
        if (chosen.id == NULL || tm.last_heartbeat_wall_ms > chosen.last_heartbeat_wall_ms) {
            chosen = tm;
        }
    }
    return chosen.id;
}

static void encode_table(const struct weir_table_spec *table, struct weir_arena *arena, Weir__Dashboard__TableReadRequest *question)
{
    question->table = weir_proto_text(table->name);
    question->connector = weir_proto_text(table->connector);
    question->n_options = table->noptions;
    question->options = weir_arena_alloc(arena, table->noptions * sizeof(*question->options));
    for (uint32_t i = 0; i < table->noptions; i++) {
        Weir__Dashboard__Option *option = weir_arena_alloc(arena, sizeof(*option));
        weir__dashboard__option__init(option);
        option->key = weir_proto_text(table->options[i].key);
        option->value = weir_proto_text(table->options[i].value);
        question->options[i] = option;
    }
}

static enum weir_rc start_read(struct weir_jm *jm, const struct watched *watched, uint32_t idx, struct weir_arena *arena,
                               struct weir_error *err)
{
    const struct weir_dashboard_def *def = watched->cache->def;
    struct weir_table_spec table;
    if (def->panels[idx].table == NULL) {
        weir__jm_panel_query(jm, (const char *)def->panels[idx].sql->text.data, read_on_answer, read_destroy, read_create(jm, watched, idx));
        return WEIR_OK;
    }
    if (find_table(jm, def, idx, arena, &table, err) != WEIR_OK) {
        return err->rc;
    }
    const char *tm_id = choose_taskmanager(jm);
    if (tm_id == NULL) {
        return weir_error_set(err, WEIR_AGAIN, "queries are run by a TaskManager, and none is registered");
    }
    Weir__Dashboard__TableReadRequest question = WEIR__DASHBOARD__TABLE_READ_REQUEST__INIT;
    encode_table(&table, arena, &question);
    question.sql = weir_proto_text((const char *)def->panels[idx].sql->text.data);
    question.level = weir_meta_level(weir_dispatcher_meta(jm->dispatcher));
    question.lane = weir_strfmt("%016" PRIx64 " %s", watched->cache->panels[idx].database, def->name);
    weir__jm_ask_tm(jm, tm_id, WEIR_METHOD_TABLE_READ, &question.base, TABLE_READ_DEADLINE_MS, read_on_answer, read_create(jm, watched, idx));
    weir_free(question.lane);
    return WEIR_OK;
}

static void start_reads(struct weir_jm *jm, const struct watched *watched)
{
    uint32_t idx;
    while (weir_jm_leads(jm) && !jm->stopping && jm->panels->reads < TABLE_READS_MAX &&
           weir_panel_cache_next(watched->cache, &idx)) {
        struct weir_arena *arena = weir_arena_create(0);
        struct weir_error err;
        if (start_read(jm, watched, idx, arena, &err) != WEIR_OK) {
            weir_panel_cache_set_error(watched->cache, idx, &err, weir__jm_now(jm).mono_ms);
        }
        weir_arena_destroy(arena);
    }
}

/* A table that is missing is reported when its query starts. */
static void want_due_panels(struct weir_jm *jm, struct weir_panel_cache *cache, int64_t now_ms)
{
    struct weir_arena *arena = weir_arena_create(0);
    for (uint32_t i = 0; i < cache->def->npanels; i++) {
        if (weir_panel_cache_is_due(cache, i, now_ms)) {
            struct weir_table_spec table;
            struct weir_error err;
            bool found = cache->def->panels[i].table != NULL && find_table(jm, cache->def, i, arena, &table, &err) == WEIR_OK;
            weir_panel_cache_want(cache, i, found ? weir_table_server(&table) : weir_slice_str(""));
        }
    }
    weir_arena_destroy(arena);
}

/* --- caches --- */

void weir__jm_panels_forget(struct weir_jm *jm, const char *name)
{
    struct watched *watched = weir_hmap_remove(jm->panels->watched, weir_slice_str(name));
    if (watched != NULL) {
        weir_panel_cache_destroy(watched->cache);
        weir_free(watched);
    }
}

static void forget_expired(struct weir_jm *jm, int64_t now_ms)
{
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(jm->panels->watched, &it);) {
        const struct watched *watched = it.value;
        if (watched->expires_ms <= now_ms) {
            weir__jm_panels_forget(jm, watched->cache->def->name);
        }
    }
}

enum weir_rc weir__jm_panels_watch(struct weir_jm *jm, const struct weir_ha_dashboard *stored, bool refresh,
                                   const struct weir_panel_cache **out_cache, struct weir_error *err)
{
    weir_owner_assert(&jm->owner);
    int64_t now_ms = weir__jm_now(jm).mono_ms;
    forget_expired(jm, now_ms);
    struct watched *watched = weir_hmap_get(jm->panels->watched, weir_slice_str(stored->name));
    if (watched == NULL || strcmp(watched->cache->text, stored->text) != 0) { /* another leader may have replaced it */
        struct weir_panel_cache *cache;
        if (weir_panel_cache_create(weir_slice_str(stored->text), stored->name, &cache, err) != WEIR_OK) {
            return err->rc;
        }
        weir__jm_panels_forget(jm, cache->def->name);
        watched = weir_malloc(sizeof(*watched));
        *watched = (struct watched){.cache = cache, .serial = ++jm->panels->serials};
        (void)weir_hmap_put(jm->panels->watched, weir_slice_str(cache->def->name), watched);
    }
    if (refresh) {
        watched->expires_ms = now_ms + watched->cache->def->refresh_ms + UNWATCHED_MS;
        want_due_panels(jm, watched->cache, now_ms);
        start_reads(jm, watched);
    }
    *out_cache = watched->cache;
    return WEIR_OK;
}

static void panels_fini(struct weir_jm *jm)
{
    forget_expired(jm, INT64_MAX);
    weir_hmap_destroy(jm->panels->watched);
}

static enum weir_rc panels_init(struct weir_jm *jm, struct weir_error *err)
{
    (void)err;
    jm->panels->watched = weir_hmap_create(0);
    return WEIR_OK;
}

const struct weir_jm_service weir__jm_panels_service = {
    .state_bytes = sizeof(struct weir_jm_panels),
    .init = panels_init,
    .fini = panels_fini,
};
