/* How a job's state changes: failing, cancelling, draining, and the states that the log has applied. */
#include "jobmanager/job/job_internal.h"

#include "common/base/assert.h"
#include "common/base/local_mode.h"
#include "common/base/mem.h"
#include "common/plan/flink_start.h"
#include "jobmanager/ha/meta_backup.h"
#include "jobmanager/job/job_drain.h"

static bool starts_by_import(const struct weir_job *job)
{
    return job->newest_ckpt_id == 0 && job->graph != NULL && weir_flink_start_dir(&job->graph->settings) != NULL;
}

bool weir__job_takes_barriers(const struct weir_job *job, uint32_t index)
{
    const struct weir_task_view *task = &job->exec->tasks[index];
    return task->state == WEIR_TASK_RUNNING && !(task->is_opening && starts_by_import(job));
}

/* --- the lifecycle --------------------------------------------------------------------------------------------------- */
static bool arrow_is_legal(enum weir_job_state from, enum weir_job_state to)
{
#define BIT(s) (1u << WEIR_JOB_##s)
    static const unsigned legal[WEIR_JOB_STATE_COUNT_] = {
        [WEIR_JOB_INITIALIZING] = BIT(CREATED) | BIT(RECONCILING) | BIT(RESTARTING) | BIT(CANCELLING) | BIT(FAILING) | BIT(FAILED) | BIT(CANCELED) |
                                 BIT(FINISHED),
        [WEIR_JOB_CREATED] = BIT(RUNNING) | BIT(FAILING) | BIT(CANCELLING),
        [WEIR_JOB_RUNNING] = BIT(FINISHED) | BIT(FAILING) | BIT(RESTARTING) | BIT(CANCELLING),
        [WEIR_JOB_FAILING] = BIT(RESTARTING) | BIT(FAILED) | BIT(CANCELLING),
        [WEIR_JOB_CANCELLING] = BIT(CANCELED) | BIT(FAILED) | BIT(FINISHED),
        [WEIR_JOB_RESTARTING] = BIT(RUNNING) | BIT(FAILING) | BIT(CANCELLING),
        [WEIR_JOB_RECONCILING] = BIT(RUNNING) | BIT(RESTARTING) | BIT(FAILING) | BIT(CANCELLING),
    };
#undef BIT
    return ((legal[from] >> to) & 1u) != 0;
}

void weir__job_move(struct weir_job *job, enum weir_job_state to, struct weir_now now)
{
    weir_assert(arrow_is_legal(job->state, to));
    weir_log(job->log, WEIR_LOG_INFO, "job_state", "from", weir_job_state_name(job->state), "to", weir_job_state_name(to), "attempt",
             WEIR_LOG_INT(job->attempt), NULL);
    bool goes_on = job->state == WEIR_JOB_RECONCILING && to == WEIR_JOB_RUNNING && job->adopted_since_ms < now.wall_ms;
    job->state = to;
    job->since_ms[to] = goes_on ? job->adopted_since_ms : now.wall_ms;
    job->modified_ms = now.wall_ms;
    if (to != WEIR_JOB_FAILING) {
        weir__job_forget_damage(job);
    }
    job->rescale.is_moving = job->rescale.is_moving && to == WEIR_JOB_RESTARTING;
    weir_job_set_waiting(job, NULL);
    if (weir_job_state_terminal(to)) {
        job->end_ms = now.wall_ms;
    }
    if (job->ckpt != NULL && to == WEIR_JOB_RUNNING) {
        /* A checkpoint is due at once while each restart would repeat an import. */
        weir_ckpt_coordinator_start(weir_job_ckpt_coordinator(job->ckpt), starts_by_import(job) ? 0 : job->since_ms[to], now);
    } else if (job->ckpt != NULL && (to == WEIR_JOB_FAILING || to == WEIR_JOB_RESTARTING) && job->cause_restarts) {
        weir_ckpt_coordinator_pause(weir_job_ckpt_coordinator(job->ckpt), (struct weir_failure){job->cause, job->cause_detail, NULL}, now);
    } else if (job->ckpt != NULL && to != WEIR_JOB_RECONCILING) {
        const struct weir_failure failed = {job->cause, job->cause_detail, NULL}, ended = {.text = "the job is not running any more"};
        weir_ckpt_coordinator_stop(weir_job_ckpt_coordinator(job->ckpt), to == WEIR_JOB_FAILING ? failed : ended, now);
    }
}

