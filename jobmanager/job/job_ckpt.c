#include "jobmanager/job/job_ckpt.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/plan/table_status.h"
#include "jobmanager/job/rewind.h"
#include "jobmanager/job/retention.h"
#include "proto/books.h"
#include "proto/plan_codec.h"
#include "proto/savepoint_file.h"

/* A job with many splits takes megabytes, which only the checkpoint of a savepoint is worth. */
enum { MANIFEST_JOB_BYTES_MAX = 128 * 1024 };

struct weir_job_ckpt {
    struct weir_job_ckpt_env env;
    char *job_id;
    const struct weir_execgraph *exec;
    struct weir_ckpt_coordinator *coord;
    struct weir_buf saved_job; /* for manifests, as of the present attempt */
    struct weir_news requests; /* that this leader was asked for */
    struct {
        uint64_t count; /* of the checkpoints that this leader has begun */
        uint64_t ids[WEIR_CKPT_HISTORY_MAX];
        uint32_t *subtasks; /* for each of `ids`, a number for each vertex */
    } layouts;              /* a ring of the newest checkpoints */
};

/* --- effects ---------------------------------------------------------------------------------------------------------- */
/* Appends the sum of the tasks' books. Without a readable part of each task, the checkpoint is committed
 * without any. Returns true if they prove that the checkpoint has nothing to publish (REWIND-2). */
static bool sum_up_books(const struct weir_job_ckpt *ckpt, const struct weir_ckpt_effect *effect, struct weir_buf *out)
{
    struct weir_books sum = {.checkpoint = effect->id, .attempt = effect->attempt}, before;
    struct weir_error err;
    bool is_whole = weir_books_decode(weir_buf_slice(&ckpt->env.past->books), &before, &err) == WEIR_OK;
    if (before.checkpoint > *ckpt->env.newest_id) { /* that one was discarded, so BOOKS-3 is about the one that the job went back to */
        before.checkpoint = *ckpt->env.newest_id;
    }
    for (uint32_t i = 0; is_whole && i < effect->nhandles; i++) {
        struct weir_books part;
        is_whole = weir_books_decode(effect->handles[i].books, &part, &err) == WEIR_OK && part.checkpoint == effect->id;
        weir_books_add_part(&sum, &part, &before);
        weir_books_fini(&part);
    }
    if (is_whole) {
        weir_books_close(&sum, &before);
        weir_news_keep_requests(&sum.news, &ckpt->requests);
        weir_news_close(&sum.news, &before.news,
                        (struct weir_news_occasion){effect->id, effect->began_ms, effect->last || effect->saves, *ckpt->env.newest_id});
        weir_books_encode(&sum, out);
    }
    bool wrote_nothing = is_whole && weir_rewind_wrote_nothing(ckpt->exec->graph, &sum, &before);
    weir_books_fini(&sum);
    weir_books_fini(&before);
    return wrote_nothing;
}

static void propose(struct weir_job_ckpt *ckpt, const struct weir_ckpt_effect *effect)
{
    struct weir_ha_record record = {.job_id = ckpt->job_id};
    struct weir_buf books = {0};
    const struct weir_ckpt_view *view = effect->view;
    if (view != NULL) {
        record.remarks.progress = (struct weir_ha_progress){view->tasks, view->acked, view->acked > 0 ? view->latest_ack_ms : 0,
                                                            view->state_bytes, view->new_bytes};
    }
    if (effect->kind == WEIR_CKPT_PROPOSE_BEGIN) {
        record.kind = WEIR_HA_CKPT_BEGIN;
        record.u.ckpt_begin.attempt = effect->attempt;
        record.u.ckpt_begin.id = effect->id;
    } else if (effect->kind == WEIR_CKPT_PROPOSE_ABORT) {
        record.kind = WEIR_HA_CKPT_ABORT;
        record.u.ckpt_abort.attempt = effect->attempt;
        record.u.ckpt_abort.id = effect->id;
        record.u.ckpt_abort.text = effect->text;
        if (view != NULL && ckpt->env.level(ckpt->env.ctx) >= WEIR_LEVEL_0_10) {
            record.remarks.detail = view->detail;
        }
    } else {
        record.kind = WEIR_HA_CKPT_COMPLETE;
        record.u.ckpt_complete.attempt = effect->attempt;
        record.u.ckpt_complete.id = effect->id;
        record.u.ckpt_complete.path = effect->path;
        record.u.ckpt_complete.bytes = effect->bytes;
        record.u.ckpt_complete.hash = effect->hash;
        record.u.ckpt_complete.last = effect->last;
        record.u.ckpt_complete.state_bytes = effect->state_bytes;
        record.u.ckpt_complete.began_ms = effect->began_ms;
        record.u.ckpt_complete.retained_max = ckpt->env.retained_max;
        record.u.ckpt_complete.parallelism_max = *ckpt->env.parallelism_max;
        record.u.ckpt_complete.run = *ckpt->env.run;
        record.u.ckpt_complete.pins = *ckpt->env.pins;
        record.u.ckpt_complete.savepoint = effect->saves ? weir_meta_savepoints_open(ckpt->env.savepoints)->id : NULL;
        record.u.ckpt_complete.wrote_nothing = sum_up_books(ckpt, effect, &books) && ckpt->env.level(ckpt->env.ctx) >= WEIR_LEVEL_0_5;
        record.remarks.books = weir_buf_slice(&books);
    }
    ckpt->env.propose(ckpt->env.ctx, &record);
    weir_buf_fini(&books);
}

