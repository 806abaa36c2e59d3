/*
 * A bounded list of events that owns their texts. When it is full, the oldest event makes room. A
 * job in a crash loop pushes out only its own events. Pure.
 */
#ifndef WEIR_JOBMANAGER_HISTORY_EVENT_LIST_H
#define WEIR_JOBMANAGER_HISTORY_EVENT_LIST_H

#include "common/base/buf.h"
#include "common/base/error.h"
#include "jobmanager/history/event.h"

/* Other values need a new level, since every JobManager must keep the same events. */
enum { WEIR_EVENTS_MAX = 2000, WEIR_EVENTS_PER_JOB_MAX = 200, WEIR_EVENT_TEXT_BYTES_MAX = 1024 };

/* Zeroed when empty. */
struct weir_event_list {
    struct weir_event **items; /* the oldest first */
    size_t count, cap;
    bool is_sorted; /* by time, because events come from several places; else in the order of adding */
};

struct weir_event_filter {
    int64_t since_ms, until_ms; /* both are included */
    const char *job_id;         /* NULL: of any job, or of none */
    bool with_cluster;          /* with job_id: also the events that are about no job */
    uint32_t kinds;             /* a bit for each enum weir_event_kind; 0: all */
};

/* The event is borrowed. Returns false to end the walk. */
typedef bool weir_event_visit_fn(void *ctx, const struct weir_event *event);

const char *weir_event_kind_name(enum weir_event_kind kind); /* "restart" */

/* A copy of at most bytes_max bytes. A longer text is cut between characters and ends with an
 * ellipsis. The caller frees it. */
char *weir_event_text_copy(const char *text, size_t bytes_max);

void weir_event_list_clear(struct weir_event_list *list); /* frees all its memory */

/* Adds a copy. False if an equal event is there already. */
bool weir_event_list_add(struct weir_event_list *list, const struct weir_event *event);

/* Appends the list as the message Events. */
void weir_event_list_encode(const struct weir_event_list *list, struct weir_buf *out);
/* Adds the events of such a message. CORRUPT: none is added. */
enum weir_rc weir_event_list_merge(struct weir_event_list *list, struct weir_slice bytes, uint32_t *out_added,
                                   struct weir_error *err) WEIR_CHECKED;

/* Visits the events of two lists that pass the filter, the newest first. */
void weir_event_list_walk(const struct weir_event_list *one, const struct weir_event_list *other,
                          const struct weir_event_filter *filter, weir_event_visit_fn *visit, void *ctx);

#endif
