/*
 * What the files of a job share: job.c (its life, tasks and time), job_states.c (how its state changes), job_slots.c (where its tasks go),
 * job_rescale.c (how many there are), job_rescale_request.c (`weir rescale`), job_savepoint.c, job_damage.c, job_view.c.
 */
#ifndef WEIR_JOBMANAGER_JOB_JOB_INTERNAL_H
#define WEIR_JOBMANAGER_JOB_JOB_INTERNAL_H

#include "jobmanager/job/drain_state.h"
#include "jobmanager/job/job_ckpt.h"
#include "jobmanager/job/job_relocation.h"
#include "jobmanager/job/job_savepoint.h"
#include "jobmanager/job/job_stop.h"
#include "jobmanager/job/repeats.h"
#include "jobmanager/job/restart_strategy.h"

struct failure {
    uint64_t number; /* in the replicated state; 0: it is not there */
    int64_t at_ms;
    char *text;
    char *traceback; /* may be NULL */
    struct weir_error_detail detail;
    char *task_name;
    char *tm_id;
};

/* A source vertex before the first attempt. */
struct source {
    bool is_source;
    bool done;
    bool in_flight;
    uint32_t tries;
    uint32_t outages; /* tries that did not reach its server (JOB-11) */
    int64_t retry_at_ms;
    char *lister; /* the TaskManager that was asked last; NULL: none yet */
    char *error;  /* of the newest try that failed, or NULL */
    struct weir_ha_split *splits; /* in the job's splits arena */
    uint32_t nsplits;
};

/* Where a slot of the job was last. */
struct home {
    char *tm_id, *host; /* NULL: not known */
};

/* What this leader does about a checkpoint that may be damaged, in the order in which it happens. */
enum damage_step { DAMAGE_NONE, DAMAGE_EXAMINING, DAMAGE_FOUND_WHOLE, DAMAGE_DISCARDING };

/* Whether the cluster log accounts for the checkpoints in the job's folder (job_survey.c). */
enum survey_step { SURVEY_PASSED, SURVEY_PENDING, SURVEY_LOG_IS_STALE };