static void order_tms(struct weir_job_ckpt *ckpt, enum weir_effect_kind kind, const struct weir_ckpt_effect *effect)
{
    for (uint32_t t = 0; t < ckpt->exec->ntms; t++) {
        const char *tm_id = ckpt->exec->tm_ids[t];
        if (ckpt->env.tm_registered(ckpt->env.ctx, tm_id)) {
            struct weir_effect *order = weir_effects_add_order(ckpt->env.effects, kind, tm_id, ckpt->job_id, effect->attempt);
            order->checkpoint_id = effect->id;
            order->completed = effect->completed;
            order->last = effect->last;
            order->saves = effect->saves;
            order->halts = effect->halts;
            order->is_urgent = effect->is_urgent;
        }
    }
}

static struct weir_effect *disk(struct weir_effects *effects, enum weir_effect_kind kind, const char *job_id, uint32_t attempt, uint64_t id)
{
    struct weir_effect *effect = weir_effects_add_order(effects, kind, "", job_id, attempt);
    effect->checkpoint_id = id;
    return effect;
}

static void store(struct weir_job_ckpt *ckpt, const struct weir_ckpt_effect *effect)
{
    const struct weir_jobgraph *graph = ckpt->exec->graph;
    const char **vertex_ids = weir_calloc(graph->nvertices, sizeof(*vertex_ids));
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        vertex_ids[v] = graph->vertices[v].id;
    }
    bool names_job = ckpt->env.level(ckpt->env.ctx) >= WEIR_LEVEL_0_3 &&
                     (effect->saves || ckpt->saved_job.len <= MANIFEST_JOB_BYTES_MAX);
    const struct weir_ckpt_manifest manifest = {.job_id = ckpt->job_id,
                                                .lists_shared = ckpt->env.level(ckpt->env.ctx) >= WEIR_LEVEL_0_3,
                                                .checkpoint_id = effect->id,
                                                .attempt = effect->attempt,
                                                .at_ms = effect->began_ms,
                                                .job = names_job ? weir_buf_slice(&ckpt->saved_job) : weir_slice(NULL, 0),
                                                .handles = effect->handles,
                                                .nhandles = effect->nhandles,
                                                .vertex_ids = vertex_ids,
                                                .nvertices = graph->nvertices};
    weir_ckpt_encode(&manifest, &disk(ckpt->env.effects, WEIR_EFFECT_CKPT_STORE, ckpt->job_id, effect->attempt, effect->id)->bytes);
    weir_free(vertex_ids);
}

static uint32_t *layout_at(const struct weir_job_ckpt *ckpt, uint64_t nth)
{
    return ckpt->layouts.subtasks + nth % WEIR_CKPT_HISTORY_MAX * ckpt->exec->graph->nvertices;
}

static void note_layout(struct weir_job_ckpt *ckpt, uint64_t id)
{
    const struct weir_jobgraph *graph = ckpt->exec->graph;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        layout_at(ckpt, ckpt->layouts.count)[v] = graph->vertices[v].parallelism;
    }
    ckpt->layouts.ids[ckpt->layouts.count++ % WEIR_CKPT_HISTORY_MAX] = id;
}

