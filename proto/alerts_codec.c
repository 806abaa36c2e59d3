#include "proto/alerts_codec.h"

#include "proto/alerts.pb-c.h"

/* protobuf-c's structs want mutable pointers although packing only reads them. */
static char *unconst(const char *text)
{
    return (char *)(uintptr_t)text;
}

static Weir__Alerts__Notice **encode_notices(const struct weir_alert_notice *notices, size_t count, struct weir_arena *arena)
{
    Weir__Alerts__Notice **all = weir_arena_alloc(arena, count * sizeof(*all));
    for (size_t i = 0; i < count; i++) {
        Weir__Alerts__Notice *to = all[i] = weir_arena_alloc(arena, sizeof(*to));
        weir__alerts__notice__init(to);
        to->number = notices[i].number;
        to->ends = notices[i].ends;
        to->rule = unconst(notices[i].rule);
        to->key = unconst(notices[i].key);
        to->subject = unconst(notices[i].subject);
        to->job_id = unconst(notices[i].job_id);
        to->text = unconst(notices[i].text);
        to->since_ms = notices[i].since_ms;
        to->at_ms = notices[i].at_ms;
    }
    return all;
}

Weir__Alerts__Alerts *weir_alerts_encode(const struct weir_ha_alerts *alerts, struct weir_arena *arena)
{
    Weir__Alerts__Alerts *to = weir_arena_alloc(arena, sizeof(*to));
    weir__alerts__alerts__init(to);
    to->version = alerts->version;
    to->notices = encode_notices(alerts->notices, alerts->nnotices, arena);
    to->n_notices = alerts->nnotices;
    to->owes_webhook = alerts->owes_webhook;
    to->delivered = alerts->delivered;
    to->firing = encode_notices(alerts->firing, alerts->nfiring, arena);
    to->n_firing = alerts->nfiring;
    to->last_number = alerts->last_number;
    to->hosts = weir_arena_alloc(arena, alerts->nhosts * sizeof(*to->hosts));
    to->n_hosts = alerts->nhosts;
    for (size_t i = 0; i < alerts->nhosts; i++) {
        to->hosts[i] = weir_arena_alloc(arena, sizeof(**to->hosts));
        weir__alerts__host__init(to->hosts[i]);
        to->hosts[i]->name = unconst(alerts->hosts[i].name);
        to->hosts[i]->taskmanagers = alerts->hosts[i].taskmanagers;
    }
    return to;
}

static const struct weir_alert_notice *decode_notices(Weir__Alerts__Notice *const *all, size_t count, struct weir_arena *arena)
{
    struct weir_alert_notice *notices = weir_arena_alloc(arena, count * sizeof(*notices));
    for (size_t i = 0; i < count; i++) {
        notices[i] = (struct weir_alert_notice){.number = all[i]->number,
                                                .ends = all[i]->ends,
                                                .rule = weir_arena_strdup(arena, all[i]->rule),
                                                .key = weir_arena_strdup(arena, all[i]->key),
                                                .subject = weir_arena_strdup(arena, all[i]->subject),
                                                .job_id = weir_arena_strdup(arena, all[i]->job_id),
                                                .text = weir_arena_strdup(arena, all[i]->text),
                                                .since_ms = all[i]->since_ms,
                                                .at_ms = all[i]->at_ms};
    }
    return notices;
}

struct weir_ha_alerts weir_alerts_decode(const Weir__Alerts__Alerts *message, struct weir_arena *arena)
{
    struct weir_alert_host *hosts = weir_arena_alloc(arena, message->n_hosts * sizeof(*hosts));
    for (size_t i = 0; i < message->n_hosts; i++) {
        hosts[i] = (struct weir_alert_host){weir_arena_strdup(arena, message->hosts[i]->name), message->hosts[i]->taskmanagers};
    }
    return (struct weir_ha_alerts){.version = message->version,
                                   .notices = decode_notices(message->notices, message->n_notices, arena),
                                   .nnotices = message->n_notices,
                                   .owes_webhook = message->owes_webhook != 0,
                                   .delivered = message->delivered,
                                   .hosts = hosts,
                                   .nhosts = message->n_hosts,
                                   .firing = decode_notices(message->firing, message->n_firing, arena),
                                   .nfiring = message->n_firing,
                                   .last_number = message->last_number};
}
