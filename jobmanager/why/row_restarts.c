/* The job has restarted too often in the last ten minutes. */
#include "common/base/mem.h"
#include "jobmanager/history/failure_words.h"
#include "jobmanager/why/why_row.h"

enum { RECENT_MS = 10 * 60 * 1000 };

static bool is_same_cause(const char *a, const char *b)
{
    char *first = weir_failure_cause_copy(a);
    char *second = weir_failure_cause_copy(b);
    bool is_same = strcmp(first, second) == 0;
    weir_free(first);
    weir_free(second);
    return is_same;
}

/* The newest failure of the cause that most of them have. */
static const struct weir_failure_view *most_common(const struct weir_failure_view *failures, uint32_t count, uint32_t *out_times)
{
    const struct weir_failure_view *found = NULL;
    *out_times = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t times = 1;
        for (uint32_t k = 0; k < i; k++) {
            times += is_same_cause(failures[i].text, failures[k].text);
        }
        if (times >= *out_times) {
            *out_times = times;
            found = &failures[i];
        }
    }
    return found;
}

void weir__why_restarts(struct weir_why_hearing *hearing)
{
    const struct weir_job_view *job = hearing->job;
    uint32_t count = 0;
    while (count < job->nfailures && count < job->restarts &&
           job->failures[job->nfailures - 1 - count].at_ms >= hearing->scene->now.wall_ms - RECENT_MS) {
        count++;
    }
    if (count == 0 || count < hearing->scene->restarts_max) {
        return;
    }
    const struct weir_failure_view *recent = job->failures + job->nfailures - count;
    uint32_t times;
    const struct weir_failure_view *failure = most_common(recent, count, &times);
    const char *common = times == count ? ", always for the same reason"
                         : times == 1   ? ", each time for another reason"
                                        : WEIR_WHY_TEXT(hearing, ", %u times for the same reason", times);
    const char *detail = WEIR_WHY_TEXT(hearing, "It has restarted %s in the last %s%s, most recently %s ago. %s",
                                       weir__why_count(hearing, count, "time"),
                                       weir__why_span(hearing, hearing->scene->now.wall_ms - recent->at_ms),
                                       count > 1 ? common : "", weir__why_span(hearing,
                                                                               hearing->scene->now.wall_ms - recent[count - 1].at_ms),
                                       weir__why_failure(hearing, failure));
    weir__why_say(hearing, "restarts", WEIR_VERDICT_FAILING,
                  WEIR_WHY_TEXT(hearing, "It keeps restarting: %s", weir__why_gist(hearing, failure->text)),
                  detail)->since_ms = recent->at_ms;
    weir__why_prove(hearing, "restarts", count);
    weir__why_prove(hearing, "sameCause", times);
    weir__why_advise_on_failure(hearing, failure);
}