void weir__job_clear_placed(struct weir_job *job)
{
    for (uint32_t i = 0; i < job->nplaced; i++) {
        weir_free(job->placed[i]);
    }
    weir_free(job->placed);
    job->placed = NULL;
    job->nplaced = 0;
    job->attempt_proposed = false;
    for (uint32_t r = 0; job->exec != NULL && r < job->exec->regions->count; r++) {
        job->proposed[r] = false;
        job->redo[r] = false;
    }
}

void weir__job_propose_state(struct weir_job *job, enum weir_meta_state state, const char *text)
{
    struct weir_ha_record record = {.kind = WEIR_HA_JOB_STATE, .job_id = job->id};
    record.u.job_state.state = state;
    record.u.job_state.attempt = job->attempt;
    record.u.job_state.text = text;
    struct weir_buf losses = {0};
    if (weir_meta_terminal(state)) {
        weir__job_encode_losses(job, &losses);
    }
    record.remarks.books = weir_buf_slice(&losses);
    job->end_proposed = true;
    job->env->propose(job->env->ctx, &record);
    weir_buf_fini(&losses);
}

void weir__job_stop_waiting(struct weir_job *job)
{
    job->slots_deadline_ms = INT64_MAX;
    weir_job_set_waiting(job, NULL);
}

/* --- failing and cancelling ------------------------------------------------------------------------------------------ */
void weir__job_cancel_all(struct weir_job *job, const char *only, bool all)
{
    for (uint32_t t = 0; job->exec != NULL && job->exec->attempt > 0 && t < job->exec->ntms; t++) {
        const char *tm_id = job->exec->tm_ids[t];
        bool asked = only == NULL || strcmp(only, tm_id) == 0;
        asked = asked && (all || !weir_execgraph_gone(job->exec, NULL, tm_id)) && job->env->tm_registered(job->env->ctx, tm_id);
        if (asked && job->stop.is_closing) {
            weir__job_order_close(job, tm_id);
        } else if (asked) {
            weir_effects_add_order(job->env->effects, WEIR_EFFECT_CANCEL, tm_id, job->id, job->exec->attempt)->region = WEIR_REGION_ALL;
        }
    }
}

static void cancel_region(struct weir_job *job, uint32_t region, const char *only, bool all)
{
    const struct weir_regions *regions = job->exec->regions;
    const uint32_t *first = &regions->tasks[regions->first_task[region]];
    uint32_t count = regions->first_task[region + 1] - regions->first_task[region];
    for (uint32_t k = 0; k < count; k++) {
        const struct weir_task_view *task = &job->exec->tasks[first[k]];
        bool told = (!all && weir_task_state_terminal(task->state)) || (only != NULL && strcmp(only, task->tm_id) != 0);
        const uint32_t *earlier = told ? NULL : weir_execgraph_placed(job->exec, task->tm_id).tasks;
        for (; !told && earlier != NULL && *earlier < first[k]; earlier++) {
            told = regions->of[*earlier] == region && (all || !weir_task_state_terminal(job->exec->tasks[*earlier].state));
        }
        if (!told && job->env->tm_registered(job->env->ctx, task->tm_id)) {
            weir_effects_add_order(job->env->effects, WEIR_EFFECT_CANCEL, task->tm_id, job->id, task->attempt)->region = region;
        }
    }
}

void weir__job_send_cancels(struct weir_job *job, const char *only, bool all)
{
    if (job->ending_tasks) {
        weir__job_cancel_all(job, only, all);
        return;
    }
    for (uint32_t r = 0; job->exec != NULL && job->exec->attempt > 0 && r < job->exec->regions->count; r++) {
        if (job->ending[r]) {
            cancel_region(job, r, only, all);
        }
    }
}

bool weir__job_any(const struct weir_job *job, const bool *regions)
{
    for (uint32_t r = 0; r < job->exec->regions->count; r++) {
        if (regions[r]) {
            return true;
        }
    }
    return false;
}

/* (JOB-12) */
static bool is_resumable(const struct weir_job *job)
{
    return job->env->resumes_jobs && job->ckpt != NULL;
}

