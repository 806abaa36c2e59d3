/*
 * Stops a job that has hosted chains. Flink's operators may write when they are notified of a checkpoint
 * and when they are closed, so the leader does not cancel them after the savepoint. It tells the tasks to
 * *close* (taskmanager/task/task_end.c), and waits for them. This needs WEIR_LEVEL_0_15.
 *
 * [STOP-1] A stop succeeds only if every task has reported that it has closed. Otherwise the job drains,
 *     seals its savepoint, and ends as FAILED. The log has that failure before the drain begins.
 * [STOP-2] Chains that have closed need no drain.
 * [STOP-3] Closing has a time limit, after which the tasks are cancelled. A task that ends without
 *     closing shortens it, and so does `--now`.
 */
#ifndef WEIR_JOBMANAGER_JOB_JOB_STOP_H
#define WEIR_JOBMANAGER_JOB_JOB_STOP_H

#include "jobmanager/job/job.h"

/* Zeroed at first. A new leader learns it again from the tasks' reports. */
struct weir_job_stop {
    bool has_begun;
    bool is_closing; /* the tasks are told to close instead of being cancelled */
    uint32_t closed; /* the number of tasks that have closed */
    int64_t deadline_ms;
};

/* Called before tasks are told to end, and before each repetition. Sets is_closing. */
void weir__job_update_stop(struct weir_job *job, struct weir_now now);
void weir__job_order_close(struct weir_job *job, const char *tm_id);
/* The report has changed the task's state. */
void weir__job_note_stop_report(struct weir_job *job, uint32_t task, const struct weir_task_report *report, struct weir_now now);
/* All tasks are gone. */
void weir__job_judge_stop(struct weir_job *job, struct weir_now now);
bool weir__job_has_closed_chains(const struct weir_job *job);

#endif
