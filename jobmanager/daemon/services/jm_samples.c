#include "jobmanager/daemon/services/jm_samples.h"

#include "common/base/mem.h"
#include "jobmanager/daemon/jm_internal.h"
#include "proto/methods.h"
#include "proto/sample.pb-c.h"
#include "proto/sample_codec.h"
#include "proto/sample_process.h"

#include <stdio.h>

enum { SWEEP_INTERVAL_MS = 10000, FRESH_MS = 5 * WEIR_SAMPLE_INTERVAL_MS /* older rates and loads are not shown */ };

struct task_slot {
    uint32_t attempt; /* 0: no sample has come */
    int64_t at_ms;    /* monotonic */
    struct weir_task_rates rates;
    struct weir_task_sample sample; /* owns its splits, functions and metrics */
};

struct job_samples {
    struct task_slot *slots; /* as the job's tasks are ordered; a rescaled job has other attempts */
    uint32_t nslots;
    struct weir_rejected rejected;
};

struct tm_sample {
    struct weir_process_sample process;
    int64_t at_ms;
};

struct weir_jm_samples {
    struct weir_hmap *jobs; /* struct job_samples by id */
    struct weir_hmap *tms;  /* struct tm_sample by id */
    uint32_t jobs_with_rejected;
    struct weir_process_sampler *own; /* made by the first tick */
    int64_t own_due_ms, sweep_due_ms;
};

static int64_t window_ms(const struct weir_jm *jm)
{
    return weir_config_int(jm->options.config, WEIR_CFG_HISTORY_INTERVAL);
}

static void free_lists(struct task_slot *slot)
{
    weir_free((void *)(uintptr_t)slot->sample.splits);
    weir_free((void *)(uintptr_t)slot->sample.functions);
    weir_free((void *)(uintptr_t)slot->sample.program_metrics.data);
}

static void free_slots(struct job_samples *job)
{
    for (uint32_t i = 0; i < job->nslots; i++) {
        free_lists(&job->slots[i]);
    }
    weir_free(job->slots);
    job->slots = NULL;
    job->nslots = 0;
}

static void forget_rejected(struct weir_jm_samples *samples, struct job_samples *job)
{
    samples->jobs_with_rejected -= job->rejected.added > 0;
    weir_rejected_fini(&job->rejected);
}

static void destroy_job(struct weir_jm_samples *samples, struct job_samples *job)
{
    free_slots(job);
    forget_rejected(samples, job);
    weir_free(job);
}

/* --- what comes ------------------------------------------------------------------------------------------------------- */
static void *find_or_add(struct weir_hmap *map, const char *id, size_t bytes)
{
    void *value = weir_hmap_get(map, weir_slice_str(id));
    if (value == NULL) {
        value = weir_calloc(1, bytes);
        (void)weir_hmap_put(map, weir_slice_str(id), value);
    }
    return value;
}

static bool is_live(const struct weir_jm *jm, struct weir_slice job_id)
{
    const struct weir_meta_job *job = weir_meta_job(weir_dispatcher_meta(jm->dispatcher), job_id);
    return job != NULL && !weir_meta_terminal(job->state);
}

static bool has_task(const struct weir_jobgraph *graph, uint32_t vertex, uint32_t subtask)
{
    return vertex < graph->nvertices && subtask < graph->vertices[vertex].parallelism;
}

/* Readers of a sample may use its numbers as indexes. */
static bool fits(const struct weir_jobgraph *graph, const struct weir_sampled_task *task)
{
    const struct weir_task_sample *sample = &task->sample;
    return has_task(graph, task->vertex, task->subtask) && has_task(graph, sample->keyed_vertex, 0) &&
           has_task(graph, sample->fullest_vertex, sample->fullest_subtask) &&
           has_task(graph, sample->barrier.from_vertex, sample->barrier.from_subtask);
}