/* A failure that ends tasks. Asks the restart strategy once. */
static bool may_restart(struct weir_job *job, bool retryable, struct weir_now now)
{
    if (job->damage.step != DAMAGE_NONE) { /* the checkpoints that are retained bound how often this comes */
        job->restart_at_ms = INT64_MAX;
        return true;
    }
    bool was_restored = weir_meta_job_was_taken_over(job->meta);
    if (retryable && job->state == WEIR_JOB_RECONCILING && (weir__job_is_rescaling(job) || is_resumable(job) || was_restored)) { /* (RESCALE-4) */
        job->restart_at_ms = now.mono_ms;
        return true;
    }
    int64_t at_ms = INT64_MAX;
    bool restarts = retryable && job->restart != NULL && job->attempt > 0 && weir_restart_strategy_failed(job->restart, now.mono_ms, &at_ms);
    job->restart_at_ms = restarts ? at_ms : INT64_MAX;
    return restarts;
}

/* Which regions are to end. What of them is in an attempt that may yet be applied ends once it is. */
static void mark_ending(struct weir_job *job, const bool *regions)
{
    bool whole = true;
    bool kept = job->attempt_proposed && job->exec != NULL && job->state != WEIR_JOB_CANCELLING && !job->failing_recorded;
    for (uint32_t r = 0; job->exec != NULL && r < job->exec->regions->count; r++) {
        bool ends = regions == NULL || regions[r];
        job->ending[r] = job->ending[r] || ends;
        job->redo[r] = kept && (job->redo[r] || (ends && job->proposed[r]));
        job->unloaded[r] = job->unloaded[r] && !job->ending[r];
        whole = whole && job->ending[r];
    }
    job->ending_tasks = whole;
    if (!kept) {
        weir__job_clear_placed(job);
    }
}

/* --- draining (JOB-6) --------------------------------------------------------------------------------------------------- */
bool weir__job_draining(const struct weir_job *job)
{
    return job->drain.state == WEIR_DRAIN_RUNNING;
}

void weir__job_choose_draining(struct weir_job *job, const struct weir_meta_job *meta)
{
    weir_free(job->drains);
    job->drains = weir_calloc(job->graph->nvertices, sizeof(*job->drains));
    bool drains = weir_job_drain_vertices(job->graph, !weir__job_has_closed_chains(job), job->drains, &job->sinks_drain);
    job->has_stored_input = weir_job_drain_has_input(job->newest_ckpt_id, weir_buf_slice(&meta->past.books));
    job->sinks_owe = weir_job_drain_find_owing(job->graph, job->newest_ckpt_id, weir_buf_slice(&meta->past.books), job->owes);
    for (uint32_t v = 0; v < job->graph->nvertices; v++) {
        job->drains[v] = job->drains[v] || job->owes[v];
    }
    if (!drains && !job->sinks_owe) {
        weir_free(job->drains);
        job->drains = NULL;
    }
}

bool weir_job_drain_skips_groups(const struct weir_job *job)
{
    return job->skips_groups;
}

bool weir_job_drain_skips_owed_rows(const struct weir_job *job)
{
    return job->sinks_owe && job->written_ckpt_id == job->newest_ckpt_id;
}

void weir__job_plan_drain(struct weir_job *job, const struct weir_meta_job *meta)
{
    job->drain_of = meta->drain_of;
    if (meta->drain_of == 0) {
        job->written_ckpt_id = 0;
    }
    bool writes_owed_rows = job->sinks_owe && !weir_job_drain_skips_owed_rows(job);
    job->skips_groups = meta->drain_of != 0 && (meta->state == WEIR_META_LIVE || writes_owed_rows || job->has_stored_input);
}

bool weir__job_retries_drain(struct weir_job *job, uint32_t task, enum weir_rc rc, struct weir_now now)
{
    weir_assert(weir__job_draining(job));
    uint32_t vertex = job->exec->tasks[task].vertex;
    if (rc != WEIR_DATA || !weir_job_drain_runs_program(&job->graph->vertices[vertex])) {
        return rc != WEIR_DATA && weir_rc_retryable(rc);
    }
    if (!job->drain.has_thrown) {
        job->drain.has_thrown = true;
        weir_free(job->drain_exceptions);
        job->drain_exceptions = weir_calloc(job->graph->nvertices, sizeof(*job->drain_exceptions));
    }
    if (++job->drain_exceptions[vertex] < WEIR_DRAIN_EXCEPTIONS_MAX) {
        return true;
    }
    int64_t restart_at_ms; /* the drain has pauses of its own */
    return weir__job_drains_between(job) && job->restart != NULL && weir_restart_strategy_failed(job->restart, now.mono_ms, &restart_at_ms);
}

