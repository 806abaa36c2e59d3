/*
 * The alerts as the replicated state has them: which fire, what the webhook is still owed, and how
 * many TaskManagers should run on each host. A new leader goes on from here. Pure.
 *
 * [ALERTS-1] A change counts as a whole, and only if its version is the next one. So a change that
 *     is applied twice does nothing the second time.
 * [ALERTS-2] Notices are owed in the order of their numbers. Of more than WEIR_ALERTS_OWED_MAX, the
 *     oldest are given up.
 */
#ifndef WEIR_JOBMANAGER_HA_META_ALERTS_H
#define WEIR_JOBMANAGER_HA_META_ALERTS_H

#include "proto/alerts_codec.h"

/* Other values need a new level. */
enum { WEIR_ALERTS_FIRING_MAX = 1000, WEIR_ALERTS_OWED_MAX = 2000, WEIR_ALERTS_HOSTS_MAX = 10000 };

/* The oldest first. The texts are owned. */
struct weir_alert_notices {
    struct weir_alert_notice *items;
    size_t count, cap;
};

/* Zeroed when empty. */
struct weir_meta_alerts {
    uint64_t version, last_number;
    struct weir_alert_notices firing; /* the notices that began them */
    struct weir_alert_notices owed;
    struct weir_alert_host *hosts; /* sorted by name; the names are owned */
    size_t nhosts, hosts_cap;
};

void weir_meta_alerts_fini(struct weir_meta_alerts *alerts); /* leaves it empty */

/* False if the change does not count (ALERTS-1). */
bool weir_meta_alerts_apply(struct weir_meta_alerts *alerts, const struct weir_ha_alerts *change);

/* The whole state for a snapshot, borrowed until the next change. */
struct weir_ha_alerts weir_meta_alerts_whole(const struct weir_meta_alerts *alerts);

/* Fills an empty state from a snapshot. False if it is not empty, or the snapshot exceeds a bound. */
bool weir_meta_alerts_restore(struct weir_meta_alerts *alerts, const struct weir_ha_alerts *whole);

/* How many TaskManagers should run on the host. */
uint32_t weir_meta_alerts_expected(const struct weir_meta_alerts *alerts, const char *host);

#endif