static void tell_barrier_wait(const struct weir_job *job, uint32_t index, const struct weir_barrier_wait *wait)
{
    const struct weir_execgraph *exec = weir_job_exec(job);
    struct weir_ckpt_coordinator *coord = weir_job_checkpoints(job);
    if (coord != NULL && wait->checkpoint_id != 0) {
        char waiter[160], sender[160], text[400];
        uint32_t from = weir_jobgraph_task_index(exec->graph, wait->from_vertex, wait->from_subtask);
        (void)snprintf(text, sizeof(text), "%s waited for the barrier from %s",
                       weir_execgraph_task_name(exec, index, waiter, sizeof(waiter)),
                       weir_execgraph_task_name(exec, from, sender, sizeof(sender)));
        weir_ckpt_coordinator_barrier_wait(coord, wait->checkpoint_id, index, text);
    } else if (coord != NULL) {
        weir_ckpt_coordinator_barrier_wait(coord, 0, index, NULL);
    }
}

static void take_task(struct weir_jm *jm, const char *tm_id, const struct weir_sampled_task *task, int64_t now_ms)
{
    struct weir_slice job_id = weir_slice_str(task->job_id);
    const struct weir_job *job = is_live(jm, job_id) ? weir_dispatcher_job(jm->dispatcher, job_id) : NULL;
    const struct weir_execgraph *exec = job != NULL ? weir_job_exec(job) : NULL;
    if (exec == NULL || !fits(exec->graph, task)) {
        return;
    }
    uint32_t index = weir_jobgraph_task_index(exec->graph, task->vertex, task->subtask);
    const struct weir_task_view *view = &exec->tasks[index];
    if (view->attempt != task->attempt || view->tm_id == NULL || strcmp(view->tm_id, tm_id) != 0) {
        return;
    }
    struct job_samples *kept = find_or_add(jm->samples->jobs, task->job_id, sizeof(*kept));
    if (kept->nslots != exec->ntasks) {
        free_slots(kept);
        kept->slots = weir_calloc(exec->ntasks, sizeof(*kept->slots));
        kept->nslots = exec->ntasks;
    }
    struct task_slot *slot = &kept->slots[index];
    size_t bytes = task->sample.nsplits * sizeof(*task->sample.splits);
    free_lists(slot);
    *slot = (struct task_slot){.attempt = task->attempt, .at_ms = now_ms, .rates = task->rates, .sample = task->sample};
    slot->sample.splits = bytes > 0 ? memcpy(weir_malloc(bytes), task->sample.splits, bytes) : NULL;
    bytes = task->sample.nfunctions * sizeof(*task->sample.functions);
    slot->sample.functions = bytes > 0 ? memcpy(weir_malloc(bytes), task->sample.functions, bytes) : NULL;
    bytes = task->sample.program_metrics.len;
    slot->sample.program_metrics.data = bytes > 0 ? memcpy(weir_malloc(bytes), task->sample.program_metrics.data, bytes) : NULL;
    tell_barrier_wait(job, index, &slot->sample.barrier);
}

/* Forgets the bad records of the ended job whose newest one is oldest, if there is such a job. */
static void make_room_for_rejected(struct weir_jm *jm)
{
    struct job_samples *oldest = NULL;
    int64_t oldest_ms = INT64_MAX;
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(jm->samples->jobs, &it);) {
        struct job_samples *job = it.value;
        uint32_t count = weir_rejected_count(&job->rejected);
        if (count > 0 && weir_rejected_at(&job->rejected, count - 1)->at_ms < oldest_ms && !is_live(jm, it.key)) {
            oldest = job;
            oldest_ms = weir_rejected_at(&job->rejected, count - 1)->at_ms;
        }
    }
    if (oldest != NULL) {
        forget_rejected(jm->samples, oldest);
    }
}

/* A bad record counts whichever attempt has met it. */
static void take_rejected(struct weir_jm *jm, const struct weir_sampled_rejection *rejection)
{
    if (weir_meta_job(weir_dispatcher_meta(jm->dispatcher), weir_slice_str(rejection->job_id)) == NULL) {
        return;
    }
    struct job_samples *job = find_or_add(jm->samples->jobs, rejection->job_id, sizeof(*job));
    if (job->rejected.added == 0 && jm->samples->jobs_with_rejected++ >= WEIR_JM_REJECTED_JOBS_MAX) {
        make_room_for_rejected(jm);
    }
    weir_rejected_merge(&job->rejected, &rejection->record);
}