struct weir_job {
    const struct weir_job_env *env;
    const struct weir_meta_job *meta; /* in the replicated state, where the job outlives this object */
    struct weir_log *log;
    char *id;
    char *name;
    struct weir_jobgraph *graph;
    struct weir_execgraph *exec;
    enum weir_job_state state;
    uint32_t attempt; /* the newest applied, of all regions or some */
    char *waiting;
    char delay_text[80]; /* of the newest view: when it restarts */
    int64_t start_ms, end_ms, modified_ms;
    int64_t since_ms[WEIR_JOB_STATE_COUNT_];
    struct failure *failures; /* NULL until the first; then it and failure_views have room for WEIR_JOB_FAILURES_MAX */
    uint32_t nfailures;
    uint64_t failure_number;           /* the newest that was given */
    const struct weir_meta_past *past; /* in the replicated state */
    struct weir_failure_view *failure_views;
    struct weir_repeats *repeats;          /* NULL until a task fails */
    struct weir_restart_strategy *restart; /* NULL: the graph is unreadable, or the job has ended */
    char *cause;                           /* of the failure under way */
    struct weir_error_detail cause_detail;
    bool cause_restarts;                   /* it may pass, and the restart strategy allows it */
    struct source *sources; /* by vertex */
    struct weir_arena *splits_arena;
    bool splits_committed; /* (JOB-3) */
    bool attempt_proposed;
    bool *proposed; /* by region: begun anew by the proposed attempt */
    bool *redo;     /* by region: that is to end again, once it is applied */
    char **placed;  /* the slots that the proposed attempt takes */
    uint32_t nplaced;
    const char **held; /* scratch of weir_job_held_slots */
    bool end_proposed;
    bool *ending;      /* by region: its tasks are told to end, or have ended, until it begins anew */
    bool ending_tasks; /* all regions are; also without any, when the graph is unreadable */
    bool *drains;      /* by vertex: runs in an attempt that drains (job_drain.h); NULL: none does */
    bool *owes;        /* by vertex: its at-least-once sink owes rows in the newest checkpoint */
    bool sinks_owe;    /* any does */
    uint64_t written_ckpt_id; /* a drain has written that checkpoint's owed rows, and the job has not run since */
    bool has_stored_input; /* in the newest checkpoint (JOB-13) */
    bool sinks_drain;  /* there is a sink that drains */
    uint32_t drain_of; /* the present attempt only drains, after that one; 0: an ordinary attempt */
    bool skips_groups; /* the present attempt is a drain that may leave consumer groups out (JOB-6, JOB-9) */
    struct weir_drain drain;
    uint32_t *drain_exceptions; /* by vertex: the attempts of this drain that its program has failed (JOB-14) */
    char *drain_error;     /* why an attempt that drains failed last, or NULL */
    char *undrained;       /* CANCELED: what the sinks have not drained, or NULL */
    bool knows_losses;     /* it has ended, and its tasks' counters include the losses in its books */
    bool cancel_now;       /* the cluster log holds a `weir cancel --now` */
    bool gave_up;          /* the job no longer waits for tasks that do not end (JOB-10) */
    bool failing_recorded; /* JOB_STATE(FAILING) is applied */
    struct weir_job_ckpt *ckpt; /* NULL: it takes no checkpoints */
    uint64_t newest_ckpt_id;    /* completed */
    bool newest_ckpt_last;
    uint32_t newest_parallelism_max, newest_run;
    struct weir_pins newest_pins;
    bool loading;               /* what some regions start from is being read: nothing of them is deployed */
    uint32_t load_attempt;      /* the attempt that requested the load */
    bool *unloaded;             /* by region */
    uint64_t *restored_ids;     /* by region: the checkpoint that its attempt starts from, if this leader began it; 0: from the beginning */
    struct weir_arena *restore_arena;
    struct weir_ckpt_manifest restore; /* the newest that was read; checkpoint_id 0: none */
    uint32_t parallelism_max, run; /* of the newest attempt */
    struct weir_pins pins;         /* of the newest attempt */
    struct weir_ha_bounds bounds;  /* as the log has them */
    uint32_t ran_slots;            /* that it had when it last ran; 0: it has not, as far as is known */
    uint64_t drained_ckpt_id;      /* a drain between two runs has drained what that owes, as far as this leader knows */
    struct weir_adaptive adaptive;
    bool growing;        /* its tasks end for a planned restart */
    char *limited;       /* for people, while it runs with another number than it asks for, or NULL */
    struct home *homes;  /* by slot */
    uint32_t slots_room; /* the most slots that the job has had; `homes` has so many items, and `held` twice as many */
    struct {
        uint32_t offered;  /* free slots that no other job waits for */
        uint32_t hurries;  /* how often a checkpoint was asked for, since the job was last ready to move */
        uint64_t failed_before; /* how many of the job's checkpoints had failed at the last of these times */
        bool is_moving;    /* its tasks were ended for the request, and it does not run again yet */
        bool is_timed;     /* this leader has taken the request */
        uint32_t *delivered; /* by task: the newest attempt of it that its TaskManager is known to have taken */
        enum weir_rescale_step step;
        int64_t step_since_ms;
        int64_t spent_ms[WEIR_RESCALE_TIMED_STEPS]; /* before step_since_ms */
    } rescale;
    struct weir_relocation relocation;
    struct weir_job_stop stop;
    uint32_t deploy_tries;
    bool claim_has_lapsed;       /* (CLAIM-4) until the job runs again */
    int64_t slots_deadline_ms;   /* of waiting for slots; INT64_MAX: not waiting */
    int64_t restart_at_ms; /* of the failure under way; INT64_MAX: none */
    int64_t adopted_since_ms;      /* wall: when an earlier leader began the attempt that this one has found */
    int64_t reconcile_deadline_ms; /* until when TaskManagers of an earlier leader may come */
    int64_t cancel_repeat_ms;
    int64_t cancel_deadline_ms;
    struct {
        const struct weir_meta_savepoints *requests; /* in the replicated state, where the job outlives this object */
        enum save_step step;
        uint64_t fresh_id; /* SAVE_REFRESHING: the first checkpoint that begins after the first copy */
        int64_t deadline_ms;
    } save;
    struct {
        enum damage_step step; /* the job is FAILING unless this is DAMAGE_NONE */
        size_t at;             /* of meta->ckpts: the one that is examined, or was found whole */
        char *text;            /* names the first damaged file; NULL: none was found yet */
    } damage;
    struct {
        enum survey_step step;
        uint64_t next_id; /* the lowest id that the log had not issued when the survey began */
        int64_t retry_ms; /* INT64_MAX: none is to be repeated */
    } survey;
};

/* --- job.c -------------------------------------------------------------------------------------- */
/* True if the job is to look for slots from restart_at_ms on. */
bool weir__job_is_delayed(const struct weir_job *job);

