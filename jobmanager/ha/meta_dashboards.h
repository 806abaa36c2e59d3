/*
 * The dashboards as the replicated state has them. Their texts are not parsed here, so JobManagers
 * of different releases keep the same ones. Pure.
 */
#ifndef WEIR_JOBMANAGER_HA_META_DASHBOARDS_H
#define WEIR_JOBMANAGER_HA_META_DASHBOARDS_H

#include "proto/ha_codec.h"

enum { WEIR_META_DASHBOARDS_MAX = 100 }; /* another value needs a new level */

/* Zeroed when empty. */
struct weir_meta_dashboards {
    struct weir_ha_dashboard items[WEIR_META_DASHBOARDS_MAX]; /* sorted by name; their texts are owned */
    size_t count;
};

void weir_meta_dashboards_fini(struct weir_meta_dashboards *dashboards); /* leaves it empty */

/* Stores, replaces or removes one. False if there is no room, or nothing to remove. */
bool weir_meta_dashboards_apply(struct weir_meta_dashboards *dashboards, const struct weir_ha_dashboard *change);

/* Borrowed until the next change; NULL if there is none. */
const struct weir_ha_dashboard *weir_meta_dashboards_find(const struct weir_meta_dashboards *dashboards, const char *name);

#endif
