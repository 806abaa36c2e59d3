/* The log record ALERTS (alerts.proto) as plain structs. ha_codec.c encodes and decodes it by these. */
#ifndef WEIR_PROTO_ALERTS_CODEC_H
#define WEIR_PROTO_ALERTS_CODEC_H

#include "common/base/arena.h"

struct Weir__Alerts__Alerts;

/* Says that an alert has begun or ended. */
struct weir_alert_notice {
    uint64_t number;     /* counts the notices of a cluster, from 1 */
    uint64_t ends;       /* the number of the notice that began the alert; 0: this one begins it */
    const char *rule;    /* "behind" */
    const char *key;     /* tells the alerts of one rule apart: a job's id, or a machine's place */
    const char *subject; /* "vehicle-statistics", "TaskManager on node-3" */
    const char *job_id;  /* "" if the alert is about no job */
    const char *text;    /* continues the subject: "is 2 min behind" */
    int64_t since_ms;    /* wall; when the trouble began */
    int64_t at_ms;       /* wall; when this notice was made */
};

struct weir_alert_host {
    const char *name;
    uint32_t taskmanagers; /* that should run there; 0 forgets the host */
};

/* In the log, one change. In a snapshot, the whole state. */
struct weir_ha_alerts {
    uint64_t version;                        /* that the state has afterwards */
    const struct weir_alert_notice *notices; /* in a snapshot, those that the webhook is owed */
    size_t nnotices;
    bool owes_webhook;  /* the notices are to be sent to the webhook */
    uint64_t delivered; /* the notices up to this number are not owed any more */
    const struct weir_alert_host *hosts;
    size_t nhosts;

    /* Only in a snapshot. */
    const struct weir_alert_notice *firing;
    size_t nfiring;
    uint64_t last_number;
};

/* The message lies in the arena, and borrows the texts. */
struct Weir__Alerts__Alerts *weir_alerts_encode(const struct weir_ha_alerts *alerts, struct weir_arena *arena);

/* Everything that the result points to lies in the arena. */
struct weir_ha_alerts weir_alerts_decode(const struct Weir__Alerts__Alerts *message, struct weir_arena *arena);

#endif