const uint32_t *weir_job_ckpt_subtasks(const struct weir_job_ckpt *ckpt, uint64_t id)
{
    for (uint64_t age = 1; age <= ckpt->layouts.count && age <= WEIR_CKPT_HISTORY_MAX; age++) {
        if (ckpt->layouts.ids[(ckpt->layouts.count - age) % WEIR_CKPT_HISTORY_MAX] == id) {
            return layout_at(ckpt, ckpt->layouts.count - age);
        }
    }
    return NULL;
}

static void on_effect(void *ctx, const struct weir_ckpt_effect *effect)
{
    struct weir_job_ckpt *ckpt = ctx;
    switch (effect->kind) {
    case WEIR_CKPT_PROPOSE_BEGIN:
        note_layout(ckpt, effect->id);
        propose(ckpt, effect);
        break;
    case WEIR_CKPT_PROPOSE_COMPLETE:
    case WEIR_CKPT_PROPOSE_ABORT:
        propose(ckpt, effect);
        break;
    case WEIR_CKPT_PREPARE:
        (void)disk(ckpt->env.effects, WEIR_EFFECT_CKPT_PREPARE, ckpt->job_id, effect->attempt, effect->id);
        break;
    case WEIR_CKPT_TRIGGER:
        order_tms(ckpt, WEIR_EFFECT_TRIGGER, effect);
        break;
    case WEIR_CKPT_STORE:
        store(ckpt, effect);
        break;
    case WEIR_CKPT_NOTIFY:
        order_tms(ckpt, WEIR_EFFECT_NOTIFY, effect);
        break;
    case WEIR_CKPT_DRAFT:
        disk(ckpt->env.effects, WEIR_EFFECT_SAVE_DRAFT, ckpt->job_id, effect->attempt, effect->id)->path =
            weir_strdup(weir_meta_savepoints_open(ckpt->env.savepoints)->dir);
        break;
    case WEIR_CKPT_SAVE_FAILED:
        ckpt->env.fail_save(ckpt->env.job, effect->text);
        break;
    case WEIR_CKPT_FAIL:
        ckpt->env.fail(ckpt->env.job, (struct weir_failure){effect->text, effect->detail, NULL}, effect->now);
        break;
    }
}

/* --- life ------------------------------------------------------------------------------------------------------------- */
/* By task; the caller frees it. */
static bool *sources_copy(const struct weir_execgraph *exec)
{
    bool *is_source = weir_calloc(exec->ntasks, sizeof(*is_source));
    for (uint32_t i = 0; i < exec->ntasks; i++) {
        const struct weir_vertex *vertex = &exec->graph->vertices[exec->tasks[i].vertex];
        is_source[i] = vertex->nops > 0 && vertex->ops[0]->tag == WEIR_OP_SOURCE;
    }
    return is_source;
}

/* No new leader can complete a checkpoint that was pending, so that one is shown as failed. */
static struct weir_ckpt_view view_of(const struct weir_past_ckpt *ckpt)
{
    bool completed = ckpt->status == WEIR_PAST_COMPLETED;
    bool pending = ckpt->status == WEIR_PAST_PENDING;
    return (struct weir_ckpt_view){.id = ckpt->id,
                                   .status = completed ? WEIR_CKPT_COMPLETED : WEIR_CKPT_FAILED,
                                   .began_ms = ckpt->began_ms,
                                   .latest_ack_ms = ckpt->progress.acked > 0 ? ckpt->progress.latest_ack_ms : -1,
                                   .ended_ms = pending ? ckpt->began_ms : ckpt->ended_ms,
                                   .state_bytes = ckpt->progress.state_bytes,
                                   .new_bytes = ckpt->progress.new_bytes,
                                   .tasks = ckpt->progress.tasks,
                                   .acked = ckpt->progress.acked,
                                   .path = completed ? ckpt->text : NULL,
                                   .failure = pending ? WEIR_CKPT_LEADER_CHANGED : completed ? NULL : ckpt->text,
                                   .detail = ckpt->detail,
                                   .last = ckpt->last};
}