static enum weir_rc take_message(struct weir_jm *jm, const struct weir_sample_message *message, struct weir_error *err)
{
    if (!weir__jm_leads_in(jm, message->leader_epoch)) {
        return weir_error_set(err, WEIR_STALE, "this JobManager does not lead in epoch %llu", (unsigned long long)message->leader_epoch);
    }
    if (weir_hmap_get(jm->links, weir_slice_str(message->tm_id)) == NULL) {
        return weir_error_set(err, WEIR_NOT_FOUND, "TaskManager %s is not registered", message->tm_id);
    }
    int64_t now_ms = weir_clock_mono_ms(jm->options.clock);
    if (message->process.known) {
        struct tm_sample *tm = find_or_add(jm->samples->tms, message->tm_id, sizeof(*tm));
        *tm = (struct tm_sample){.process = message->process, .at_ms = now_ms};
    }
    for (uint32_t i = 0; i < message->ntasks; i++) {
        take_task(jm, message->tm_id, &message->tasks[i], now_ms);
    }
    for (uint32_t i = 0; i < message->nrejected; i++) {
        take_rejected(jm, &message->rejected[i]);
    }
    return WEIR_OK;
}

void weir__jm_samples_serve(struct weir_jm *jm, struct weir_rpc_request *request_take)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_sample_message message;
    struct weir_error err;
    if (weir_sample_decode(weir_rpc_request_body(request_take), arena, &message, &err) != WEIR_OK ||
        take_message(jm, &message, &err) != WEIR_OK) {
        weir__jm_reply_error(request_take, &err);
    } else {
        struct weir_buf body = {0};
        weir_sample_reply_encode((struct weir_sample_reply){message.leader_epoch, (uint32_t)window_ms(jm)}, &body);
        weir_rpc_reply(request_take, WEIR_OK, weir_buf_slice(&body));
        weir_buf_fini(&body);
    }
    weir_arena_destroy(arena);
}

/* --- what goes -------------------------------------------------------------------------------------------------------- */
static void sweep(struct weir_jm *jm)
{
    struct weir_jm_samples *samples = jm->samples;
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(samples->jobs, &it);) {
        struct job_samples *job = it.value;
        if (is_live(jm, it.key)) {
            continue;
        }
        free_slots(job);
        if (job->rejected.added == 0 || weir_meta_job(weir_dispatcher_meta(jm->dispatcher), it.key) == NULL) {
            destroy_job(samples, weir_hmap_remove(samples->jobs, it.key));
        }
    }
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(samples->tms, &it);) {
        if (weir_hmap_get(jm->links, it.key) == NULL) {
            weir_free(weir_hmap_remove(samples->tms, it.key));
        }
    }
}

/* Samples the own process and forgets what has ended. It needs no deadline. */
static void samples_tick(struct weir_jm *jm)
{
    struct weir_jm_samples *samples = jm->samples;
    int64_t now_ms = weir_clock_mono_ms(jm->options.clock);
    if (samples->own == NULL) {
        samples->own = weir_process_sampler_create(&(struct weir_process_sampler_options){
            .clock = jm->options.clock,
            .pool = jm->pool,
            .mailbox = jm->mailbox,
            .tls = jm->tls,
            .dir = weir_config_string(jm->options.config, WEIR_CFG_JM_DATA_DIR)});
    }
    if (now_ms >= samples->own_due_ms) {
        samples->own_due_ms = now_ms + weir_sample_interval_ms(window_ms(jm));
        weir_process_sampler_refresh(samples->own);
    }
    if (now_ms >= samples->sweep_due_ms) {
        samples->sweep_due_ms = now_ms + SWEEP_INTERVAL_MS;
        sweep(jm);
    }
}

