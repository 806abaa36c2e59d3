/*
 * The attempts of jobs' regions that this TaskManager runs parts of: tasks, their wiring, their fate. A deployment holds the tasks of one or
 * more regions of a job; from then on each region has an attempt of its own here.
 *
 * [ATTEMPT-1] A region's attempt is deployed once; the same order again changes nothing of it. One
 *     at or below a tombstone, of the region or of the whole job, is refused as STALE; the other
 *     regions of the order start all the same.
 * [ATTEMPT-2] A region's attempt is forgotten when the JobManager has canceled it (which it does at
 *     a job's end too), all its tasks are over, and each one's last state is acknowledged: until
 *     then every heartbeat and registration tells of it, also to a JobManager that was restarted.
 * [ATTEMPT-3] Whether it was told or not, a region's attempt is canceled here when a newer one of
 *     it arrives; all of the job are when the newer one has another parallelism (another `run`).
 *     Nothing else that happens to a region touches the tasks and channels of another.
 * [ATTEMPT-4] The channels of all attempts here take at most half of taskmanager.memory.size, and
 *     are charged to it: WEIR_CHANNEL_BYTES each, and WEIR_LINK_CHANNEL_BYTES more where the other
 *     end is on another TaskManager. A deployment that would never fit fails as LIMIT, so that its
 *     job fails with the figures; one that does not fit beside the others fails as RESOURCE and may
 *     be tried again.
 * [ATTEMPT-5] A large deployment is accepted first and made after: tasks, then channels, then
 *     threads, in pieces of a few milliseconds between which the owner's thread serves heartbeats
 *     and other jobs. Forgotten attempts are taken down the same way. Until its thread runs a task
 *     is DEPLOYING; a cancel ends it on the spot.
 * [ATTEMPT-6] A canceled attempt's fence is closed (tm_fence.h, FENCE-5). A task that does not end
 *     all the same costs its own job and slot only: the others are served, and shutdown.timeout
 *     ends the process without it.
 * [ATTEMPT-7] All attempts of one job charge one share of the budget (common/base/mem.h, BUDGET-1
 *     to BUDGET-4).
 *
 * Owner: the TaskManager's mailbox thread.
 */
#ifndef WEIR_TASKMANAGER_DAEMON_TM_ATTEMPTS_H
#define WEIR_TASKMANAGER_DAEMON_TM_ATTEMPTS_H

#include "proto/control.pb-c.h"
#include "taskmanager/daemon/tm_fence.h"
#include "taskmanager/daemon/tm_lease.h"
#include "taskmanager/exchange/link.h"
#include "taskmanager/task/task_thread.h"

struct weir_tm_attempts;

/* One task's state as it is now; what it points to is borrowed until the next call that changes anything. */
struct weir_tm_status {
    const char *job_id;
    uint32_t attempt, vertex, subtask;
    Weir__Control__TaskState state;
    bool is_opening;                  /* RUNNING only: a connector has not been open yet */
    const struct weir_error *failure; /* FAILED only */
    const struct weir_task_counts *counts;
    struct weir_task *ended_task; /* NULL unless it has run and is over */
};

