/*
 * The rules of alerts (docs/reference/alerts.md). A rule looks at the cluster at one moment and reports
 * findings; alert_judge.h turns findings that last into alerts. Pure.
 */
#ifndef WEIR_JOBMANAGER_ALERTS_ALERT_RULES_H
#define WEIR_JOBMANAGER_ALERTS_ALERT_RULES_H

#include "jobmanager/api/jm_api.h"

enum { WEIR_ALERT_TEXT_MAX = 768, WEIR_ALERT_RULE_SETTINGS_MAX = 2 };
enum { WEIR_ALERT_HELD_LOG_GB = 4, WEIR_ALERT_TABLES_MS = 60000 };
enum { WEIR_ALERT_SNAPSHOTS_MAX = 10000 }; /* about a sixth of what fits into an Iceberg table's metadata */
enum { WEIR_ALERT_REFUSED_MS = 15000 }; /* a sink that can find the row to blame has found it by then */
enum { WEIR_ALERT_RESTARTS_WITHIN_MS = 10 * 60 * 1000, WEIR_ALERT_CHECKPOINT_INTERVALS = 5 };

struct weir_alert_settings {
    struct weir_alert_limits limits; /* for jobs that do not set their own */
    int64_t lost_for_ms;
    int64_t memory_percent, memory_for_ms;
    int64_t certificate_left_ms;
};

/* A job that has not ended, or one that has failed and is the newest of its name. */
struct weir_alert_job {
    struct weir_job_view view;
    const char *headline; /* what `weir why` says of it, or NULL */
    bool is_unseen;       /* it failed under an earlier leader, and the view has only its name so far */
};

/* A host on which fewer TaskManagers are registered than should be. */
struct weir_alert_gap {
    const char *host;
    uint32_t expected, missing;
};

/* What the rules look at. */
struct weir_alert_world {
    struct weir_now now;
    int64_t leading_ms; /* for how long this JobManager has led */
    const struct weir_alert_job *jobs;
    uint32_t njobs;
    const struct weir_tm_view *tms;
    uint32_t ntms;
    const struct weir_jm_member_view *jobmanagers;
    uint32_t njobmanagers;
    const struct weir_alert_gap *gaps; /* filled in by the judge */
    uint32_t ngaps;
    int64_t node_certificate_ends_ms, web_certificate_ends_ms; /* wall, of the leader; 0: it has none */
};

struct weir_alert_finding {
    enum weir_alert_rule rule;
    const char *key, *subject, *job_id, *text; /* as in weir_alert_notice */
    bool is_unknown;  /* the rule cannot tell now: an alert neither begins nor ends */
    int64_t since_ms; /* wall; 0: since it was first found */
    int64_t for_ms;   /* it must be found for so long before an alert begins */
};

/* The finding is borrowed during the call. */
typedef void weir_alert_found_fn(void *ctx, const struct weir_alert_finding *finding);

/* Reports what all rules find that are not switched off. SELECTs are passed over. */
void weir_alert_rules_look(const struct weir_alert_settings *settings, const struct weir_alert_world *world, weir_alert_found_fn *found,
                           void *ctx);

/* A rule in words. */
struct weir_alert_rule_words {
    const char *title, *text; /* static */
    char limit[128];          /* "more than 30 s for 1 min" */
    bool is_on;
    enum weir_config_key settings[WEIR_ALERT_RULE_SETTINGS_MAX];
    uint32_t nsettings;
};

void weir_alert_rule_words(enum weir_alert_rule rule, const struct weir_alert_settings *settings, struct weir_alert_rule_words *out_words);

/* INVALID, as weir_alert_settings_check. */
enum weir_rc weir_alert_settings_read(const struct weir_config *config, struct weir_alert_settings *out_settings,
                                      struct weir_error *err) WEIR_CHECKED;

/* The host in the TaskManager's address. Unlike its id and its port, it outlasts a restart. */
struct weir_slice weir_alert_host_of(const struct weir_tm_view *tm);

#endif