/* --- views ------------------------------------------------------------------------------------------------------------ */
void weir__jm_samples_show_job(const struct weir_jm *jm, struct weir_job_view *view)
{
    const struct job_samples *job = weir_hmap_get(jm->samples->jobs, weir_slice_str(view->id));
    bool has_slots = job != NULL && job->nslots == view->ntasks;
    int64_t fresh_ms = weir_clock_mono_ms(jm->options.clock) - FRESH_MS;
    /* The tasks are the job's own, which never reads these two fields. Each view sets them anew. */
    struct weir_task_view *tasks = (struct weir_task_view *)(uintptr_t)view->tasks;
    for (uint32_t i = 0; i < view->ntasks; i++) {
        const struct task_slot *slot = has_slots ? &job->slots[i] : NULL;
        bool is_present = slot != NULL && slot->attempt != 0 && slot->attempt == tasks[i].attempt;
        bool has_rates = is_present && slot->at_ms >= fresh_ms && tasks[i].state == WEIR_TASK_RUNNING;
        tasks[i].sample = is_present ? &slot->sample : NULL;
        tasks[i].rates = has_rates ? slot->rates : (struct weir_task_rates){0};
    }
}

void weir__jm_samples_show_tm(const struct weir_jm *jm, struct weir_tm_view *view)
{
    const struct tm_sample *tm = weir_hmap_get(jm->samples->tms, weir_slice_str(view->id));
    if (tm != NULL && tm->at_ms >= weir_clock_mono_ms(jm->options.clock) - FRESH_MS) {
        view->process = tm->process;
    }
}

static void ask_task(struct weir_jm *jm, enum weir_method method, const char *job_id, const struct weir_task_view *task,
                     weir_jm_logs_fn *done, void *ctx)
{
    enum { DEADLINE_MS = 5000 };
    Weir__Sample__NewestRowsRequest question = WEIR__SAMPLE__NEWEST_ROWS_REQUEST__INIT;
    question.job_id = (char *)(uintptr_t)job_id;
    question.attempt = task->attempt;
    question.vertex = task->vertex;
    question.subtask = task->subtask;
    weir__jm_ask_tm(jm, task->tm_id, (uint16_t)method, &question.base, DEADLINE_MS, done, ctx);
}

void weir_jm_chain_reports(struct weir_jm *jm, const char *job_id, const struct weir_task_view *task, weir_jm_logs_fn *done, void *ctx)
{
    ask_task(jm, WEIR_METHOD_CHAIN_REPORTS, job_id, task, done, ctx);
}

void weir_jm_newest_rows(struct weir_jm *jm, const char *job_id, const struct weir_task_view *task, weir_jm_logs_fn *done, void *ctx)
{
    if (weir_meta_level(weir_dispatcher_meta(jm->dispatcher)) < WEIR_LEVEL_0_6) {
        struct weir_error err;
        done(ctx, weir_jm_refuse_below_level("showing a job's newest rows", WEIR_LEVEL_0_6, &err), weir_slice(NULL, 0), &err);
        return;
    }
    ask_task(jm, WEIR_METHOD_NEWEST_ROWS, job_id, task, done, ctx);
}

const struct weir_rejected *weir_jm_rejected(const struct weir_jm *jm, const char *job_id)
{
    static const struct weir_rejected none;
    const struct job_samples *job = weir_hmap_get(jm->samples->jobs, weir_slice_str(job_id));
    return job != NULL ? &job->rejected : &none;
}

struct weir_process_sample weir_jm_own_process(const struct weir_jm *jm)
{
    return jm->samples->own != NULL ? weir_process_sampler_get(jm->samples->own) : (struct weir_process_sample){0};
}

static enum weir_rc samples_init(struct weir_jm *jm, struct weir_error *err)
{
    (void)err;
    jm->samples->jobs = weir_hmap_create(0);
    jm->samples->tms = weir_hmap_create(0);
    return WEIR_OK;
}

static void samples_fini(struct weir_jm *jm)
{
    struct weir_jm_samples *samples = jm->samples;
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(samples->jobs, &it);) {
        destroy_job(samples, it.value);
    }
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(samples->tms, &it);) {
        weir_free(it.value);
    }
    weir_hmap_destroy(samples->jobs);
    weir_hmap_destroy(samples->tms);
    weir_process_sampler_destroy(samples->own);
}

const struct weir_jm_service weir__jm_samples_service = {
    .state_bytes = sizeof(struct weir_jm_samples),
    .init = samples_init,
    .tick = samples_tick,
    .fini = samples_fini,
};