struct weir_tm_attempts_options {
    const char *tm_id;
    struct weir_mailbox *mailbox; /* the owner's */
    struct weir_timers *timers;   /* the owner's, for the pieces of ATTEMPT-5; NULL: everything is done at once */
    struct weir_pool *pool;
    struct weir_fs *fs;
    const struct weir_clock *clock;
    struct weir_mem *mem;
    struct weir_mem *preview_mem; /* (PREVIEW-2) NULL: previews are charged to `mem` */
    struct weir_state_backend *backend; /* of the tasks' keyed state */
    const struct weir_log *log;
    struct weir_links *links;
    struct weir_tm_leases *leases;
    struct weir_collectors *collectors;
    struct weir_post *post; /* may be NULL */
    struct weir_health_board *health;
    struct weir_models *models;
    struct weir_launcher *launcher; /* may be NULL */
    struct weir_tm_fences *fences;
    const struct weir_config *config; /* as in weir_conn_ctx */
    uint64_t channel_bytes; /* credit of one channel */
    const char *checkpoints_dir;
    bool checkpoints_dir_is_default; /* if so, an attempt uses the directory that its DEPLOY names */
    /* A task has changed its state: report it. On the owner's thread. */
    void (*on_change)(void *ctx, const struct weir_tm_status *status);
    /* A task's part of a checkpoint is durable, or was declined. On the owner's thread. */
    void (*on_snapshot)(void *ctx, const struct weir_tm_status *status, const struct weir_task_snapshot *snapshot);
    /* An attempt was taken down, and its memory is free. On the owner's thread. May be NULL. */
    void (*on_freed)(void *ctx);
    void *ctx;
};

/* Options are copied; what they point to outlives it. */
struct weir_tm_attempts *weir_tm_attempts_create(const struct weir_tm_attempts_options *options);
void weir_tm_attempts_destroy(struct weir_tm_attempts *attempts); /* all tasks over; accepts NULL */

/* Starts the tasks of an order. STALE (every region of it was canceled), INVALID (the graph), LIMIT and RESOURCE (ATTEMPT-4; no file
 * descriptors). On error nothing of it runs. */
enum weir_rc weir_tm_attempts_deploy(struct weir_tm_attempts *attempts, const Weir__Control__DeployRequest *order, struct weir_error *err)
    WEIR_CHECKED;

/* Cancels the attempts of these regions of the job (nregions 0: of all) up to and including `attempt`, and leaves tombstones. */
void weir_tm_attempts_cancel(struct weir_tm_attempts *attempts, const char *job_id, const uint32_t *regions, size_t nregions, uint32_t attempt);
void weir_tm_attempts_cancel_all(struct weir_tm_attempts *attempts);

/* Begins a checkpoint at the sources here of the job's regions, as far as their attempt is `attempt` or an earlier one. NOT_FOUND: none
 * of them is here. INVALID: the tasks here would not write into `directory`. */
enum weir_rc weir_tm_attempts_trigger(struct weir_tm_attempts *attempts, const char *job_id, uint32_t attempt, struct weir_ckpt_trigger trigger,
                                      const char *directory, struct weir_error *err) WEIR_CHECKED;
/* Tells the tasks of the same how the checkpoint ended; nothing when none is here. */
void weir_tm_attempts_notify(struct weir_tm_attempts *attempts, const char *job_id, uint32_t attempt, struct weir_ckpt_notice notice);

/* The fence of this attempt was opened: its tasks go on. */
void weir_tm_attempts_resume(struct weir_tm_attempts *attempts, const char *job_id, uint32_t region, uint32_t attempt);

/* The leader has named the cluster's level: running tasks see it as weir_conn_ctx.cluster_level. */
void weir_tm_attempts_raise_level(struct weir_tm_attempts *attempts, uint32_t level);
/* The highest level that a leader has named in a heartbeat's reply or in a deployment. */
uint32_t weir_tm_attempts_level(const struct weir_tm_attempts *attempts);

/* Tasks not over yet, and all tasks held. */
uint32_t weir_tm_attempts_live(const struct weir_tm_attempts *attempts);
uint32_t weir_tm_attempts_tasks(const struct weir_tm_attempts *attempts);

/* Fills out_statuses, which has room for weir_tm_attempts_tasks. */
void weir_tm_attempts_status(struct weir_tm_attempts *attempts, struct weir_tm_status *out_statuses);

/* The JobManager has heard of a task's state: ATTEMPT-2. */
void weir_tm_attempts_acked(struct weir_tm_attempts *attempts, const char *job_id, uint32_t attempt, uint32_t vertex, uint32_t subtask,
                            Weir__Control__TaskState state);

#endif
