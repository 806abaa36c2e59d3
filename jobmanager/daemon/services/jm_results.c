/*
 * The rows of SELECTs pass through the JobManager, which keeps only those of direct queries. It remembers when
 * each reader last asked, and cancels the SELECT of one that has left. A new leader finds the
 * SELECTs among its jobs, and gives their readers the whole time again.
 */
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/plan/preview.h"
#include "common/plan/result_table.h"
#include "jobmanager/daemon/jm_internal.h"
#include "jobmanager/view/direct_results.h"
#include "proto/control.pb-c.h"
#include "proto/methods.h"
#include "proto/pb.h"

enum {
    SWEEP_INTERVAL_MS = 500,
    PAUSE_MS = 25,
    FETCH_DEADLINE_MS = 3000,
    FETCHES_MAX = WEIR_RPC_CALLS_DEFAULT / 2, /* leaves room for orders on the way to a TaskManager */
};

struct weir_jm_results {
    struct weir_hmap *readers; /* by job id */
    uint64_t epoch;            /* in which the jobs were last searched for SELECTs */
    int64_t sweep_ms;          /* when readers are next looked at */
    uint32_t fetches;          /* under way */
    struct weir_list pauses;   /* in the order of their ends */
    struct weir_direct_results direct;
};

struct pause {
    struct weir_list node;
    int64_t end_ms;
    weir_jm_done_fn *done;
    void *ctx;
};

/* Silence is counted in sweeps, so time in which the JobManager stood still does not count. */
struct reader {
    char job_id[WEIR_JOB_ID_TEXT + 1];
    int64_t silent_ms;
};

struct fetch {
    struct weir_jm *jm;
    uint64_t from;
    weir_jm_page_fn *done;
    void *ctx;
};

void weir__jm_results_expect_reader(struct weir_jm *jm, const char *job_id)
{
    weir_assert(strlen(job_id) == WEIR_JOB_ID_TEXT);
    struct reader *reader = weir_calloc(1, sizeof(*reader));
    memcpy(reader->job_id, job_id, sizeof(reader->job_id));
    weir_free(weir_hmap_put(jm->results->readers, weir_slice_str(job_id), reader));
}

static void adopt_selects(struct weir_jm *jm)
{
    for (uint32_t i = 0; i < weir_jm_job_count(jm); i++) {
        struct weir_job_view job = {0};
        uint32_t vertex;
        if (weir_jm_job_live(jm, i)) {
            weir_jm_job_view(jm, i, &job);
        }
        if (weir_result_table_find(job.graph, &vertex)) {
            weir__jm_results_expect_reader(jm, job.id);
        }
    }
}

/* A cancellation that fails is repeated, since the reader stays listed until its job has ended. */
static void select_on_cancelled(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    const struct weir_jm *jm = ctx;
    if (rc != WEIR_OK) {
        weir_log(jm->options.log, WEIR_LOG_INFO, "select_not_cancelled", "why", err->text, NULL);
    }
}

static bool has_left(struct weir_jm *jm, const struct reader *reader)
{
    struct weir_job_view job;
    return reader->silent_ms > weir_config_int(jm->options.config, WEIR_CFG_CLIENT_TIMEOUT) ||
           (reader->silent_ms > WEIR_PREVIEW_SILENCE_MS_MAX && weir_jm_leads(jm) &&
            weir_jm_job_find(jm, weir_slice_str(reader->job_id), &job) && weir_preview_user(job.graph) != NULL);
}

static void sweep(struct weir_jm *jm)
{
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(jm->results->readers, &it)) {
        struct reader *reader = it.value;
        struct weir_slice id = weir_slice_str(reader->job_id);
        reader->silent_ms += SWEEP_INTERVAL_MS;
        if (!has_left(jm, reader)) {
            continue;
        }
        const struct weir_meta_job *job = weir_meta_job(weir_dispatcher_meta(jm->dispatcher), id);
        if (!weir_jm_leads(jm) || job == NULL || weir_meta_terminal(job->state)) {
            weir_free(weir_hmap_remove(jm->results->readers, id));
            continue;
        }
        reader->silent_ms = 0;
        weir_log(jm->options.log, WEIR_LOG_INFO, "select_abandoned", "job", reader->job_id, NULL);
        weir_jm_cancel(jm, id, false, select_on_cancelled, jm);
    }
}

