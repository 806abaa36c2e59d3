/*
 * A job's newest failures. The leader lists a failure at once. From level 4 on it also proposes it,
 * so that later leaders list it too (jobmanager/ha/meta_past.h).
 */
#include "jobmanager/job/job_internal.h"

#include "common/base/cause.h"
#include "common/base/mem.h"

static char *copy_unless_empty(const char *text)
{
    return text == NULL || text[0] == '\0' ? NULL : weir_strdup(text);
}

static void failure_fini(struct failure *failure)
{
    weir_free(failure->text);
    weir_free(failure->traceback);
    weir_free(failure->task_name);
    weir_free(failure->tm_id);
}

static struct failure *add_failure(struct weir_job *job, int64_t at_ms, const char *text, const char *task_name, const char *tm_id)
{
    struct failure failure = {
        .at_ms = at_ms, .text = weir_strdup(text), .task_name = copy_unless_empty(task_name), .tm_id = copy_unless_empty(tm_id)};
    if (job->failures == NULL) {
        job->failures = weir_calloc(WEIR_JOB_FAILURES_MAX, sizeof(*job->failures));
        job->failure_views = weir_calloc(WEIR_JOB_FAILURES_MAX, sizeof(*job->failure_views));
    }
    if (job->nfailures == WEIR_JOB_FAILURES_MAX) {
        failure_fini(&job->failures[0]);
        memmove(&job->failures[0], &job->failures[1], (WEIR_JOB_FAILURES_MAX - 1) * sizeof(*job->failures));
        job->nfailures--;
    }
    job->failures[job->nfailures] = failure;
    return &job->failures[job->nfailures++];
}

void weir__job_recall_failures(struct weir_job *job, const struct weir_meta_past *past)
{
    job->past = past;
    for (uint32_t i = 0; i < past->nfailures; i++) {
        const struct weir_past_failure *failure = &past->failures[i];
        job->failure_number = failure->number;
        struct failure *recalled = add_failure(job, failure->at_ms, failure->text, failure->task_name, failure->tm_id);
        recalled->number = failure->number;
        recalled->detail = failure->detail;
        recalled->traceback = copy_unless_empty(failure->traceback);
    }
}

void weir__job_free_failures(struct weir_job *job)
{
    for (uint32_t i = 0; i < job->nfailures; i++) {
        failure_fini(&job->failures[i]);
    }
    weir_free(job->failures);
    weir_free(job->failure_views);
    weir_free(job->repeats);
}

bool weir__job_note_repeat(struct weir_job *job, struct weir_repeated_failure failure)
{
    if (job->repeats == NULL) {
        job->repeats = weir_calloc(1, sizeof(*job->repeats));
    }
    return weir_repeats_note(job->repeats, job->graph, failure);
}

static void log_failure(const struct weir_job *job, const char *text, const char *task_name, const char *tm_id)
{
    weir_log(job->log, WEIR_LOG_ERROR, "job_failure", "task", task_name, "tm", tm_id, "attempt", WEIR_LOG_INT(job->attempt), "error",
             text, NULL);
}

static void propose_failure(struct weir_job *job, const struct failure *failure)
{
    char none[] = "";
    bool has_detail = job->env->level(job->env->ctx) >= WEIR_LEVEL_0_10;
    bool has_traceback = failure->traceback != NULL && job->env->level(job->env->ctx) >= WEIR_LEVEL_0_16;
    const struct weir_past_failure past = {.number = failure->number,
                                           .at_ms = failure->at_ms,
                                           .text = failure->text,
                                           .task_name = failure->task_name == NULL ? none : failure->task_name,
                                           .tm_id = failure->tm_id == NULL ? none : failure->tm_id,
                                           .then = none,
                                           .traceback = has_traceback ? failure->traceback : none,
                                           .detail = has_detail ? failure->detail : (struct weir_error_detail){0}};
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_ha_record record = {
        .kind = WEIR_HA_PAST, .job_id = job->id, .u.past = weir_meta_past_encode_failure(&past, arena)};
    job->env->propose(job->env->ctx, &record);
    weir_arena_destroy(arena);
}

