#include "jobmanager/alerts/alert_webhook.h"

#include "common/base/mem.h"
#include "common/json/json.h"

#include <inttypes.h>
#include <stdio.h>

const struct weir_alert_notice *weir_alert_webhook_give_up(struct weir_alert_webhook *webhook, const struct weir_meta_alerts *stored,
                                                           size_t coming, int64_t wall_ms)
{
    const struct weir_alert_notices *owed = &stored->owed;
    size_t idx = 0;
    while (idx < owed->count && owed->items[idx].number <= webhook->settled) {
        idx++;
    }
    if (idx == owed->count ||
        (wall_ms - owed->items[idx].at_ms < WEIR_WEBHOOK_GIVE_UP_MS && owed->count - idx + coming <= WEIR_ALERTS_OWED_MAX)) {
        return NULL;
    }
    webhook->settled = owed->items[idx].number;
    return &owed->items[idx];
}

const struct weir_alert_notice *weir_alert_webhook_next(const struct weir_alert_webhook *webhook, const struct weir_meta_alerts *stored,
                                                        int64_t mono_ms)
{
    const struct weir_alert_notice *oldest = stored->owed.count > 0 ? &stored->owed.items[0] : NULL;
    return oldest != NULL && oldest->number > webhook->settled && mono_ms >= webhook->retry_ms ? oldest : NULL; /* (WEBHOOK-1) */
}

void weir_alert_webhook_answered(struct weir_alert_webhook *webhook, uint64_t number, const char *error, int64_t mono_ms)
{
    (void)snprintf(webhook->last_error, sizeof(webhook->last_error), "%s", error != NULL ? error : "");
    if (error == NULL) {
        webhook->settled = number > webhook->settled ? number : webhook->settled;
        webhook->pause_ms = 0;
    } else if (webhook->pause_ms == 0) {
        webhook->pause_ms = WEIR_WEBHOOK_PAUSE_MS_MIN;
    } else {
        webhook->pause_ms = 2 * webhook->pause_ms < WEIR_WEBHOOK_PAUSE_MS_MAX ? 2 * webhook->pause_ms : WEIR_WEBHOOK_PAUSE_MS_MAX;
    }
    webhook->retry_ms = mono_ms + webhook->pause_ms;
}

/* The time keeps the id apart from those of an earlier cluster of the same name. */
const char *weir_alert_id(const struct weir_alert_notice *notice, char out_id[WEIR_ALERT_ID_BYTES])
{
    (void)snprintf(out_id, WEIR_ALERT_ID_BYTES, "%" PRId64 "-%" PRIu64, notice->since_ms, notice->ends != 0 ? notice->ends : notice->number);
    return out_id;
}

/* An empty text becomes null. */
static void put_member(struct weir_buf *out, const char *name, const char *text)
{
    weir_buf_put_fmt(out, "\"%s\":", name);
    if (text[0] == '\0') {
        weir_buf_put_str(out, "null");
    } else {
        uint8_t *start = weir_buf_reserve(out, WEIR_JSON_STRING_BYTES_MAX(strlen(text)));
        out->len += (size_t)(weir_json_write_string(weir_slice_str(text), start) - start);
    }
    weir_buf_put_u8(out, ',');
}

void weir_alert_webhook_put_body(const struct weir_alert_notice *notice, const char *cluster_id, struct weir_buf *out)
{
    char id[WEIR_ALERT_ID_BYTES];
    bool ends = notice->ends != 0;
    char *sentence = weir_strfmt("%s%s %s", ends ? "Resolved: " : "", notice->subject, notice->text);
    weir_buf_put_u8(out, '{');
    put_member(out, "id", weir_alert_id(notice, id));
    put_member(out, "status", ends ? "resolved" : "firing");
    put_member(out, "cluster", cluster_id);
    put_member(out, "rule", notice->rule);
    put_member(out, "subject", notice->subject);
    put_member(out, "job", notice->job_id);
    put_member(out, "text", sentence);
    weir_buf_put_fmt(out, "\"since\":%" PRId64 ",\"at\":%" PRId64 "}", notice->since_ms, notice->at_ms);
    weir_free(sentence);
}
