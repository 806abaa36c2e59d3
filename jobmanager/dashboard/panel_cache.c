#include "jobmanager/dashboard/panel_cache.h"

#include "common/base/assert.h"
#include "common/base/hash.h"

enum weir_rc weir_panel_cache_create(struct weir_slice text, const char *file, struct weir_panel_cache **out_cache,
                                     struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_panel_cache *cache = weir_arena_zalloc(arena, sizeof(*cache));
    if (weir_dashboard_def_parse(text, file, arena, &cache->def, err) != WEIR_OK) {
        weir_arena_destroy(arena);
        return err->rc;
    }
    cache->arena = arena;
    cache->text = weir_arena_strndup(arena, text.data, text.len);
    *out_cache = cache;
    return WEIR_OK;
}

void weir_panel_cache_destroy(struct weir_panel_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    for (uint32_t i = 0; i < cache->def->npanels; i++) {
        weir_buf_fini(&cache->panels[i].rows);
    }
    weir_arena_destroy(cache->arena);
}

bool weir_panel_cache_is_due(const struct weir_panel_cache *cache, uint32_t idx, int64_t now_ms)
{
    weir_assert(idx < cache->def->npanels);
    return cache->panels[idx].state == WEIR_PANEL_FRESH && cache->panels[idx].due_ms <= now_ms;
}

void weir_panel_cache_want(struct weir_panel_cache *cache, uint32_t idx, struct weir_slice address)
{
    weir_assert(cache->panels[idx].state == WEIR_PANEL_FRESH);
    cache->panels[idx].state = WEIR_PANEL_WANTED;
    cache->panels[idx].database = weir_hash_slice(address, 0);
}

static bool has_room(const struct weir_panel_cache *cache, uint64_t database)
{
    uint32_t reads = 0;
    for (uint32_t i = 0; i < cache->def->npanels; i++) {
        reads += cache->panels[i].state == WEIR_PANEL_READING && cache->panels[i].database == database ? 1 : 0;
    }
    weir_assert(reads <= WEIR_PANEL_READS_MAX);
    return reads < WEIR_PANEL_READS_MAX;
}

bool weir_panel_cache_next(struct weir_panel_cache *cache, uint32_t *out_idx)
{
    struct weir_panel *next = NULL;
    for (struct weir_panel *panel = cache->panels; panel < cache->panels + cache->def->npanels; panel++) {
        if (panel->state == WEIR_PANEL_WANTED && (next == NULL || panel->due_ms < next->due_ms) && has_room(cache, panel->database)) {
            next = panel;
        }
    }
    if (next == NULL) {
        return false;
    }
    next->state = WEIR_PANEL_READING;
    *out_idx = (uint32_t)(next - cache->panels);
    return true;
}

static struct weir_panel *end_query(struct weir_panel_cache *cache, uint32_t idx, int64_t now_ms)
{
    struct weir_panel *panel = &cache->panels[idx];
    weir_assert(panel->state == WEIR_PANEL_READING);
    panel->state = WEIR_PANEL_FRESH;
    panel->due_ms = now_ms + cache->def->refresh_ms;
    return panel;
}

void weir_panel_cache_set_rows(struct weir_panel_cache *cache, uint32_t idx, struct weir_slice rows, int64_t now_ms)
{
    struct weir_panel *panel = end_query(cache, idx, now_ms);
    weir_buf_fini(&panel->rows);
    weir_buf_put_slice(&panel->rows, rows);
    panel->rows_hash = weir_hash_slice(rows, 0);
    panel->read_ms = now_ms;
    panel->error.rc = WEIR_OK;
}

void weir_panel_cache_set_error(struct weir_panel_cache *cache, uint32_t idx, const struct weir_error *error, int64_t now_ms)
{
    weir_assert(error->rc != WEIR_OK);
    struct weir_panel *panel = end_query(cache, idx, now_ms);
    panel->error = *error;
    if (cache->def->refresh_ms > WEIR_PANEL_RETRY_MS) {
        panel->due_ms = now_ms + WEIR_PANEL_RETRY_MS;
    }
}

size_t weir_panel_cache_bytes(const struct weir_panel_cache *cache)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < cache->def->npanels; i++) {
        bytes += cache->panels[i].rows.len;
    }
    return bytes;
}