const char *weir__job_name_sender(const struct weir_job *job, struct weir_failure reported, const char *tm_id, struct weir_error *words)
{
    uint32_t vertex = reported.detail.subject >> WEIR_CAUSE_SUBTASK_BITS, subtask = (uint16_t)reported.detail.subject;
    bool is_silent = reported.detail.cause == WEIR_CAUSE_LINK_SILENT;
    if ((reported.detail.cause != WEIR_CAUSE_SENDER_GONE && !is_silent) || vertex >= job->graph->nvertices ||
        subtask >= job->graph->vertices[vertex].parallelism) {
        return reported.text;
    }
    char name[WEIR_ERROR_TEXT_MAX];
    uint32_t sender = weir_jobgraph_task_index(job->graph, vertex, subtask);
    const char *sender_tm_id = job->exec->tasks[sender].tm_id;
    const char *task = weir_execgraph_task_name(job->exec, sender, name, sizeof(name));
    if (is_silent) {
        (void)weir_error_set(words, WEIR_CLOSED, "the data link from TaskManager %s to TaskManager %s went silent", sender_tm_id, tm_id);
    } else if (strcmp(sender_tm_id, tm_id) == 0) {
        (void)weir_error_set(words, WEIR_CLOSED, "the task \"%s\" on TaskManager %s has failed; `weir logs` says why", task, tm_id);
    } else {
        (void)weir_error_set(words, WEIR_CLOSED, "TaskManager %s has stopped sending: it is dead or unreachable, or its task \"%s\" has failed",
                             sender_tm_id, task);
    }
    return words->text;
}

void weir__job_record_failure(struct weir_job *job, struct weir_failure reported, uint32_t task, const char *tm_id, struct weir_now now)
{
    char name[WEIR_ERROR_TEXT_MAX];
    const char *task_name = task == UINT32_MAX ? "" : weir_execgraph_task_name(job->exec, task, name, sizeof(name));
    struct failure *failure = add_failure(job, now.wall_ms, reported.text, task_name, tm_id);
    failure->detail = reported.detail;
    failure->traceback = copy_unless_empty(reported.traceback);
    job->modified_ms = now.wall_ms;
    log_failure(job, reported.text, task_name, tm_id == NULL ? "" : tm_id);
    if (job->env->level(job->env->ctx) >= WEIR_LEVEL_0_4) {
        failure->number = ++job->failure_number;
        propose_failure(job, failure);
    }
}

void weir__job_list_cause(struct weir_job *job, const struct weir_meta_job *meta)
{
    if (job->nfailures == 0 || strcmp(job->failures[job->nfailures - 1].text, meta->text) != 0) {
        (void)add_failure(job, meta->state_ms, meta->text, NULL, NULL);
        log_failure(job, meta->text, "", "");
    }
}

/* What became of a failure of which the log does not say so. */
static const char *tell_from_state(const struct weir_job *job)
{
    if (job->state == WEIR_JOB_FAILED || (job->state == WEIR_JOB_FAILING && !job->cause_restarts)) {
        return "The job failed, and is not restarted.";
    }
    if (job->state == WEIR_JOB_CANCELLING || job->state == WEIR_JOB_CANCELED) {
        return "The job was told to end.";
    }
    return job->state == WEIR_JOB_RUNNING || job->state == WEIR_JOB_FINISHED ? NULL : "Weir is about to restart the job.";
}

void weir__job_view_failures(struct weir_job *job)
{
    for (uint32_t i = 0; i < job->nfailures; i++) {
        const struct failure *failure = &job->failures[i];
        const struct weir_past_failure *past = weir_meta_past_failure(job->past, failure->number);
        const char *then = past != NULL && past->then[0] != '\0'     ? past->then
                           : past != NULL || i == job->nfailures - 1 ? tell_from_state(job)
                                                                     : NULL;
        job->failure_views[i] = (struct weir_failure_view){.at_ms = failure->at_ms,
                                                           .text = failure->text,
                                                           .task_name = failure->task_name,
                                                           .tm_id = failure->tm_id,
                                                           .detail = failure->detail,
                                                           .traceback = failure->traceback,
                                                           .then = then == NULL ? "Weir restarted the job." : then};
    }
}
