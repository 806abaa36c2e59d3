/*
 * Finds the windows of a running job that wait for a split without records. Pure; any thread.
 *
 * A window waits if a source before it has a quiet split, and another split before it has passed
 * the end of a window that this source's watermark has not. So nothing is said of a topic whose
 * partitions have all come to rest in the same window: no setting would fire that one.
 */
#ifndef WEIR_JOBMANAGER_WHY_WINDOW_WAITS_H
#define WEIR_JOBMANAGER_WHY_WINDOW_WAITS_H

#include "jobmanager/api/jm_api.h"

struct weir_window_wait {
    const struct weir_task_view *task; /* the source that is furthest behind; NULL: no wait */
    uint64_t splits;                   /* how many quiet ones the windows wait for */
    int64_t leading_ms;                /* the watermark of the split that is furthest ahead */
};

/* How many splits without records hold the watermark of a running source task back. */
typedef uint32_t weir_quiet_splits_fn(const struct weir_job_view *job, const struct weir_task_view *task);

struct weir_window_wait weir_window_wait(const struct weir_job_view *job, uint32_t vertex, weir_quiet_splits_fn *quiet_splits);

/* The windows at whose ends the operator emits rows, or NULL if it does not wait for the watermark.
 * One that may emit at any time counts as having a window for each second. */
const struct weir_window_spec *weir_windows_of(const struct weir_opspec *op);

/* The time of the next event-time timer of a task that runs a Flink program's chain, or INT64_MAX. */
int64_t weir_hosted_timer_ms(const struct weir_job_view *job, const struct weir_task_view *task);

/* True if a Flink program makes the watermarks of this source task, so that no setting affects them. */
bool weir_has_program_watermarks(const struct weir_job_view *job, const struct weir_task_view *task);

/* The topic or the pattern of topics that the table reads, or NULL. */
const char *weir_topic_of(const struct weir_table_spec *table);

#endif