/* Only a job that ends owes consumer groups their offsets (JOB-9, JOB-13). */
static bool owes_groups(const struct weir_job *job)
{
    return job->state != WEIR_JOB_RESTARTING && !job->has_stored_input;
}

static bool undrained(const struct weir_job *job)
{
    if (job->drains == NULL || job->newest_ckpt_id == 0 || job->survey.step == SURVEY_LOG_IS_STALE) { /* (SURVEY-2) */
        return false;
    }
    bool groups_left = owes_groups(job) && job->skips_groups && weir_job_drain_has_groups(job->graph);
    return groups_left || !weir_job_drain_over(job->exec, job->drains);
}

void weir__job_tell_draining(struct weir_job *job, const char *error)
{
    char *owed = weir_job_drain_text(job->graph, job->owes, job->newest_ckpt_id, owes_groups(job));
    char *text = error == NULL ? weir_strfmt("draining: %s", owed) : weir_strfmt("draining: %s: %s", owed, error);
    weir_job_set_waiting(job, text);
    weir_free(text);
    weir_free(owed);
}

/* The job's last state. what: the cause or ""; the sinks that have not drained are named after it. */
static void propose_end(struct weir_job *job, enum weir_meta_state state, const char *what, struct weir_now now)
{
    if (weir__job_awaits_seal(job, !undrained(job), now)) {
        return;
    }
    if (!undrained(job)) {
        if (!weir__job_end_stop(job)) {
            weir__job_propose_state(job, state, what);
        }
        return;
    }
    char *owed = weir_job_drain_text(job->graph, job->owes, job->newest_ckpt_id, owes_groups(job));
    const char *error = job->drain.state == WEIR_DRAIN_HOPELESS ? job->drain_error : "";
    char *text = state == WEIR_META_CANCELED
                     ? weir_strdup(owed)
                     : weir_strfmt("%s%sundrained: %s%s%s", what, what[0] == '\0' ? "" : "; ", owed, error[0] == '\0' ? "" : ": ", error);
    weir__job_propose_state(job, state, text);
    weir_free(text);
    weir_free(owed);
}

/* All tasks are gone, the job is to end. False: nothing is owed, or it is given up. */
static bool drain(struct weir_job *job, struct weir_now now)
{
    if (!undrained(job) || job->cancel_now || job->drain.state == WEIR_DRAIN_HOPELESS) {
        weir_drain_move(&job->drain, WEIR_DRAIN_ON_DROPPED, now.mono_ms);
        return false;
    }
    if (job->drain_of != 0 && weir_job_drain_over(job->exec, job->drains)) {
        job->written_ckpt_id = job->newest_ckpt_id;
    }
    weir_drain_move(&job->drain, WEIR_DRAIN_ON_OWED, now.mono_ms);
    weir__job_tell_draining(job, job->drain.state == WEIR_DRAIN_PAUSING ? job->drain_error : NULL);
    return true;
}

static void begin_failing(struct weir_job *job, const bool *regions, struct weir_failure failure, bool retryable, uint32_t task, const char *tm_id,
                          struct weir_now now);

/* All tasks of the drain between two runs are gone. */
static void end_drain_between(struct weir_job *job, struct weir_now now)
{
    if (job->drained_ckpt_id == job->newest_ckpt_id) {
        return;
    }
    if (!undrained(job)) {
        job->drained_ckpt_id = job->newest_ckpt_id;
        weir_drain_move(&job->drain, WEIR_DRAIN_ON_DROPPED, now.mono_ms);
        mark_ending(job, NULL);
        weir__job_send_cancels(job, NULL, true);
        weir_job_set_waiting(job, NULL);
    } else if (job->drain.state == WEIR_DRAIN_HOPELESS) {
        char *text = weir_strfmt("before it is rescaled the job cannot drain: %s", job->drain_error);
        begin_failing(job, NULL, (struct weir_failure){.text = text}, false, UINT32_MAX, NULL, now);
        weir_free(text);
    } else {
        (void)drain(job, now);
    }
}

/* Whether the job has failed, and will not restart. */
static bool fails_for_good(const struct weir_job *job)
{
    return job->state == WEIR_JOB_FAILING && (job->failing_recorded || !job->cause_restarts);
}

bool weir__job_is_restarting(const struct weir_job *job)
{
    return job->state == WEIR_JOB_RESTARTING || (job->state == WEIR_JOB_FAILING && !fails_for_good(job));
}

