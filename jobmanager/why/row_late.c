/* More than one in a hundred of the recent records came behind the watermark and was dropped. */
#include "common/plan/hosted_vertex.h"
#include "jobmanager/why/why_row.h"

#include <math.h>

#define LATE_SHARE 0.01

/* The task that drops most now; where rates tell nothing, the one that has dropped most. */
static const struct weir_task_view *worst_task(const struct weir_job_view *job)
{
    const struct weir_task_view *worst = &job->tasks[0];
    for (uint32_t i = 1; i < job->ntasks; i++) {
        const struct weir_task_view *task = &job->tasks[i];
        if (task->rates.late > worst->rates.late ||
            (task->rates.late >= worst->rates.late && task->counters.late_dropped > worst->counters.late_dropped)) {
            worst = task;
        }
    }
    return worst;
}

/* The source that most rows of idle splits came from, or NULL. */
static const struct weir_task_view *woken_source(const struct weir_job_view *job)
{
    const struct weir_task_view *found = NULL;
    for (uint32_t i = 0; i < job->ntasks; i++) {
        const struct weir_task_view *task = &job->tasks[i];
        found = task->counters.idle_split_rows > (found != NULL ? found->counters.idle_split_rows : 0) ? task : found;
    }
    return found;
}

void weir__why_late(struct weir_why_hearing *hearing)
{
    struct weir_why_counts recent = hearing->facts->recent;
    double all = fmax((double)recent.read, (double)recent.late);
    if (recent.late == 0 || (double)recent.late / all <= LATE_SHARE || hearing->job->ntasks == 0 ||
        hearing->earlier[WEIR_WHY_ROW_ahead] != NULL) {
        return;
    }
    double share = (double)recent.late / all;
    const struct weir_task_view *task = worst_task(hearing->job);
    const struct weir_task_view *woken = woken_source(hearing->job);
    bool were_idle = woken != NULL && woken->counters.idle_split_rows >= recent.late / 2;
    const char *origin = were_idle ? WEIR_WHY_TEXT(hearing,
                                                   " Many may be from splits of %s that had been idle, for which windows do not wait.",
                                                   weir__why_task(hearing, woken)) : "";
    const char *detail = WEIR_WHY_TEXT(hearing,
                                       "In the last %s, %s of %s came when the watermark had passed their time, most of them at %s. They are "
                                       "missing from the results.%s", weir__why_span(hearing, hearing->facts->recent_ms),
                                       weir__why_number(hearing, (double)recent.late),
                                       weir__why_count(hearing, all, "record"), weir__why_step(hearing, task->vertex), origin);
    weir__why_say(hearing, "late", WEIR_VERDICT_SLOW, WEIR_WHY_TEXT(hearing, "%s of the records arrive too late and are dropped",
                                                                    weir__why_percent(hearing, share)), detail);
    weir__why_blame(hearing, task);
    weir__why_prove(hearing, "share", share);
    weir__why_prove(hearing, "late", (double)recent.late);
    weir__why_prove(hearing, "records", all);
    if (weir_hosted_in(&hearing->job->graph->vertices[task->vertex]) != NULL) {
        weir__why_advise(hearing, NULL, NULL, "Increase the out-of-orderness of the program's WatermarkStrategy. Results then come that much later.");
        weir__why_advise(hearing, NULL, NULL, "To keep late records, use the window's allowedLateness or sideOutputLateData.");
        return;
    }
    weir__why_advise(hearing, "config", NULL,
                     were_idle ? "Increase table.exec.source.idle-timeout, so that windows wait longer for a silent split."
                                                        : "Increase the delay of the table's watermark. Results then come that much later.");
    weir__why_advise(hearing, "rejected", NULL, "To keep late rows, write job$late to a table.");
}
