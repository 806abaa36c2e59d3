/*
 * Decides when alerts begin and end. The judge keeps the rules' newest findings, and makes the
 * change that brings the replicated state in line with them. Each leadership has its own. Pure.
 *
 * [JUDGE-1] An alert begins when its finding has been there at every look for the rule's time.
 * [JUDGE-2] An alert ends at the first look that does not have its finding. So one that an earlier
 *     leader has begun goes on without a notice, and so does one of which the rule cannot tell.
 * [JUDGE-3] Alerts about jobs leave a tenth of WEIR_ALERTS_FIRING_MAX to those about machines.
 */
#ifndef WEIR_JOBMANAGER_ALERTS_ALERT_JUDGE_H
#define WEIR_JOBMANAGER_ALERTS_ALERT_JUDGE_H

#include "jobmanager/alerts/alert_hosts.h"

enum { WEIR_ALERT_NOTICES_MAX = 100 }; /* in one change */

struct weir_alert_judge;

struct weir_alert_judge *weir_alert_judge_create(const struct weir_alert_settings *settings, const struct weir_meta_alerts *stored);
void weir_alert_judge_destroy(struct weir_alert_judge *judge); /* accepts NULL */

struct weir_alert_hosts *weir_alert_judge_hosts(struct weir_alert_judge *judge);

/* Applies the rules. The world is borrowed during the call. */
void weir_alert_judge_look(struct weir_alert_judge *judge, const struct weir_alert_world *world);

/* The next change, which lies in the arena; it may have neither notices nor hosts. *out_crowded_out:
 * how many alerts cannot begin because too many fire. */
struct weir_ha_alerts weir_alert_judge_change(const struct weir_alert_judge *judge, const struct weir_meta_alerts *stored, int64_t wall_ms,
                                              struct weir_arena *arena, uint32_t *out_crowded_out);

/* What the newest look says of an alert that fires, else its first text. Borrowed until the next look. */
const char *weir_alert_judge_text(const struct weir_alert_judge *judge, const struct weir_alert_notice *firing);

/* What the newest look has counted, whether or not the rules are on. */
struct weir_alert_counts {
    bool known; /* false before the first look */
    uint32_t failed_jobs, lost_taskmanagers;
};

struct weir_alert_counts weir_alert_judge_counts(const struct weir_alert_judge *judge);

#endif