/* --- job_states.c ----------------------------------------------------------------------------------------------------- */
/* True if the task runs, and is not importing a savepoint of Flink. That may last longer than a checkpoint's timeout. */
bool weir__job_takes_barriers(const struct weir_job *job, uint32_t index);
enum weir_job_state weir__job_state_of_end(enum weir_meta_state state); /* of a terminal one */
void weir__job_move(struct weir_job *job, enum weir_job_state to, struct weir_now now);
/* Forgets the slots of a proposed attempt; of a wait for slots, the deadlines and what people are told. */
void weir__job_clear_placed(struct weir_job *job);
void weir__job_stop_waiting(struct weir_job *job);
void weir__job_propose_state(struct weir_job *job, enum weir_meta_state state, const char *text);

/* Fails these regions (NULL: all), or the present attempt that drains. The first cause of each counts.
 * task: index or UINT32_MAX. */
void weir__job_fail(struct weir_job *job, const bool *regions, const char *text, bool retryable, uint32_t task, const char *tm_id,
                    struct weir_now now);
/* The same for a failure whose cause is known. */
void weir__job_fail_with(struct weir_job *job, const bool *regions, struct weir_failure failure, bool retryable, uint32_t task,
                         const char *tm_id, struct weir_now now);
/* Fails all regions without asking the restart strategy. The job stays FAILING while damage.step says so. */
void weir__job_fail_and_hold(struct weir_job *job, const char *text, uint32_t task, struct weir_now now);
/* Ends a job that is held so. text is listed as a further failure, unless it is the job's cause itself. */
void weir__job_fail_for_good(struct weir_job *job, const char *text, struct weir_now now);
/* RESTARTING, or FAILING on the way there. */
bool weir__job_is_restarting(const struct weir_job *job);
/* That the job has failed for good is to be in the log before it drains. */
void weir__job_record_failing(struct weir_job *job);
/* What was to restart cannot: the same regions fail again. */
void weir__job_fail_again(struct weir_job *job, const char *text, struct weir_now now);
/* The job's last checkpoint is complete, which only an attempt of all regions can start from: what restarts takes the others along. */
void weir__job_take_all_along(struct weir_job *job, struct weir_now now);

/* Tells TaskManagers (only: that one; NULL: each) that have tasks of ending regions to end them. all: also where they are over, so that they
 * are forgotten. */
void weir__job_send_cancels(struct weir_job *job, const char *only, bool all);
/* The same of all tasks, whatever region: the job is over, or ends. */
void weir__job_cancel_all(struct weir_job *job, const char *only, bool all);
/* The tasks of these regions (NULL: all) are to end. */
void weir__job_end_tasks(struct weir_job *job, const bool *regions, struct weir_now now);
/* What follows once the last task of what ends is gone; nothing before. */
void weir__job_check_gone(struct weir_job *job, struct weir_now now);

/* Whether one of them is true. */
bool weir__job_any(const struct weir_job *job, const bool *regions);

/* Whether the present attempt only drains, and is to go on. */
bool weir__job_draining(const struct weir_job *job);
/* An attempt has begun, which may be a drain. */
void weir__job_plan_drain(struct weir_job *job, const struct weir_meta_job *meta);
/* Sets `drains` and `owes`, which change only with the newest checkpoint (JOB-6). */
void weir__job_choose_draining(struct weir_job *job, const struct weir_meta_job *meta);
/* Counts a task's failure in a drain, and returns whether the drain is tried again (JOB-14). */
bool weir__job_retries_drain(struct weir_job *job, uint32_t task, enum weir_rc rc, struct weir_now now);
/* Why it takes so long, for people; error: NULL, or what a try has met. */
void weir__job_tell_draining(struct weir_job *job, const char *error);
/* What a CANCELED job has not drained. */
void weir__job_keep_undrained(struct weir_job *job, const struct weir_meta_job *meta);

/* --- job_losses.c --- */
/* Appends books of no checkpoint that hold only the tasks' losses. Appends nothing if there are none, or if the job has books. */
void weir__job_encode_losses(const struct weir_job *job, struct weir_buf *out);
/* Gives the first task of each step the losses that are in an ended job's books, and in no task's counters. */
void weir__job_recall_losses(struct weir_job *job);

/* --- job_failures.c --- */
void weir__job_recall_failures(struct weir_job *job, const struct weir_meta_past *past);
void weir__job_free_failures(struct weir_job *job);
/* Counts a task's failure. True if it has repeated so often that the job is to end (repeats.h). */
bool weir__job_note_repeat(struct weir_job *job, struct weir_repeated_failure failure);
/* The failure of a task on tm_id as people are told it. That of a broken channel gets the sender's
 * TaskManager, and then lies in `words`. */