void weir__job_check_gone(struct weir_job *job, struct weir_now now)
{
    bool ends = job->state == WEIR_JOB_CANCELLING || fails_for_good(job);
    bool all = ends || weir__job_drains_between(job);
    if (job->end_proposed || (job->exec != NULL && !job->gave_up && !weir_execgraph_gone(job->exec, all ? NULL : job->ending, NULL))) {
        return;
    }
    if (job->state == WEIR_JOB_CANCELLING) {
        weir__job_judge_stop(job, now);
        if (!drain(job, now)) {
            propose_end(job, job->drain.state == WEIR_DRAIN_HOPELESS && !job->cancel_now ? WEIR_META_FAILED : WEIR_META_CANCELED, "", now);
        }
    } else if (ends && is_resumable(job)) {
        job->cancel_repeat_ms = INT64_MAX;
        job->cancel_deadline_ms = INT64_MAX;
        weir_job_set_waiting(job, WEIR_LOCAL_AWAITS_NEXT_RUN);
    } else if (ends) {
        if (!drain(job, now)) {
            propose_end(job, WEIR_META_FAILED, job->cause, now);
        }
    } else if (job->damage.step != DAMAGE_NONE) {
        weir__job_discard_damaged(job);
    } else if (job->state == WEIR_JOB_FAILING) {
        weir__job_send_cancels(job, NULL, true);
        weir__job_move(job, WEIR_JOB_RESTARTING, now);
    } else if (weir__job_drains_between(job)) {
        end_drain_between(job, now);
    } else if (job->growing) {
        job->growing = false;
        weir__job_send_cancels(job, NULL, true);
    }
    if (job->state != WEIR_JOB_FAILING && job->state != WEIR_JOB_CANCELLING) {
        job->cancel_repeat_ms = INT64_MAX;
        job->cancel_deadline_ms = INT64_MAX;
    }
}

void weir_job_tell_stuck(struct weir_job *job, int64_t for_ms, struct weir_now now)
{
    uint32_t first = UINT32_MAX;
    uint32_t count = 0;
    for (uint32_t i = 0; i < job->exec->ntasks; i++) {
        if (job->ending[job->exec->regions->of[i]] && !weir_task_state_terminal(job->exec->tasks[i].state)) {
            first = count++ == 0 ? i : first;
        }
    }
    char name[WEIR_ERROR_TEXT_MAX];
    char *what = weir_strfmt("%u task%s, the first of them %s on TaskManager %s", count, count == 1 ? "" : "s",
                             weir_execgraph_task_name(job->exec, first, name, sizeof(name)), job->exec->tasks[first].tm_id);
    char *text = NULL;
    if (job->state == WEIR_JOB_CANCELLING && job->cancel_now) {
        text = weir_strfmt("gave up on %s: told to end %lld s ago, the slot is free when it has", what, (long long)for_ms / 1000);
        weir__job_record_failure(job, (struct weir_failure){.text = text}, first, job->exec->tasks[first].tm_id, now);
        job->gave_up = true;
        weir__job_check_gone(job, now);
    } else {
        text = weir_strfmt("waits for the end of %s: busy, blocked or unreachable. The wait for an unreachable TaskManager ends "
                           "after heartbeat.timeout; to cancel the job without waiting, run `weir cancel --now %s`", what, job->id);
        weir_job_set_waiting(job, text);
    }
    weir_free(text);
    weir_free(what);
}

void weir__job_end_tasks(struct weir_job *job, const bool *regions, struct weir_now now)
{
    weir__job_stop_waiting(job);
    for (uint32_t i = 0; job->exec != NULL && job->exec->attempt > 0 && i < job->exec->ntasks; i++) { /* nobody was told of these yet */
        uint32_t r = job->exec->regions->of[i];
        if ((regions == NULL || regions[r]) && job->unloaded[r]) {
            (void)weir_execgraph_move(job->exec, i, WEIR_TASK_CANCELED, now.wall_ms);
        }
    }
    mark_ending(job, regions);
    weir_drain_move(&job->drain, WEIR_DRAIN_ON_STOPPED, now.mono_ms);
    job->cancel_repeat_ms = now.mono_ms + WEIR_JOB_CANCEL_REPEAT_MS;
    job->cancel_deadline_ms = now.mono_ms + WEIR_JOB_CANCEL_TIMEOUT_MS;
    weir__job_update_stop(job, now);
    weir__job_send_cancels(job, NULL, false);
    for (uint32_t i = 0; job->exec != NULL && job->exec->attempt > 0 && i < job->exec->ntasks; i++) {
        if (job->ending[job->exec->regions->of[i]]) {
            (void)weir_execgraph_move(job->exec, i, WEIR_TASK_CANCELING, now.wall_ms);
        }
    }
    job->loading = job->loading && weir__job_any(job, job->unloaded);
    weir__job_check_gone(job, now);
}