void weir_jm_result_pause(struct weir_jm *jm, weir_jm_done_fn *done, void *ctx)
{
    weir_owner_assert(&jm->owner);
    struct pause *pause = weir_malloc(sizeof(*pause));
    *pause = (struct pause){.end_ms = weir_clock_mono_ms(jm->options.clock) + PAUSE_MS, .done = done, .ctx = ctx};
    weir_list_init(&pause->node);
    weir_list_push_back(&jm->results->pauses, &pause->node);
}

static int64_t first_pause_end_ms(const struct weir_jm *jm)
{
    struct weir_list *first = weir_list_first(&jm->results->pauses);
    return first != NULL ? WEIR_CONTAINER_OF(first, struct pause, node)->end_ms : INT64_MAX;
}

static void end_pauses(struct weir_jm *jm, int64_t before_ms, const struct weir_error *outcome)
{
    while (first_pause_end_ms(jm) < before_ms) {
        struct weir_list *first = weir_list_pop_front(&jm->results->pauses);
        weir_assert(first != NULL);
        struct pause *pause = WEIR_CONTAINER_OF(first, struct pause, node);
        pause->done(pause->ctx, outcome->rc, outcome);
        weir_free(pause);
    }
}

static void results_abort(struct weir_jm *jm, const struct weir_error *err)
{
    end_pauses(jm, INT64_MAX, err);
}

static int64_t next_sweep_ms(const struct weir_jm *jm)
{
    return weir_hmap_count(jm->results->readers) > 0 || jm->results->direct.bytes > 0 ? jm->results->sweep_ms : INT64_MAX;
}

static int64_t results_deadline_ms(const struct weir_jm *jm)
{
    return first_pause_end_ms(jm) < next_sweep_ms(jm) ? first_pause_end_ms(jm) : next_sweep_ms(jm);
}

static void results_tick(struct weir_jm *jm)
{
    if (weir_jm_leads(jm) && jm->results->epoch != weir_dispatcher_epoch(jm->dispatcher)) {
        jm->results->epoch = weir_dispatcher_epoch(jm->dispatcher);
        adopt_selects(jm);
    }
    int64_t now_ms = weir_clock_mono_ms(jm->options.clock);
    end_pauses(jm, now_ms + 1, &(struct weir_error){0});
    if (next_sweep_ms(jm) <= now_ms) {
        jm->results->sweep_ms = now_ms + SWEEP_INTERVAL_MS;
        sweep(jm);
        weir_direct_results_expire(&jm->results->direct, now_ms);
    }
}

static void results_fini(struct weir_jm *jm)
{
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(jm->results->readers, &it)) {
        weir_free(it.value);
    }
    weir_hmap_destroy(jm->results->readers);
    weir_direct_results_fini(&jm->results->direct);
}

enum weir_rc weir_jm_result_keep(struct weir_jm *jm, const char *id, const char *user, struct weir_slice rows, struct weir_error *err)
{
    return weir_direct_results_put(&jm->results->direct, id, user, rows, weir__jm_now(jm).mono_ms, err);
}

const char *weir_jm_result_user(const struct weir_jm *jm, const struct weir_job_view *job)
{
    const struct weir_direct_result *kept = weir_direct_results_find(&jm->results->direct, job->id);
    return kept != NULL ? kept->user : weir_preview_user(job->graph);
}

enum weir_rc weir_jm_result_find(struct weir_jm *jm, const char *job_id, struct weir_job_view *out_job, struct weir_error *err)
{
    const struct weir_direct_result *kept = weir_direct_results_find(&jm->results->direct, job_id);
    if (kept != NULL) {
        *out_job = (struct weir_job_view){.id = kept->id, .state = WEIR_JOB_FINISHED};
        return WEIR_OK;
    }
    uint32_t vertex;
    if (!weir_jm_job_find(jm, weir_slice_str(job_id), out_job) || !weir_result_table_find(out_job->graph, &vertex)) {
        return weir_error_set(err, WEIR_NOT_FOUND, "there is no result %s; expected the resultId of a SELECT", job_id);
    }
    return WEIR_OK;
}