const char *weir__job_name_sender(const struct weir_job *job, struct weir_failure reported, const char *tm_id, struct weir_error *words);
/* Lists a new failure, and proposes it. task: index or UINT32_MAX. */
void weir__job_record_failure(struct weir_job *job, struct weir_failure reported, uint32_t task, const char *tm_id, struct weir_now now);
/* Lists the cause that a JOB_STATE names, unless that is the newest failure already. */
void weir__job_list_cause(struct weir_job *job, const struct weir_meta_job *meta);
void weir__job_view_failures(struct weir_job *job); /* fills failure_views */

/* --- job_slots.c ------------------------------------------------------------------------------------------------------ */
/* Whether an attempt begins every region now, or those that are to restart. */
bool weir__job_begins_all(const struct weir_job *job);

/* --- job_rescale.c ---------------------------------------------------------------------------------------------------- */
/* The job's upper bound, or else the slots that it was submitted with. */
uint32_t weir__job_slots_asked_for(const struct weir_job *job);
/* The same for the next attempt of all regions, unless JOB-13 holds it to its checkpoint's parallelism. */
uint32_t weir__job_slots_to_begin(const struct weir_job *job);
/* Makes `homes` and `held` large enough for so many slots. */
void weir__job_make_room(struct weir_job *job, uint32_t slots);
/* Whether the job runs with the upper bound and the pins that it is asked to have. */
bool weir__job_is_as_asked(const struct weir_job *job);
/* Whether `weir rescale` has asked for a parallelism that the job does not have. */
bool weir__job_owes_rescale(const struct weir_job *job);
/* The same, or the job has that parallelism but no checkpoint with it yet. */
bool weir__job_is_rescaling(const struct weir_job *job);
/* What is derived from the graph's present parallelism. */
void weir__job_make_exec(struct weir_job *job);
void weir__job_free_exec(struct weir_job *job);
/* meta's attempt of all regions is applied: everything is made anew if its parallelism is another. */
void weir__job_take_parallelism(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now);
/* Sets parallelism_max, pins and run of an ATTEMPT of all regions on so many slots that does not drain. */
void weir__job_choose_parallelism(const struct weir_job *job, uint32_t slots, struct weir_ha_record *record);
/* Whether the newest attempt drains between two runs (JOB-9). */
bool weir__job_drains_between(const struct weir_job *job);
/* A checkpoint is complete, and not the last: the job begins anew with more tasks if it can and
 * may, or with another number of them if it is outside its bounds. */
void weir__job_grow(struct weir_job *job, struct weir_now now);
/* Restarts all regions at once, without counting a failure. */
void weir__job_restart_planned(struct weir_job *job, char *cause_take, struct weir_now now);
void weir__job_note_home(struct weir_job *job, uint32_t task);
void weir__job_note_homes(struct weir_job *job);
void weir__job_free_homes(struct weir_job *job);

/* --- job_rescale_request.c ---------------------------------------------------------------------- */
/* New bounds are applied: the steps are timed from now on, if they come from `weir rescale`. */
void weir__job_begin_timing(struct weir_job *job, struct weir_now now);
/* The TaskManager has taken its tasks of that attempt. It need not report on them before their restore is over. */
void weir__job_note_delivered(struct weir_job *job, uint32_t attempt, const char *tm_id);
/* Notes the step that the job has reached. It is called after each event. */
void weir__job_time_rescale(struct weir_job *job, struct weir_now now);

/* --- job_damage.c ------------------------------------------------------------------------------- */
/* A task, or the leader's own load (task: UINT32_MAX), has failed with rc. True if that may come from
 * the newest checkpoint, and the failure has been dealt with. */
bool weir__job_suspect_damage(struct weir_job *job, enum weir_rc rc, const char *text, uint32_t task, struct weir_now now);
/* All tasks are gone: proposes CKPT_DISCARD if a whole checkpoint was found. */
void weir__job_discard_damaged(struct weir_job *job);
/* Another checkpoint is the newest now. A job that was held restarts from it. */
void weir__job_leave_damage_behind(struct weir_job *job, struct weir_now now);
void weir__job_forget_damage(struct weir_job *job);

/* --- job_survey.c ------------------------------------------------------------------------------- */
void weir__job_survey(struct weir_job *job);

#endif