/* They end, and restart or not. */
static void begin_failing(struct weir_job *job, const bool *regions, struct weir_failure failure, bool retryable, uint32_t task, const char *tm_id,
                          struct weir_now now)
{
    /* A new leader finds no tasks of a job that waits for its restart. That is no further failure. */
    const struct weir_past_failure *known = job->state == WEIR_JOB_RECONCILING ? weir_meta_past_open_failure(job->past) : NULL;
    if (known != NULL && job->survey.step != SURVEY_LOG_IS_STALE) {
        failure = (struct weir_failure){known->text, known->detail, NULL};
    } else if (failure.text != job->cause) {
        weir__job_record_failure(job, failure, task, tm_id, now);
    }
    char *cause = weir_strdup(failure.text); /* which may be the old one's */
    weir_free(job->cause);
    job->cause = cause;
    job->cause_detail = failure.detail;
    job->growing = false;
    weir_drain_move(&job->drain, WEIR_DRAIN_ON_DROPPED, now.mono_ms);
    weir_adaptive_reset(&job->adaptive);
    job->cause_restarts = may_restart(job, retryable, now);
    if (job->state != WEIR_JOB_FAILING) {
        weir__job_move(job, WEIR_JOB_FAILING, now);
    } else if (!job->cause_restarts && job->ckpt != NULL) {
        weir_ckpt_coordinator_stop(weir_job_ckpt_coordinator(job->ckpt), (struct weir_failure){job->cause, job->cause_detail, NULL}, now);
    }
    weir__job_record_failing(job);
    weir__job_end_tasks(job, job->cause_restarts && !job->newest_ckpt_last ? regions : NULL, now);
}

void weir__job_record_failing(struct weir_job *job)
{
    if (fails_for_good(job) && !job->failing_recorded && job->drains != NULL && job->ckpt != NULL && !is_resumable(job)) {
        weir__job_propose_state(job, WEIR_META_FAILING, job->cause); /* whether anything is owed is known then: a checkpoint may be about to complete */
    }
}

void weir__job_fail(struct weir_job *job, const bool *regions, const char *text, bool retryable, uint32_t task, const char *tm_id,
                    struct weir_now now)
{
    weir__job_fail_with(job, regions, (struct weir_failure){.text = text}, retryable, task, tm_id, now);
}

void weir__job_fail_with(struct weir_job *job, const bool *regions, struct weir_failure failure, bool retryable, uint32_t task,
                         const char *tm_id, struct weir_now now)
{
    if (weir__job_draining(job)) {
        weir_log(job->log, WEIR_LOG_WARN, "drain_failed", "attempt", WEIR_LOG_INT(job->attempt), "tm", tm_id == NULL ? "" : tm_id,
                 "error", failure.text, NULL);
        weir_free(job->drain_error);
        job->drain_error = weir_strdup(failure.text);
        weir_drain_move(&job->drain, retryable ? WEIR_DRAIN_ON_FAILED : WEIR_DRAIN_ON_DAMAGED, now.mono_ms);
        weir__job_end_tasks(job, NULL, now);
        return;
    }
    if (fails_for_good(job) || (job->state != WEIR_JOB_FAILING && !arrow_is_legal(job->state, WEIR_JOB_FAILING))) {
        return; /* it ends, or is over */
    }
    bool news = job->exec == NULL || job->exec->attempt == 0;
    for (uint32_t r = 0; job->exec != NULL && r < job->exec->regions->count; r++) {
        news = news || ((regions == NULL || regions[r]) && !job->ending[r]);
    }
    if (news) {
        begin_failing(job, regions, failure, retryable, task, tm_id, now);
    }
}

void weir__job_fail_again(struct weir_job *job, const char *text, struct weir_now now)
{
    begin_failing(job, job->ending, (struct weir_failure){.text = text}, true, UINT32_MAX, NULL, now);
}

