#include "jobmanager/ha/meta_alerts.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

static void free_text(const char *text)
{
    weir_free((void *)(uintptr_t)text);
}

static void append(struct weir_alert_notices *notices, const struct weir_alert_notice *notice)
{
    notices->items = weir_vec_grow(notices->items, &notices->cap, sizeof(*notices->items), notices->count + 1);
    struct weir_alert_notice *copy = &notices->items[notices->count++];
    *copy = *notice;
    copy->rule = weir_strdup(notice->rule);
    copy->key = weir_strdup(notice->key);
    copy->subject = weir_strdup(notice->subject);
    copy->job_id = weir_strdup(notice->job_id);
    copy->text = weir_strdup(notice->text);
}

static void remove_range(struct weir_alert_notices *notices, size_t first, size_t count)
{
    weir_assert(first + count <= notices->count);
    for (size_t i = first; i < first + count; i++) {
        free_text(notices->items[i].rule);
        free_text(notices->items[i].key);
        free_text(notices->items[i].subject);
        free_text(notices->items[i].job_id);
        free_text(notices->items[i].text);
    }
    if (count > 0) {
        notices->count -= count;
        memmove(&notices->items[first], &notices->items[first + count], (notices->count - first) * sizeof(*notices->items));
    }
}

void weir_meta_alerts_fini(struct weir_meta_alerts *alerts)
{
    remove_range(&alerts->firing, 0, alerts->firing.count);
    remove_range(&alerts->owed, 0, alerts->owed.count);
    for (size_t i = 0; i < alerts->nhosts; i++) {
        free_text(alerts->hosts[i].name);
    }
    weir_free(alerts->firing.items);
    weir_free(alerts->owed.items);
    weir_free(alerts->hosts);
    *alerts = (struct weir_meta_alerts){0};
}

/* Where the host stands, or would stand. */
static size_t place_of(const struct weir_meta_alerts *alerts, const char *name)
{
    size_t low = 0;
    size_t high = alerts->nhosts;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strcmp(alerts->hosts[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint32_t weir_meta_alerts_expected(const struct weir_meta_alerts *alerts, const char *host)
{
    size_t idx = place_of(alerts, host);
    return idx < alerts->nhosts && strcmp(alerts->hosts[idx].name, host) == 0 ? alerts->hosts[idx].taskmanagers : 0;
}

static void set_host(struct weir_meta_alerts *alerts, const struct weir_alert_host *host)
{
    size_t idx = place_of(alerts, host->name);
    if (weir_meta_alerts_expected(alerts, host->name) > 0) {
        free_text(alerts->hosts[idx].name);
        alerts->nhosts--;
        memmove(&alerts->hosts[idx], &alerts->hosts[idx + 1], (alerts->nhosts - idx) * sizeof(*host));
    }
    if (host->taskmanagers > 0 && alerts->nhosts < WEIR_ALERTS_HOSTS_MAX) {
        alerts->hosts = weir_vec_grow(alerts->hosts, &alerts->hosts_cap, sizeof(*host), alerts->nhosts + 1);
        memmove(&alerts->hosts[idx + 1], &alerts->hosts[idx], (alerts->nhosts - idx) * sizeof(*host));
        alerts->hosts[idx] = (struct weir_alert_host){weir_strdup(host->name), host->taskmanagers};
        alerts->nhosts++;
    }
}

static bool fits(const struct weir_meta_alerts *alerts, const struct weir_ha_alerts *change)
{
    size_t begun = 0;
    for (size_t i = 0; i < change->nnotices; i++) {
        if (change->notices[i].number != alerts->last_number + 1 + i) {
            return false;
        }
        begun += change->notices[i].ends == 0;
    }
    return change->version == alerts->version + 1 && alerts->firing.count + begun <= WEIR_ALERTS_FIRING_MAX;
}

static void begin_or_end(struct weir_alert_notices *firing, const struct weir_alert_notice *notice)
{
    if (notice->ends == 0) {
        append(firing, notice);
        return;
    }
    for (size_t i = 0; i < firing->count; i++) {
        if (firing->items[i].number == notice->ends) {
            remove_range(firing, i, 1);
            return;
        }
    }
}

bool weir_meta_alerts_apply(struct weir_meta_alerts *alerts, const struct weir_ha_alerts *change)
{
    if (!fits(alerts, change)) {
        return false;
    }
    alerts->version = change->version;
    alerts->last_number += change->nnotices;
    for (size_t i = 0; i < change->nnotices; i++) {
        begin_or_end(&alerts->firing, &change->notices[i]);
        if (change->owes_webhook) {
            append(&alerts->owed, &change->notices[i]);
        }
    }
    const struct weir_alert_notices *owed = &alerts->owed;
    size_t settled = owed->count > WEIR_ALERTS_OWED_MAX ? owed->count - WEIR_ALERTS_OWED_MAX : 0; /* (ALERTS-2) */
    while (settled < owed->count && owed->items[settled].number <= change->delivered) {
        settled++;
    }
    remove_range(&alerts->owed, 0, settled);
    for (size_t i = 0; i < change->nhosts; i++) {
        set_host(alerts, &change->hosts[i]);
    }
    return true;
}

struct weir_ha_alerts weir_meta_alerts_whole(const struct weir_meta_alerts *alerts)
{
    return (struct weir_ha_alerts){.version = alerts->version,
                                   .notices = alerts->owed.items,
                                   .nnotices = alerts->owed.count,
                                   .hosts = alerts->hosts,
                                   .nhosts = alerts->nhosts,
                                   .firing = alerts->firing.items,
                                   .nfiring = alerts->firing.count,
                                   .last_number = alerts->last_number};
}

bool weir_meta_alerts_restore(struct weir_meta_alerts *alerts, const struct weir_ha_alerts *whole)
{
    if (alerts->version != 0 || whole->version == 0 || whole->nfiring > WEIR_ALERTS_FIRING_MAX ||
        whole->nnotices > WEIR_ALERTS_OWED_MAX || whole->nhosts > WEIR_ALERTS_HOSTS_MAX) {
        return false;
    }
    alerts->version = whole->version;
    alerts->last_number = whole->last_number;
    for (size_t i = 0; i < whole->nfiring; i++) {
        append(&alerts->firing, &whole->firing[i]);
    }
    for (size_t i = 0; i < whole->nnotices; i++) {
        append(&alerts->owed, &whole->notices[i]);
    }
    for (size_t i = 0; i < whole->nhosts; i++) {
        set_host(alerts, &whole->hosts[i]);
    }
    return true;
}