static void recall(struct weir_ckpt_coordinator *coord, const struct weir_meta_past *past)
{
    _Static_assert((int)WEIR_PAST_CKPTS_MAX <= (int)WEIR_CKPT_HISTORY_MAX, "the coordinator lists all that the log remembers");
    struct weir_ckpt_view history[WEIR_PAST_CKPTS_MAX];
    struct weir_ckpt_view latest[WEIR_PAST_LATEST_COUNT_];
    for (uint32_t i = 0; i < past->nckpts; i++) {
        history[i] = view_of(&past->ckpts[i]);
    }
    for (uint32_t i = 0; i < WEIR_PAST_LATEST_COUNT_; i++) {
        latest[i] = view_of(&past->latest[i]);
    }
    bool pending = past->nckpts > 0 && past->ckpts[past->nckpts - 1].status == WEIR_PAST_PENDING;
    const struct weir_ckpts_view view = {.restored = past->restored,
                                         .total = past->completed + past->failed + pending,
                                         .completed = past->completed,
                                         .failed = past->failed + pending,
                                         .history = history,
                                         .nhistory = past->nckpts,
                                         .latest_completed = &latest[WEIR_PAST_LATEST_COMPLETED],
                                         .latest_failed = &latest[WEIR_PAST_LATEST_FAILED],
                                         .latest_restored = &latest[WEIR_PAST_LATEST_RESTORED],
                                         .restored_ms = past->restored_ms};
    weir_ckpt_coordinator_recall(coord, &view);
    if (weir_meta_past_wants_ckpt(past)) {
        weir_ckpt_coordinator_hurry(coord);
    }
}

struct weir_job_ckpt *weir_job_ckpt_create(const struct weir_job_ckpt_env *env, const char *job_id, const struct weir_execgraph *exec)
{
    const struct weir_job_settings *from = &exec->graph->settings;
    if (from->checkpoint_interval_ms == 0) {
        return NULL;
    }
    struct weir_job_ckpt *ckpt = weir_calloc(1, sizeof(*ckpt));
    ckpt->env = *env;
    ckpt->job_id = weir_strdup(job_id);
    ckpt->exec = exec;
    ckpt->layouts.subtasks = weir_calloc((size_t)WEIR_CKPT_HISTORY_MAX * exec->graph->nvertices, sizeof(*ckpt->layouts.subtasks));
    bool *is_source = sources_copy(exec);
    const struct weir_ckpt_settings settings = {.interval_ms = from->checkpoint_interval_ms,
                                                .timeout_ms = from->checkpoint_timeout_ms,
                                                .min_pause_ms = from->checkpoint_min_pause_ms,
                                                .failures_max = from->checkpoint_failures_max,
                                                .retained_max = env->retained_max};
    ckpt->coord = weir_ckpt_coordinator_create(&settings, exec->ntasks, is_source, on_effect, ckpt);
    recall(ckpt->coord, env->past);
    weir_free(is_source);
    return ckpt;
}

void weir_job_ckpt_destroy(struct weir_job_ckpt *ckpt)
{
    if (ckpt != NULL) {
        weir_ckpt_coordinator_destroy(ckpt->coord);
        weir_buf_fini(&ckpt->saved_job);
        weir_news_fini(&ckpt->requests);
        weir_free(ckpt->layouts.subtasks);
        weir_free(ckpt->job_id);
        weir_free(ckpt);
    }
}

void weir_job_ckpt_end(struct weir_job_ckpt *ckpt)
{
    weir_buf_fini(&ckpt->saved_job);
}

void weir_job_ckpt_resize(struct weir_job_ckpt *ckpt, const struct weir_execgraph *exec, struct weir_now now)
{
    bool *is_source = sources_copy(exec);
    ckpt->exec = exec;
    weir_ckpt_coordinator_resize(ckpt->coord, exec->ntasks, is_source, now);
    weir_free(is_source);
}

struct weir_ckpt_coordinator *weir_job_ckpt_coordinator(const struct weir_job_ckpt *ckpt)
{
    return ckpt->coord;
}

static uint32_t oldest_attempt(const struct weir_execgraph *exec)
{
    uint32_t oldest = UINT32_MAX;
    for (uint32_t i = 0; i < exec->ntasks; i++) {
        oldest = exec->tasks[i].attempt < oldest ? exec->tasks[i].attempt : oldest;
    }
    return oldest;
}

