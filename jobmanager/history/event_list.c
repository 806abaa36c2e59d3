#include "jobmanager/history/event_list.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/vec.h"
#include "proto/history.pb-c.h"
#include "proto/pb.h"

const char *weir_event_kind_name(enum weir_event_kind kind)
{
    static const char *const names[WEIR_EVENT_KIND_COUNT_] = {"job",    "release", "restart", "checkpoint",
                                                              "leader", "machine", "setting", "alert"};
    weir_assert(kind < WEIR_EVENT_KIND_COUNT_);
    return names[kind];
}

char *weir_event_text_copy(const char *text, size_t bytes_max)
{
    static const char ellipsis[] = "\xe2\x80\xa6";
    weir_assert(bytes_max >= sizeof(ellipsis));
    if (strnlen(text, bytes_max + 1) <= bytes_max) {
        return weir_strdup(text);
    }
    size_t len = bytes_max - strlen(ellipsis);
    while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80) {
        len--;
    }
    return weir_strfmt("%.*s%s", (int)len, text, ellipsis);
}

static char *unconst(const char *text)
{
    return (char *)(uintptr_t)text;
}

static struct weir_event *event_copy(const struct weir_event *event)
{
    struct weir_event *copy = weir_malloc(sizeof(*copy));
    *copy = *event;
    copy->job_id = weir_event_text_copy(event->job_id, WEIR_EVENT_TEXT_BYTES_MAX);
    copy->subject = weir_event_text_copy(event->subject, WEIR_EVENT_TEXT_BYTES_MAX);
    copy->text = weir_event_text_copy(event->text, WEIR_EVENT_TEXT_BYTES_MAX);
    copy->user = weir_event_text_copy(event->user, WEIR_EVENT_TEXT_BYTES_MAX);
    return copy;
}

static void event_destroy(struct weir_event *event)
{
    weir_free(unconst(event->job_id));
    weir_free(unconst(event->subject));
    weir_free(unconst(event->text));
    weir_free(unconst(event->user));
    weir_free(event);
}

void weir_event_list_clear(struct weir_event_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        event_destroy(list->items[i]);
    }
    weir_free(list->items);
    *list = (struct weir_event_list){.is_sorted = list->is_sorted};
}

static bool has_equal(const struct weir_event_list *list, const struct weir_event *event)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct weir_event *other = list->items[i];
        if (other->at_ms == event->at_ms && strcmp(other->job_id, event->job_id) == 0 &&
            strcmp(other->subject, event->subject) == 0 && strcmp(other->text, event->text) == 0) {
            return true;
        }
    }
    return false;
}

/* The event that must go now that one of that job was added; list->count if none must. */
static size_t find_excess(const struct weir_event_list *list, const char *job_id)
{
    size_t of_job = 0;
    for (size_t i = list->count; job_id[0] != '\0' && i-- > 0;) {
        if (strcmp(list->items[i]->job_id, job_id) == 0 && ++of_job > WEIR_EVENTS_PER_JOB_MAX) {
            return i;
        }
    }
    return list->count > WEIR_EVENTS_MAX ? 0 : list->count;
}

bool weir_event_list_add(struct weir_event_list *list, const struct weir_event *event)
{
    struct weir_event *copy = event_copy(event);
    if (has_equal(list, copy)) {
        event_destroy(copy);
        return false;
    }
    list->items = weir_vec_grow(list->items, &list->cap, sizeof(*list->items), list->count + 1);
    size_t at = list->count++;
    for (; list->is_sorted && at > 0 && list->items[at - 1]->at_ms > copy->at_ms; at--) {
        list->items[at] = list->items[at - 1];
    }
    list->items[at] = copy;
    size_t excess = find_excess(list, copy->job_id);
    if (excess < list->count) {
        event_destroy(list->items[excess]);
        list->count--;
        memmove(&list->items[excess], &list->items[excess + 1], (list->count - excess) * sizeof(*list->items));
    }
    return true;
}

void weir_event_list_encode(const struct weir_event_list *list, struct weir_buf *out)
{
    for (size_t i = 0; i < list->count; i++) { /* messages that follow each other read as one */
        const struct weir_event *event = list->items[i];
        Weir__History__Event to = WEIR__HISTORY__EVENT__INIT;
        to.at_ms = event->at_ms;
        to.kind = event->kind;
        to.job_id = unconst(event->job_id);
        to.subject = unconst(event->subject);
        to.text = unconst(event->text);
        to.user = unconst(event->user);
        Weir__History__Event *only = &to;
        Weir__History__Events message = WEIR__HISTORY__EVENTS__INIT;
        message.n_events = 1;
        message.events = &only;
        weir_pb_encode(&message.base, out);
    }
}

enum weir_rc weir_event_list_merge(struct weir_event_list *list, struct weir_slice bytes, uint32_t *out_added,
                                   struct weir_error *err)
{
    Weir__History__Events *message = NULL;
    *out_added = 0;
    if (weir_pb_decode(&weir__history__events__descriptor, bytes, &message, err) != WEIR_OK) {
        return err->rc;
    }
    bool fits = message->n_events <= WEIR_EVENTS_MAX;
    for (size_t i = 0; fits && i < message->n_events; i++) {
        fits = message->events[i]->kind < WEIR_EVENT_KIND_COUNT_;
    }
    for (size_t i = 0; fits && i < message->n_events; i++) {
        const Weir__History__Event *from = message->events[i];
        const struct weir_event event = {from->at_ms, (enum weir_event_kind)from->kind, from->job_id, from->subject,
                                         from->text, from->user};
        *out_added += weir_event_list_add(list, &event);
    }
    weir_pb_free(message);
    return fits ? WEIR_OK : weir_error_set(err, WEIR_CORRUPT, "a list of events is too long, or has one of an unknown kind");
}

static bool passes(const struct weir_event_filter *filter, const struct weir_event *event)
{
    bool of_job = filter->job_id == NULL || strcmp(filter->job_id, event->job_id) == 0 ||
                  (filter->with_cluster && event->job_id[0] == '\0');
    bool of_kind = filter->kinds == 0 || (filter->kinds >> event->kind & 1) != 0;
    return of_job && of_kind && event->at_ms >= filter->since_ms && event->at_ms <= filter->until_ms;
}

void weir_event_list_walk(const struct weir_event_list *one, const struct weir_event_list *other,
                          const struct weir_event_filter *filter, weir_event_visit_fn *visit, void *ctx)
{
    size_t i = one->count;
    size_t k = other->count;
    while (i > 0 || k > 0) {
        bool takes_one = k == 0 || (i > 0 && one->items[i - 1]->at_ms >= other->items[k - 1]->at_ms);
        const struct weir_event *event = takes_one ? one->items[--i] : other->items[--k];
        if (passes(filter, event) && !visit(ctx, event)) {
            return;
        }
    }
}