static void fetch_on_answer(void *ctx, enum weir_rc rc, struct weir_slice body, const struct weir_error *why)
{
    struct fetch *fetch = ctx;
    Weir__Control__FetchReply *reply = NULL;
    struct weir_error err = *why;
    weir_assert(fetch->jm->results->fetches > 0);
    fetch->jm->results->fetches--;
    if (rc == WEIR_OK) {
        rc = weir_pb_decode(&weir__control__fetch_reply__descriptor, body, &reply, &err);
    } else if (rc != WEIR_STATE) {
        (void)weir_error_set(&err, WEIR_AGAIN, "the TaskManager that has the rows does not answer: %s", why->text);
    }
    if (rc == WEIR_OK) {
        const struct weir_result_page page = {.state = WEIR_JOB_RUNNING,
                                              .rows = weir_slice(reply->rows.data, reply->rows.len),
                                              .nrows = reply->nrows,
                                              .next = fetch->from + reply->nrows};
        fetch->done(fetch->ctx, &page, NULL);
    } else {
        fetch->done(fetch->ctx, NULL, &err);
    }
    weir_pb_free(reply);
    weir_free(fetch);
}

/* The task that has the rows, or NULL if it does not run. */
static const struct weir_task_view *collecting_task(const struct weir_job_view *job)
{
    uint32_t vertex;
    if (job->state != WEIR_JOB_RUNNING || !weir_result_table_find(job->graph, &vertex)) {
        return NULL;
    }
    uint32_t idx = weir_jobgraph_task_index(job->graph, vertex, 0);
    return idx < job->ntasks && job->tasks[idx].state == WEIR_TASK_RUNNING ? &job->tasks[idx] : NULL;
}

void weir_jm_result_fetch(struct weir_jm *jm, const struct weir_job_view *job, uint64_t from, uint32_t rows_max,
                          weir_jm_page_fn *done, void *ctx)
{
    weir_owner_assert(&jm->owner);
    struct weir_direct_result *kept = weir_direct_results_find(&jm->results->direct, job->id);
    if (kept != NULL) {
        const struct weir_result_page page = weir_direct_results_page(&jm->results->direct, kept, from, rows_max, weir__jm_now(jm).mono_ms);
        done(ctx, &page, NULL);
        return;
    }
    weir__jm_results_expect_reader(jm, job->id);
    if (from == weir_result_table_rows_max(job->graph)) { /* the result is whole, but the sources may never end */
        if (job->state == WEIR_JOB_RUNNING) {
            weir_jm_cancel(jm, weir_slice_str(job->id), false, select_on_cancelled, jm);
        }
        done(ctx, &(struct weir_result_page){.state = WEIR_JOB_FINISHED, .next = from}, NULL);
        return;
    }
    const struct weir_task_view *task = collecting_task(job);
    if (task == NULL) {
        bool failed = job->state == WEIR_JOB_FAILED && job->nfailures > 0;
        const struct weir_result_page page = {.state = weir_job_state_terminal(job->state) ? job->state : WEIR_JOB_RUNNING,
                                              .next = from,
                                              .waiting_for = job->waiting_for,
                                              .failure = failed ? job->failures[job->nfailures - 1].text : NULL};
        done(ctx, &page, NULL);
        return;
    }
    if (jm->results->fetches == FETCHES_MAX) {
        struct weir_error err;
        (void)weir_error_set(&err, WEIR_AGAIN, "%d requests for rows are under way, which is the limit: try again", FETCHES_MAX);
        done(ctx, NULL, &err);
        return;
    }
    struct fetch *fetch = weir_malloc(sizeof(*fetch));
    *fetch = (struct fetch){.jm = jm, .from = from, .done = done, .ctx = ctx};
    Weir__Control__FetchRequest question = WEIR__CONTROL__FETCH_REQUEST__INIT;
    question.job_id = (char *)(uintptr_t)job->id;
    question.attempt = task->attempt;
    question.from = from;
    question.rows_max = rows_max;
    jm->results->fetches++;
    weir__jm_ask_tm(jm, task->tm_id, WEIR_METHOD_FETCH, &question.base, FETCH_DEADLINE_MS, fetch_on_answer, fetch);
}

static enum weir_rc results_init(struct weir_jm *jm, struct weir_error *err)
{
    (void)err;
    jm->results->readers = weir_hmap_create(0);
    weir_list_init(&jm->results->pauses);
    weir_direct_results_init(&jm->results->direct);
    return WEIR_OK;
}

const struct weir_jm_service weir__jm_results_service = {
    .state_bytes = sizeof(struct weir_jm_results),
    .init = results_init,
    .tick = results_tick,
    .deadline_ms = results_deadline_ms,
    .abort = results_abort,
    .fini = results_fini,
};