void weir_job_ckpt_attempt(struct weir_job_ckpt *ckpt, const struct weir_meta_job *meta, const bool *begun, bool fresh, struct weir_now now)
{
    struct weir_ckpt_log log = {.last_id = meta->last_ckpt_id, .pending_id = meta->pending_ckpt_id, .oldest_attempt = oldest_attempt(ckpt->exec)};
    bool *tasks = begun == NULL ? NULL : weir_calloc(ckpt->exec->ntasks, sizeof(*tasks));
    for (uint32_t i = 0; begun != NULL && i < ckpt->exec->ntasks; i++) {
        tasks[i] = begun[ckpt->exec->regions->of[i]];
    }
    const struct weir_meta_ckpt *newest = weir_meta_ckpt_newest(meta);
    if (newest != NULL) {
        log.completed_id = newest->id;
        log.completed_attempt = newest->attempt;
        log.completed_last = newest->last;
        log.completed_path = newest->path;
        log.completed_state_bytes = newest->state_bytes;
        log.completed_began_ms = newest->began_ms;
        log.completed_ms = newest->completed_ms;
    }
    struct weir_saved_job saved = {meta->graph, meta->sources, meta->nsources, meta->parallelism_max, meta->run, meta->pins};
    weir_buf_clear(&ckpt->saved_job);
    weir_saved_job_encode(&saved, &ckpt->saved_job);
    weir_ckpt_coordinator_attempt(ckpt->coord, meta->attempt, tasks, &log, now);
    weir_free(tasks);
    if (fresh && meta->restored_ckpt_id != 0) {
        weir_ckpt_coordinator_restored(ckpt->coord, now);
    }
}

static uint32_t count_kept(const struct weir_meta_job *meta, bool is_forgotten)
{
    enum weir_retention retention = weir_retention_of_checkpoints(meta, NULL);
    return retention == WEIR_RETAIN_ALWAYS || (retention == WEIR_RETAIN_WHILE_LISTED && !is_forgotten) ? (uint32_t)meta->nckpts : 0;
}

uint32_t weir_job_ckpt_count_kept(const struct weir_meta_job *meta)
{
    return count_kept(meta, false);
}

uint64_t weir_job_ckpt_first_open(const struct weir_meta_job *meta)
{
    return weir_meta_terminal(meta->state) ? UINT64_MAX : meta->pending_ckpt_id != 0 ? meta->pending_ckpt_id : meta->last_ckpt_id + 1;
}

/* For a job without a checkpoint: whether a release may start from the job's savepoint once more. */
static bool may_be_abandoned(const struct weir_meta_job *meta)
{
    struct weir_jobgraph *graph = NULL;
    struct weir_error ignored;
    bool may = weir_plan_decode(meta->graph, &graph, &ignored) == WEIR_OK && graph->settings.start.dir != NULL &&
               graph->settings.checkpoint_interval_ms > 0;
    weir_jobgraph_destroy(graph);
    return may;
}

uint64_t weir_job_ckpt_undo_from(const struct weir_meta_job *meta, bool is_forgotten)
{
    enum { BEHIND_SAVEPOINT_MS = 120000 };
    bool is_over = weir_meta_terminal(meta->state), keeps_checkpoints = count_kept(meta, is_forgotten) > 0;
    bool was_stopped = weir_meta_savepoints_stop(&meta->savepoints) != NULL;
    if (was_stopped && !weir_meta_savepoints_have_halted(&meta->savepoints)) {
        return meta->ckpts[0].id; /* (SAVE-6) its savepoint may be restored at any time */
    }
    if (meta->nckpts == 0 || (is_forgotten && !keeps_checkpoints)) {
        return is_over && (is_forgotten || !may_be_abandoned(meta)) ? UINT64_MAX : 0;
    }
    bool ended_at_barrier = meta->state == WEIR_META_FINISHED || was_stopped;
    uint64_t from = keeps_checkpoints || !ended_at_barrier ? meta->ckpts[0].id : UINT64_MAX;
    for (size_t i = 0; i < meta->savepoints.count; i++) {
        const struct weir_ha_savepoint *request = &meta->savepoints.items[i];
        bool is_recent = meta->ckpts[meta->nckpts - 1].began_ms - request->requested_ms < BEHIND_SAVEPOINT_MS;
        if (request->then == WEIR_SAVE_THEN_GO_ON && request->checkpoint_id != 0 && request->checkpoint_id < from && is_recent) {
            from = request->checkpoint_id;
        }
    }
    return from;
}

static void sweep(struct weir_effects *effects, const struct weir_meta_job *meta, bool is_forgotten)
{
    if (meta->last_ckpt_id == 0 && !weir_meta_terminal(meta->state)) {
        return; /* at its end a job without checkpoints may have left files of its sinks, too */
    }
    struct weir_effect *effect = disk(effects, WEIR_EFFECT_CKPT_SWEEP, meta->id, meta->attempt, 0);
    uint32_t nkept = count_kept(meta, is_forgotten);
    for (uint32_t i = 0; i < nkept; i++) {
        weir_buf_put_u64(&effect->bytes, meta->ckpts[i].id);
    }
    effect->below = weir_job_ckpt_first_open(meta);
    effect->next_id = meta->last_ckpt_id + 1;
    effect->restarted_after = meta->base_ckpt_id;
    effect->undo_from = weir_job_ckpt_undo_from(meta, is_forgotten);
}