void weir__job_fail_and_hold(struct weir_job *job, const char *text, uint32_t task, struct weir_now now)
{
    weir_assert(job->damage.step != DAMAGE_NONE);
    begin_failing(job, NULL, (struct weir_failure){.text = text}, true, task, task == UINT32_MAX ? NULL : job->exec->tasks[task].tm_id, now);
}

void weir__job_fail_for_good(struct weir_job *job, const char *text, struct weir_now now)
{
    weir__job_forget_damage(job);
    begin_failing(job, NULL, (struct weir_failure){.text = text}, false, UINT32_MAX, NULL, now);
}

void weir__job_take_all_along(struct weir_job *job, struct weir_now now)
{
    bool restarts = weir__job_is_restarting(job);
    if (restarts && !job->ending_tasks) {
        if (job->state == WEIR_JOB_RESTARTING) {
            weir__job_move(job, WEIR_JOB_FAILING, now);
        }
        weir__job_end_tasks(job, NULL, now);
    }
}

/* --- states ---------------------------------------------------------------------------------------------------------- */
static void cancel(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now)
{
    job->cancel_now = meta->skip_drain;
    bool goes_on = weir__job_draining(job) && !weir_execgraph_gone(job->exec, NULL, NULL) && !job->cancel_now;
    bool ends_tasks = !goes_on && !(job->ending_tasks && job->state == WEIR_JOB_CANCELLING);
    if (arrow_is_legal(job->state, WEIR_JOB_CANCELLING)) {
        weir__job_move(job, WEIR_JOB_CANCELLING, now);
    }
    if (goes_on) {
        weir__job_tell_draining(job, NULL);
    } else if (ends_tasks) {
        weir__job_end_tasks(job, NULL, now);
    } else {
        weir__job_clear_placed(job);
        weir__job_check_gone(job, now);
    }
}

void weir__job_keep_undrained(struct weir_job *job, const struct weir_meta_job *meta)
{
    weir_free(job->undrained);
    job->undrained = meta->state == WEIR_META_CANCELED && meta->text[0] != '\0' ? weir_strdup(meta->text) : NULL;
}

/* Frees what only another attempt would need. An ended job stays listed, and this grows with its splits and its state. */
static void free_attempt_inputs(struct weir_job *job)
{
    for (uint32_t v = 0; job->sources != NULL && v < job->graph->nvertices; v++) {
        job->sources[v].in_flight = false; /* a late reply is ignored */
        job->sources[v].splits = NULL;
        job->sources[v].nsplits = 0;
    }
    weir_arena_destroy(job->splits_arena);
    job->splits_arena = NULL;
    job->loading = false;
    job->restore = (struct weir_ckpt_manifest){0};
    weir_arena_destroy(job->restore_arena);
    job->restore_arena = NULL;
    weir_restart_strategy_destroy(job->restart);
    job->restart = NULL;
    if (job->ckpt != NULL) {
        weir_job_ckpt_end(job->ckpt);
    }
}

void weir_job_state_applied(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now)
{
    job->end_proposed = false;
    if (meta->state == WEIR_META_CANCELLING) {
        cancel(job, meta, now);
        return;
    }
    if (meta->state == WEIR_META_FAILING) {
        job->failing_recorded = true;
        weir__job_check_gone(job, now);
        return;
    }
    weir_assert(weir_meta_terminal(meta->state));
    weir_assert(job->exec == NULL || job->gave_up || weir_execgraph_gone(job->exec, NULL, NULL));
    weir__job_cancel_all(job, NULL, true); /* the TaskManagers may forget the job */
    weir__job_keep_undrained(job, meta);
    weir__job_follow_savepoints(job, now);
    bool was_stopped = weir_meta_savepoints_stop(&meta->savepoints) != NULL;
    if (meta->state == WEIR_META_FAILED && (job->drain.state == WEIR_DRAIN_HOPELESS || was_stopped)) {
        weir__job_list_cause(job, meta);
    }
    weir_drain_move(&job->drain, WEIR_DRAIN_ON_DROPPED, now.mono_ms);
    job->restart_at_ms = INT64_MAX;
    weir__job_clear_placed(job);
    weir__job_stop_waiting(job);
    job->reconcile_deadline_ms = INT64_MAX;
    job->cancel_repeat_ms = INT64_MAX;
    job->cancel_deadline_ms = INT64_MAX;
    weir__job_move(job, weir__job_state_of_end(meta->state), now);
    free_attempt_inputs(job);
}

