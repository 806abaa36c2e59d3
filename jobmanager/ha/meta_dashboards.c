#include "jobmanager/ha/meta_dashboards.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

/* Where the name stands, or would stand. */
static size_t place_of(const struct weir_meta_dashboards *dashboards, const char *name)
{
    size_t idx = 0;
    while (idx < dashboards->count && strcmp(dashboards->items[idx].name, name) < 0) {
        idx++;
    }
    return idx;
}

static void remove_at(struct weir_meta_dashboards *dashboards, size_t idx)
{
    weir_assert(idx < dashboards->count);
    struct weir_ha_dashboard *item = &dashboards->items[idx];
    weir_free((void *)(uintptr_t)item->name);
    weir_free((void *)(uintptr_t)item->title);
    weir_free((void *)(uintptr_t)item->text);
    dashboards->count--;
    memmove(item, item + 1, (dashboards->count - idx) * sizeof(*item));
}

void weir_meta_dashboards_fini(struct weir_meta_dashboards *dashboards)
{
    while (dashboards->count > 0) {
        remove_at(dashboards, dashboards->count - 1);
    }
}

bool weir_meta_dashboards_apply(struct weir_meta_dashboards *dashboards, const struct weir_ha_dashboard *change)
{
    size_t idx = place_of(dashboards, change->name);
    bool existed = weir_meta_dashboards_find(dashboards, change->name) != NULL;
    if (existed) {
        remove_at(dashboards, idx);
    }
    if (change->text[0] == '\0' || dashboards->count == WEIR_META_DASHBOARDS_MAX) {
        return existed;
    }
    struct weir_ha_dashboard *item = &dashboards->items[idx];
    memmove(item + 1, item, (dashboards->count - idx) * sizeof(*item));
    *item = (struct weir_ha_dashboard){
        .name = weir_strdup(change->name), .title = weir_strdup(change->title), .text = weir_strdup(change->text)};
    dashboards->count++;
    return true;
}

const struct weir_ha_dashboard *weir_meta_dashboards_find(const struct weir_meta_dashboards *dashboards, const char *name)
{
    size_t idx = place_of(dashboards, name);
    return idx < dashboards->count && strcmp(dashboards->items[idx].name, name) == 0 ? &dashboards->items[idx] : NULL;
}