void weir_job_ckpt_sweep(struct weir_effects *effects, const struct weir_meta_job *meta)
{
    sweep(effects, meta, false);
}

void weir_job_ckpt_sweep_last(struct weir_effects *effects, const struct weir_meta_job *meta)
{
    sweep(effects, meta, true);
}

enum weir_rc weir_job_ckpt_check(const struct weir_jobgraph *graph, const char *job_id, uint64_t checkpoint_id, uint32_t parallelism_max,
                                 const struct weir_pins *pins, const struct weir_ckpt_manifest *manifest, struct weir_error *err)
{
    bool fits = strcmp(manifest->job_id, job_id) == 0 && manifest->checkpoint_id == checkpoint_id && manifest->nvertices == graph->nvertices;
    uint32_t at = 0;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        uint32_t subtasks = weir_pins_parallelism_at(pins, graph, v, parallelism_max);
        for (uint32_t s = 0; fits && s < subtasks; s++) {
            fits = at + s < manifest->nhandles && manifest->handles[at + s].vertex == v && manifest->handles[at + s].subtask == s;
        }
        at += subtasks;
        fits = fits && strcmp(manifest->vertex_ids[v], graph->vertices[v].id) == 0;
    }
    return fits && at == manifest->nhandles
               ? WEIR_OK
               : weir_error_set(err, WEIR_CORRUPT, "the manifest is of checkpoint %llu of job %s with %u tasks, not of checkpoint %llu of job %s with %u",
                                (unsigned long long)manifest->checkpoint_id, manifest->job_id, manifest->nhandles, (unsigned long long)checkpoint_id,
                                job_id, at);
}

static bool has_reload(const struct weir_news *news, struct weir_source_note note)
{
    bool has = false;
    for (size_t i = 0; i < news->nnotes; i++) {
        has |= news->notes[i].vertex == note.vertex && news->notes[i].subtask == note.subtask && weir_slice_eq(news->notes[i].data, note.data);
    }
    return has;
}

static void add_request(struct weir_job_ckpt *ckpt, struct weir_source_note note)
{
    struct weir_news requests = {0};
    weir_news_add_note(&requests, note);
    weir_news_keep_requests(&requests, &ckpt->requests);
    weir_news_fini(&ckpt->requests);
    ckpt->requests = requests;
    weir_ckpt_coordinator_hurry(ckpt->coord);
}

bool weir_job_ckpt_ask_verify(struct weir_job_ckpt *ckpt, uint32_t vertex, const struct weir_verify_request *request)
{
    struct weir_books books;
    struct weir_error err;
    bool is_known = weir_books_decode(weir_buf_slice(&ckpt->env.past->books), &books, &err) == WEIR_OK;
    uint64_t accepted = weir_table_status_accepted(&books.news, vertex), pending = weir_verify_request_find(&ckpt->requests, vertex).id;
    pending = pending != 0 ? pending : weir_verify_request_find(&books.news, vertex).id;
    if (is_known && accepted != request->id && (pending == 0 || pending == accepted)) {
        struct weir_buf data = {0};
        weir_verify_request_encode(request, &data);
        add_request(ckpt, (struct weir_source_note){.vertex = vertex, .subtask = WEIR_NOTE_OF_VERIFY, .data = weir_buf_slice(&data)});
        weir_buf_fini(&data);
    }
    weir_books_fini(&books);
    return accepted == request->id;
}

bool weir_job_ckpt_ask_reload(struct weir_job_ckpt *ckpt, uint32_t vertex, const char *table, uint64_t request)
{
    struct weir_buf data = {0};
    weir_buf_put_u64(&data, request);
    weir_buf_put_str(&data, table);
    struct weir_source_note note = {.vertex = vertex, .subtask = WEIR_NOTE_OF_RELOAD, .data = weir_buf_slice(&data)};
    struct weir_books books;
    struct weir_error err;
    bool is_committed = weir_books_decode(weir_buf_slice(&ckpt->env.past->books), &books, &err) == WEIR_OK && has_reload(&books.news, note);
    if (!is_committed && !has_reload(&ckpt->requests, note)) {
        add_request(ckpt, note);
    }
    weir_books_fini(&books);
    weir_buf_fini(&data);
    return is_committed;
}
