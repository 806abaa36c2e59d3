#include "jobmanager/job/job_internal.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/plan/table_server.h"
#include "jobmanager/cluster/tm_registry.h"
#include "jobmanager/job/job_drain.h"

enum { ARENA_BLOCK_BYTES = 512 }; /* small, since thousands of ended jobs keep theirs */
enum { UNDELIVERED_MISSED_MAX = 40 }; /* heartbeats without a task whose DEPLOY is unanswered; the connection may still be opening */

static void on_ckpts_failed(void *ctx, struct weir_failure failure, struct weir_now now)
{
    weir__job_fail_with(ctx, NULL, failure, true, UINT32_MAX, NULL, now);
}

struct weir_job *weir_job_create(const struct weir_job_env *env, const struct weir_meta_job *meta, struct weir_jobgraph *graph_take,
                                 const struct weir_error *unreadable)
{
    weir_assert(graph_take != NULL || unreadable != NULL);
    struct weir_job *job = weir_calloc(1, sizeof(*job));
    job->env = env;
    job->meta = meta;
    job->id = weir_strdup(meta->id);
    job->name = weir_strdup(meta->name);
    if (env->log_sink != NULL) {
        struct weir_log *root = weir_log_create(env->log_sink);
        job->log = weir_log_bind(root, "job", job->id);
        weir_log_destroy(root);
    }
    job->graph = graph_take;
    job->state = WEIR_JOB_INITIALIZING;
    job->start_ms = meta->submitted_ms;
    job->end_ms = -1;
    job->since_ms[WEIR_JOB_INITIALIZING] = meta->submitted_ms;
    job->modified_ms = meta->submitted_ms;
    job->slots_deadline_ms = INT64_MAX;
    job->restart_at_ms = INT64_MAX;
    job->reconcile_deadline_ms = INT64_MAX;
    job->cancel_repeat_ms = INT64_MAX;
    job->cancel_deadline_ms = INT64_MAX;
    weir__job_recall_failures(job, &meta->past);
    job->save.requests = &meta->savepoints;
    job->save.deadline_ms = INT64_MAX;
    job->survey.retry_ms = INT64_MAX;
    weir_adaptive_init(&job->adaptive);
    job->splits_arena = weir_arena_create(ARENA_BLOCK_BYTES);
    if (job->graph == NULL) {
        job->cause = weir_strdup(unreadable->text);
        return job;
    }
    job->parallelism_max = meta->parallelism_max;
    job->run = meta->run;
    job->pins = meta->pins;
    job->bounds = meta->bounds;
    if (meta->parallelism_max != 0) {
        weir_pins_apply(&meta->pins, job->graph, meta->parallelism_max);
    }
    job->restart = weir_restart_strategy_create(&job->graph->settings.restart, weir_hash_bytes(meta->id, strlen(meta->id), 0));
    weir__job_make_exec(job);
    job->owes = weir_calloc(job->graph->nvertices, sizeof(*job->owes));
    weir__job_choose_draining(job, meta);
    const struct weir_job_ckpt_env ckpt_env = {.effects = env->effects,
                                               .propose = env->propose,
                                               .tm_registered = env->tm_registered,
                                               .level = env->level,
                                               .ctx = env->ctx,
                                               .retained_max = env->retained_max,
                                               .parallelism_max = &job->parallelism_max,
                                               .run = &job->run,
                                               .pins = &job->pins,
                                               .fail = on_ckpts_failed,
                                               .fail_save = weir__job_on_save_failed,
                                               .savepoints = &meta->savepoints,
                                               .newest_id = &job->newest_ckpt_id,
                                               .past = &meta->past,
                                               .job = job};
    job->ckpt = weir_job_ckpt_create(&ckpt_env, job->id, job->exec);
    job->sources = weir_calloc(job->graph->nvertices, sizeof(*job->sources));
    for (uint32_t v = 0; v < job->graph->nvertices; v++) {
        job->sources[v].is_source = job->graph->vertices[v].nops > 0 && job->graph->vertices[v].ops[0]->tag == WEIR_OP_SOURCE;
    }
    return job;
}

void weir_job_destroy(struct weir_job *job)
{
    if (job == NULL) {
        return;
    }
    weir__job_clear_placed(job);
    weir__job_free_failures(job);
    weir__job_forget_damage(job);
    weir_arena_destroy(job->splits_arena);
    weir_arena_destroy(job->restore_arena);
    weir_job_ckpt_destroy(job->ckpt);
    weir_restart_strategy_destroy(job->restart);
    weir_free(job->undrained);
    weir_free(job->drain_error);
    weir_free(job->drain_exceptions);
    weir_free(job->drains);
    weir_free(job->owes);
    for (uint32_t v = 0; job->sources != NULL && v < job->graph->nvertices; v++) {
        weir_free(job->sources[v].lister);
        weir_free(job->sources[v].error);
    }
    weir_free(job->sources);
    weir_free(job->held);
    weir__job_free_homes(job);
    weir__job_free_exec(job);
    weir_free(job->relocation.reason);
    weir_free(job->relocation.text);
    weir_free(job->limited);
    weir_jobgraph_destroy(job->graph);
    weir_free(job->cause);
    weir_free(job->waiting);
    weir_log_destroy(job->log);
    weir_free(job->name);
    weir_free(job->id);
    weir_free(job);
}

static void wait_for_slots(struct weir_job *job, struct weir_now now)
{
    job->slots_deadline_ms = now.mono_ms + (job->env->adaptive.enabled ? job->env->adaptive.wait_ms : job->env->slot_timeout_ms);
}

/* --- start ----------------------------------------------------------------------------------------------------------- */
/* The tasks of meta's attempts, all CREATED; none if a record has other slots: of another version. */
static void begin_tasks(struct weir_job *job, const struct weir_meta_job *meta)
{
    const bool *vertices = meta->drain_of == 0 ? NULL : job->drains;
    bool usable = (meta->drain_of == 0 || job->drains != NULL) && meta->nslots >= weir_execgraph_slots(job->graph, vertices);
    for (size_t i = 0; usable && i < meta->nregions; i++) {
        const struct weir_meta_region *region = &meta->regions[i];
        usable = region->region < job->exec->regions->count && region->ntms == weir_regions_slots(job->exec->regions, region->region);
    }
    if (!usable) {
        return;
    }
    weir_execgraph_begin(job->exec, meta->base_attempt, vertices, (const char *const *)meta->slot_tm_ids, meta->nslots);
    for (size_t i = 0; i < meta->nregions; i++) {
        const struct weir_meta_region *region = &meta->regions[i];
        weir_execgraph_begin_region(job->exec, region->attempt, region->region, (const char *const *)region->tm_ids);
    }
    weir_execgraph_index(job->exec);
}

static void note_newest_ckpt(struct weir_job *job, const struct weir_meta_job *meta)
{
    const struct weir_meta_ckpt *newest = weir_meta_ckpt_newest(meta);
    job->newest_ckpt_id = newest == NULL ? 0 : newest->id;
    job->newest_ckpt_last = newest != NULL && newest->last;
    job->newest_parallelism_max = newest == NULL ? 0 : newest->parallelism_max;
    job->newest_run = newest == NULL ? 0 : newest->run;
    job->newest_pins = newest == NULL ? (struct weir_pins){0} : newest->pins;
    if (job->owes != NULL) {
        weir__job_choose_draining(job, meta);
    }
}

static void take_up(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now)
{
    job->attempt = meta->attempt;
    job->drain_of = meta->drain_of;
    note_newest_ckpt(job, meta);
    job->splits_committed = meta->attempt > 0;
    if (job->exec == NULL || meta->attempt == 0) {
        return;
    }
    job->adopted_since_ms = meta->attempt_ms;
    job->reconcile_deadline_ms = now.mono_ms + job->env->reconcile_timeout_ms;
    begin_tasks(job, meta);
    weir__job_take_parallelism(job, meta, now);
    weir__job_note_homes(job);
    if (meta->drain_of != 0) {
        /* The log does not say whether this drain tells the groups. */
        job->skips_groups = job->sinks_drain || job->sinks_owe;
        weir_drain_move(&job->drain, WEIR_DRAIN_ON_BEGUN, now.mono_ms);
    }
}

/* The job was to end when the new leader came; an attempt that drains is adopted. */
static void take_up_end(struct weir_job *job, const struct weir_meta_job *meta, enum weir_job_state state, struct weir_now now)
{
    take_up(job, meta, now);
    job->cancel_now = meta->skip_drain;
    job->failing_recorded = state == WEIR_JOB_FAILING;
    if (state == WEIR_JOB_FAILING) {
        weir__job_list_cause(job, meta);
        weir_free(job->cause);
        job->cause = weir_strdup(meta->text);
    }
    weir__job_move(job, state, now);
    if (!weir__job_draining(job) || job->cancel_now || job->exec == NULL || weir_execgraph_gone(job->exec, NULL, NULL)) {
        weir__job_end_tasks(job, NULL, now);
    } else {
        weir__job_tell_draining(job, "the JobManager has restarted and waits for the TaskManagers to report their tasks");
    }
}

enum weir_job_state weir__job_state_of_end(enum weir_meta_state state)
{
    weir_assert(weir_meta_terminal(state));
    return state == WEIR_META_FINISHED ? WEIR_JOB_FINISHED : state == WEIR_META_FAILED ? WEIR_JOB_FAILED : WEIR_JOB_CANCELED;
}

static void start_ended(struct weir_job *job, const struct weir_meta_job *meta, enum weir_job_state state)
{
    struct weir_now then = {.wall_ms = meta->state_ms};
    if (state == WEIR_JOB_FAILED) {
        weir__job_list_cause(job, meta);
    }
    weir__job_keep_undrained(job, meta);
    job->attempt = meta->attempt;
    job->drain_of = meta->drain_of;
    if (job->exec != NULL && meta->attempt > 0) {
        begin_tasks(job, meta);
        for (uint32_t i = 0; i < job->exec->ntasks; i++) {
            (void)weir_execgraph_move(job->exec, i, state == WEIR_JOB_FINISHED ? WEIR_TASK_FINISHED : WEIR_TASK_CANCELED, meta->state_ms);
        }
    }
    weir__job_move(job, state, then);
}

void weir_job_start(struct weir_job *job, const struct weir_meta_job *meta, bool fresh, struct weir_now now)
{
    weir_assert(job->state == WEIR_JOB_INITIALIZING);
    weir__job_follow_savepoints(job, now);
    if (!fresh && job->ckpt != NULL && !weir_meta_terminal(meta->state)) {
        weir__job_survey(job);
    }
    switch (meta->state) {
    case WEIR_META_FAILED:
    case WEIR_META_CANCELED:
    case WEIR_META_FINISHED:
        start_ended(job, meta, weir__job_state_of_end(meta->state));
        return;
    case WEIR_META_CANCELLING:
        take_up_end(job, meta, WEIR_JOB_CANCELLING, now);
        return;
    case WEIR_META_FAILING:
        take_up_end(job, meta, WEIR_JOB_FAILING, now);
        return;
    case WEIR_META_LIVE:
        break;
    }
    if (meta->attempt > 0) {
        weir_assert(!fresh);
        take_up(job, meta, now);
        if (job->ckpt != NULL) {
            weir_job_ckpt_attempt(job->ckpt, meta, NULL, false, now);
            weir_job_ckpt_sweep(job->env->effects, meta);
        }
        job->drain_of = job->exec == NULL ? 0 : meta->drain_of;
        weir__job_move(job, job->drain_of == 0 ? WEIR_JOB_RECONCILING : WEIR_JOB_RESTARTING, now);
        job->restart_at_ms = job->drain_of == 0 ? INT64_MAX : now.mono_ms;
        job->rescale.is_moving = job->drain_of != 0 && weir__job_is_rescaling(job);
        weir_job_set_waiting(job, "the JobManager has restarted and waits for the TaskManagers to report their tasks");
        if (job->state == WEIR_JOB_RECONCILING && job->exec != NULL && meta->past.relocation.stage == WEIR_PAST_STOPPING) {
            weir__job_stop_for_relocation(job, now);
        }
    } else {
        weir__job_move(job, WEIR_JOB_CREATED, now);
        wait_for_slots(job, now);
    }
    if (job->graph == NULL) {
        char *text = job->cause;
        job->cause = NULL;
        weir__job_fail(job, NULL, text, false, UINT32_MAX, NULL, now);
        weir_free(text);
    }
}

/* --- splits ---------------------------------------------------------------------------------------------------------- */
/* In an outage each pause is longer than the last, up to 5 s. A try may take 30 s more. */
enum { OUTAGES_COUNTED_MAX = 25, OUTAGE_TRY_MS = 40000 };

bool weir_job_wants_enumeration(const struct weir_job *job, struct weir_now now, uint32_t *out_vertex)
{
    if (job->state != WEIR_JOB_CREATED || job->splits_committed) {
        return false;
    }
    for (uint32_t v = 0; v < job->graph->nvertices; v++) {
        const struct source *source = &job->sources[v];
        if (source->is_source && !source->done && !source->in_flight && source->retry_at_ms <= now.mono_ms) {
            *out_vertex = v;
            return true;
        }
    }
    return false;
}

/* Which source is still being listed, and where: the first that has met an error, else the first. */
static void tell_listing(struct weir_job *job)
{
    const struct source *told = NULL;
    const char *name = NULL;
    for (uint32_t v = 0; job->state == WEIR_JOB_CREATED && v < job->graph->nvertices; v++) {
        const struct source *source = &job->sources[v];
        if (source->lister != NULL && !source->done && (told == NULL || (told->error == NULL && source->error != NULL))) {
            told = source;
            name = job->graph->vertices[v].name;
        }
    }
    if (told != NULL) {
        char *text = weir_strfmt("listing the splits of \"%s\" on %s%s%s", name, told->lister, told->error == NULL ? "" : ", again after: ",
                                 told->error == NULL ? "" : told->error);
        weir_job_set_waiting(job, text);
        weir_free(text);
    }
}

void weir_job_enumerate(struct weir_job *job, uint32_t vertex, const char *tm_id)
{
    weir_assert(vertex < job->graph->nvertices);
    struct source *source = &job->sources[vertex];
    weir_assert(!source->in_flight);
    source->in_flight = true;
    weir_free(source->lister);
    source->lister = weir_strdup(tm_id);
    weir_effects_add_order(job->env->effects, WEIR_EFFECT_ENUMERATE, tm_id, job->id, 0)->vertex = vertex;
    tell_listing(job);
}

static bool transport_error(enum weir_rc rc)
{
    return rc == WEIR_CLOSED || rc == WEIR_TIMEOUT || rc == WEIR_CANCELED || rc == WEIR_AGAIN || rc == WEIR_UNKNOWN || rc == WEIR_REFUSED;
}

void weir_job_enumerated(struct weir_job *job, uint32_t vertex, enum weir_rc rc, const struct weir_ha_split *splits, uint32_t nsplits,
                         const char *text, struct weir_now now)
{
    if (job->graph == NULL || vertex >= job->graph->nvertices || !job->sources[vertex].in_flight) {
        return;
    }
    struct source *source = &job->sources[vertex];
    source->in_flight = false;
    if (rc == WEIR_OK) {
        source->done = true;
        if (source->outages > 0 && job->state == WEIR_JOB_CREATED) {
            wait_for_slots(job, now);
        }
        source->nsplits = nsplits;
        source->splits = weir_arena_alloc(job->splits_arena, nsplits * sizeof(*source->splits));
        for (uint32_t i = 0; i < nsplits; i++) {
            source->splits[i].id = weir_arena_slice(job->splits_arena, splits[i].id);
            source->splits[i].data = weir_arena_slice(job->splits_arena, splits[i].data);
        }
        tell_listing(job);
        return;
    }
    struct weir_error err;
    (void)weir_error_set(&err, rc, "%s", text);
    if (strncmp(text, "table ", strlen("table ")) != 0) { /* the first listing also tries the job's other tables */
        (void)weir_error_prefix(&err, "listing the splits of \"%s\" failed", job->graph->vertices[vertex].name);
    }
    bool is_outage = rc == WEIR_EXTERNAL && job->state == WEIR_JOB_CREATED && weir_op_server_table(job->graph->vertices[vertex].ops[0]) != NULL;
    if (is_outage) { /* (JOB-11) */
        source->outages += source->outages < OUTAGES_COUNTED_MAX;
        wait_for_slots(job, (struct weir_now){.mono_ms = now.mono_ms + OUTAGE_TRY_MS});
    }
    source->tries += is_outage || (transport_error(rc) && rc != WEIR_REFUSED) ? 0 : 1; /* REFUSED may be the source's own: a login */
    if (!weir_rc_retryable(rc) && !transport_error(rc)) {
        weir__job_fail(job, NULL, err.text, false, UINT32_MAX, NULL, now);
    } else if (source->tries >= WEIR_JOB_ENUMERATE_TRIES_MAX) {
        weir__job_fail(job, NULL, err.text, true, UINT32_MAX, NULL, now);
    } else {
        source->retry_at_ms = now.mono_ms + (int64_t)WEIR_JOB_ENUMERATE_RETRY_MS * (source->outages > 0 ? source->outages : 1);
        weir_free(source->error);
        source->error = weir_strdup(text);
        tell_listing(job);
    }
}

/* --- slots and attempts ---------------------------------------------------------------------------------------------- */
void weir_job_set_waiting(struct weir_job *job, const char *why)
{
    if (why != NULL && job->waiting != NULL && strcmp(why, job->waiting) == 0) {
        return;
    }
    weir_free(job->waiting);
    job->waiting = why == NULL ? NULL : weir_strdup(why);
    if (why != NULL) {
        weir_log(job->log, WEIR_LOG_INFO, "job_waits", "for", why, NULL);
    }
}

bool weir_job_deploys(const struct weir_job *job, uint32_t task, uint32_t attempt, const char *tm_id)
{
    const struct weir_task_view *view = &job->exec->tasks[task];
    uint32_t region = job->exec->regions->of[task];
    uint64_t restored_id = job->restored_ids[region];
    return view->attempt == attempt && job->exec->runs[view->vertex] && strcmp(view->tm_id, tm_id) == 0 && !job->ending[region] &&
           !weir_task_state_terminal(view->state) && !job->unloaded[region] && (restored_id == 0 || restored_id == job->restore.checkpoint_id);
}

/* Once for each attempt of these regions and each TaskManager that has a part in it. */
static void deploy(struct weir_job *job, const bool *regions)
{
    for (uint32_t t = 0; t < job->exec->ntms; t++) {
        const char *tm_id = job->exec->tm_ids[t];
        struct weir_placed_tasks placed = weir_execgraph_placed(job->exec, tm_id);
        uint32_t *told = weir_calloc(placed.count, sizeof(*told)); /* the attempts that an order has gone out for */
        uint32_t ntold = 0;
        for (size_t i = 0; i < placed.count; i++) {
            const struct weir_task_view *task = &job->exec->tasks[placed.tasks[i]];
            bool due = regions[job->exec->regions->of[placed.tasks[i]]] && task->state == WEIR_TASK_DEPLOYING;
            for (uint32_t k = 0; due && k < ntold; k++) {
                due = told[k] != task->attempt;
            }
            if (due && job->env->tm_registered(job->env->ctx, tm_id)) {
                told[ntold++] = task->attempt;
                (void)weir_effects_add_order(job->env->effects, WEIR_EFFECT_DEPLOY, tm_id, job->id, task->attempt);
            }
        }
        weir_free(told);
    }
}

/* (JOB-5) */
static void load(struct weir_job *job, const struct weir_meta_job *meta)
{
    const struct weir_meta_ckpt *newest = weir_meta_ckpt_newest(meta);
    weir_assert(newest != NULL && newest->id == meta->restored_ckpt_id);
    if (job->loading) {
        return; /* the same: none completes while regions wait for it */
    }
    job->loading = true;
    job->load_attempt = job->attempt;
    struct weir_effect *effect = weir_effects_add_order(job->env->effects, WEIR_EFFECT_CKPT_LOAD, "", job->id, job->attempt);
    effect->checkpoint_id = newest->id;
    effect->path = weir_strdup(newest->path);
    effect->length = newest->bytes;
    effect->hash = newest->hash;
}

static void keep_restore(struct weir_job *job, const struct weir_ckpt_manifest *manifest)
{
    weir_arena_destroy(job->restore_arena);
    job->restore_arena = weir_arena_create(ARENA_BLOCK_BYTES);
    struct weir_ckpt_handle *handles = weir_arena_alloc(job->restore_arena, manifest->nhandles * sizeof(*handles));
    for (uint32_t i = 0; i < manifest->nhandles; i++) {
        handles[i] = manifest->handles[i];
        handles[i].path = weir_arena_strdup(job->restore_arena, manifest->handles[i].path);
        handles[i].inlined = weir_arena_slice(job->restore_arena, manifest->handles[i].inlined);
        handles[i].shared = (struct weir_shared_files){0}; /* a task finds them in its own file */
    }
    job->restore = (struct weir_ckpt_manifest){
        .job_id = job->id, .checkpoint_id = manifest->checkpoint_id, .attempt = manifest->attempt, .handles = handles, .nhandles = manifest->nhandles};
}

void weir_job_ckpt_loaded(struct weir_job *job, uint32_t attempt, enum weir_rc rc, const struct weir_ckpt_manifest *manifest, const char *text,
                          struct weir_now now)
{
    if (!job->loading || attempt != job->load_attempt) {
        return;
    }
    struct weir_error err;
    if (rc != WEIR_OK) {
        (void)weir_error_set(&err, rc, "%s", text);
    } else {
        rc = weir_job_ckpt_check(job->graph, job->id, job->newest_ckpt_id, job->newest_parallelism_max, &job->newest_pins, manifest, &err);
    }
    if (rc == WEIR_OK) {
        bool *loaded = job->unloaded;
        job->unloaded = weir_calloc(job->exec->regions->count, sizeof(*job->unloaded));
        job->loading = false;
        keep_restore(job, manifest);
        deploy(job, loaded);
        weir_free(loaded);
        return;
    }
    (void)weir_error_prefix(&err, "checkpoint %llu, which attempt %u starts from, cannot be read", (unsigned long long)job->newest_ckpt_id, attempt);
    if (!weir__job_suspect_damage(job, rc, err.text, UINT32_MAX, now)) {
        weir__job_fail(job, job->unloaded, err.text, weir_rc_retryable(rc), UINT32_MAX, NULL, now);
    }
}

void weir_job_attempt_committed(struct weir_job *job, uint32_t attempt)
{
    if (job->attempt_proposed && attempt == job->attempt + 1) {
        weir__job_clear_placed(job);
    }
}

/* The regions that meta's newest attempt begins anew begin. Returns them. */
static bool *begin_attempt(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now)
{
    bool all = meta->base_attempt == meta->attempt;
    if (all) {
        weir__job_take_parallelism(job, meta, now);
    }
    uint32_t nregions = job->exec->regions->count;
    bool *begun = weir_calloc(nregions, sizeof(*begun));
    for (uint32_t r = 0; all && r < nregions; r++) {
        begun[r] = true;
    }
    for (size_t i = 0; i < meta->nregions; i++) {
        weir_assert(meta->regions[i].region < nregions);
        begun[meta->regions[i].region] = meta->regions[i].attempt == meta->attempt;
    }
    weir_assert(weir_execgraph_gone(job->exec, begun, NULL)); /* (JOB-1) */
    if (all) {
        weir_execgraph_begin(job->exec, meta->attempt, meta->drain_of == 0 ? NULL : job->drains, (const char *const *)meta->slot_tm_ids, meta->nslots);
    }
    for (size_t i = 0; i < meta->nregions; i++) {
        if (begun[meta->regions[i].region]) {
            weir_execgraph_begin_region(job->exec, meta->attempt, meta->regions[i].region, (const char *const *)meta->regions[i].tm_ids);
        }
    }
    weir_execgraph_index(job->exec);
    return begun;
}

/* Their tasks are to be deployed, but for those that are to end again: nobody has heard of them. */
static void begin_deploying(struct weir_job *job, bool *begun, uint64_t restored_id, struct weir_now now)
{
    job->ending_tasks = true;
    for (uint32_t i = 0; i < job->exec->ntasks; i++) {
        uint32_t r = job->exec->regions->of[i];
        if (begun[r]) {
            (void)weir_execgraph_move(job->exec, i, job->redo[r] ? WEIR_TASK_CANCELED : WEIR_TASK_DEPLOYING, now.wall_ms);
        }
    }
    for (uint32_t r = 0; r < job->exec->regions->count; r++) {
        job->restored_ids[r] = begun[r] ? restored_id : job->restored_ids[r];
        begun[r] = begun[r] && !job->redo[r];
        job->ending[r] = job->ending[r] && !begun[r];
        job->unloaded[r] = begun[r] ? restored_id != 0 : job->unloaded[r];
        job->ending_tasks = job->ending_tasks && job->ending[r];
    }
}

/* Where they were to go was lost meanwhile. */
static void lose_unregistered(struct weir_job *job, struct weir_now now)
{
    char **tm_ids = weir_calloc(job->exec->ntms, sizeof(*tm_ids));
    uint32_t count = 0;
    for (uint32_t t = 0; t < job->exec->ntms; t++) {
        if (!job->env->tm_registered(job->env->ctx, job->exec->tm_ids[t])) {
            tm_ids[count++] = weir_strdup(job->exec->tm_ids[t]);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        weir_job_tm_lost(job, tm_ids[i], "it went before the job was deployed", now);
        weir_free(tm_ids[i]);
    }
    weir_free(tm_ids);
}

void weir_job_attempted(struct weir_job *job, const struct weir_meta_job *meta, struct weir_now now)
{
    weir_assert(meta->attempt > job->attempt);
    job->attempt = meta->attempt;
    job->splits_committed = true;
    job->deploy_tries = 0;
    job->claim_has_lapsed = false;
    bool *begun = begin_attempt(job, meta, now);
    weir__job_plan_drain(job, meta);
    weir__job_note_homes(job);
    if (job->ckpt != NULL) {
        weir_job_ckpt_attempt(job->ckpt, meta, meta->base_attempt == meta->attempt ? NULL : begun, meta->drain_of == 0, now);
        weir_job_ckpt_sweep(job->env->effects, meta);
    }
    begin_deploying(job, begun, meta->restored_ckpt_id, now);
    bool drains = meta->drain_of != 0 && !job->ending_tasks;
    weir_drain_move(&job->drain, drains ? WEIR_DRAIN_ON_BEGUN : WEIR_DRAIN_ON_DROPPED, now.mono_ms);
    weir__job_clear_placed(job);
    weir__job_stop_waiting(job);
    if (weir__job_draining(job)) {
        weir__job_tell_draining(job, NULL);
    } else if (!weir__job_any(job, job->ending)) {
        job->restart_at_ms = INT64_MAX;
        weir__job_move(job, WEIR_JOB_RUNNING, now);
    }
    if (weir_execgraph_gone(job->exec, job->ending, NULL)) {
        job->cancel_repeat_ms = INT64_MAX;
        job->cancel_deadline_ms = INT64_MAX;
    }
    if (meta->restored_ckpt_id == 0) {
        deploy(job, begun);
    } else if (weir__job_any(job, job->unloaded)) {
        load(job, meta);
    }
    weir_free(begun);
    if (job->end_proposed) { /* in the attempt before: it does not count */
        job->end_proposed = false;
        weir__job_record_failing(job);
    }
    lose_unregistered(job, now);
    weir__job_check_gone(job, now);
}

void weir_job_deployed(struct weir_job *job, uint32_t attempt, const char *tm_id, enum weir_rc rc, const char *text, struct weir_now now)
{
    if (job->exec == NULL || weir_job_state_terminal(job->state) || !job->env->tm_registered(job->env->ctx, tm_id)) {
        return;
    }
    if (rc == WEIR_OK) {
        weir__job_note_delivered(job, attempt, tm_id);
        return;
    }
    bool *regions = weir_calloc(job->exec->regions->count, sizeof(*regions));
    struct weir_placed_tasks placed = weir_execgraph_placed(job->exec, tm_id);
    for (size_t k = 0; k < placed.count; k++) {
        uint32_t i = placed.tasks[k];
        if (weir_job_deploys(job, i, attempt, tm_id)) {
            regions[job->exec->regions->of[i]] = true;
        }
    }
    if (weir__job_any(job, regions)) {
        struct weir_error err;
        (void)weir_error_set(&err, rc, "TaskManager %s could not take the tasks of attempt %u: %s", tm_id, attempt, text);
        if (transport_error(rc) && ++job->deploy_tries < WEIR_JOB_DEPLOY_TRIES_MAX) {
            /* It may have them or not; the order is idempotent. */
            (void)weir_effects_add_order(job->env->effects, WEIR_EFFECT_DEPLOY, tm_id, job->id, attempt);
        } else {
            weir__job_fail(job, regions, err.text, weir_rc_retryable(rc), UINT32_MAX, tm_id, now);
        }
    }
    weir_free(regions);
}

static void go_back(struct weir_job *job, uint64_t discarded_id, const struct weir_meta_job *meta, struct weir_now now)
{
    note_newest_ckpt(job, meta);
    weir_log(job->log, WEIR_LOG_WARN, "checkpoint_discarded", "checkpoint", WEIR_LOG_INT(discarded_id), "back_to",
             WEIR_LOG_INT(job->newest_ckpt_id), NULL);
    weir__job_leave_damage_behind(job, now);
}

void weir_job_ckpt_applied(struct weir_job *job, enum weir_meta_change change, uint64_t id, const struct weir_meta_job *meta, struct weir_now now)
{
    weir_assert(job->ckpt != NULL);
    struct weir_ckpt_coordinator *coord = weir_job_ckpt_coordinator(job->ckpt);
    if (change == WEIR_META_CKPT_BEGUN) {
        weir_ckpt_coordinator_begun(coord, id, now);
        return;
    }
    if (change == WEIR_META_CKPT_DISCARDED) {
        go_back(job, id, meta, now);
        return;
    }
    bool halts = weir_ckpt_coordinator_is_halting(coord);
    if (change == WEIR_META_CKPT_COMPLETED) {
        note_newest_ckpt(job, meta);
        weir_ckpt_coordinator_completed(coord, id, now);
    } else {
        weir_ckpt_coordinator_aborted(coord, id, now);
    }
    weir_log(job->log, WEIR_LOG_INFO, change == WEIR_META_CKPT_COMPLETED ? "checkpoint_completed" : "checkpoint_aborted", "checkpoint",
             WEIR_LOG_INT(id), "attempt", WEIR_LOG_INT(job->attempt), NULL);
    weir_job_ckpt_sweep(job->env->effects, meta);
    weir__job_follow_savepoints(job, now);
    if (change == WEIR_META_CKPT_COMPLETED && meta->state == WEIR_META_CANCELLING) { /* (SAVE-1) */
        weir_job_state_applied(job, meta, now);
        return;
    }
    if (change == WEIR_META_CKPT_COMPLETED) {
        weir__job_leave_damage_behind(job, now);
    }
    if (!job->end_proposed) { /* the checkpoint may be the first that owes rows */
        weir__job_record_failing(job);
    }
    if (job->newest_ckpt_last) {
        weir__job_take_all_along(job, now);
    } else if (change == WEIR_META_CKPT_COMPLETED && halts) {
        weir__job_relocate_halted(job);
    } else if (change == WEIR_META_CKPT_COMPLETED) {
        weir__job_grow(job, now);
    }
}

/* Whether some attempt of the job, with any parallelism, could have this task. */
static bool may_have_task(const struct weir_job *job, uint32_t vertex, uint32_t subtask)
{
    const struct weir_jobgraph *graph = job->graph;
    return vertex < graph->nvertices && (subtask < graph->vertices[vertex].submitted_parallelism ||
                                         subtask < weir_jobgraph_parallelism_at(graph, vertex, graph->settings.max_parallelism));
}

enum weir_rc weir_job_ckpt_ack(struct weir_job *job, const char *tm_id, uint32_t attempt, uint64_t id, const struct weir_ckpt_handle *handle,
                               bool ended, struct weir_failure declined, struct weir_now now, struct weir_error *err)
{
    if (job->ckpt == NULL) {
        return weir_error_set(err, WEIR_STALE, "job %s takes no checkpoints", job->id);
    }
    if (!may_have_task(job, handle->vertex, handle->subtask)) {
        return weir_error_set(err, WEIR_INVALID, "job %s has no task %u/%u", job->id, handle->vertex, handle->subtask);
    }
    bool there = handle->subtask < job->graph->vertices[handle->vertex].parallelism;
    uint32_t index = there ? weir_jobgraph_task_index(job->graph, handle->vertex, handle->subtask) : 0;
    const struct weir_task_view *task = &job->exec->tasks[index];
    if (!there || task->attempt != attempt || job->exec->attempt == 0) {
        return weir_error_set(err, WEIR_STALE, "attempt %u of task %u/%u of job %s takes no checkpoint", attempt, handle->vertex, handle->subtask, job->id);
    }
    if (strcmp(task->tm_id, tm_id) != 0) {
        return weir_error_set(err, WEIR_STALE, "task %u/%u of job %s is not placed on TaskManager %s", handle->vertex, handle->subtask, job->id, tm_id);
    }
    struct weir_ckpt_coordinator *coord = weir_job_ckpt_coordinator(job->ckpt);
    if (declined.text != NULL) {
        weir_ckpt_coordinator_decline(coord, job->attempt, id, declined, now);
        return WEIR_OK;
    }
    return weir_ckpt_coordinator_ack(coord, job->attempt, id, index, handle, ended, now, err); /* (CKPT-6) */
}

/* The coordinator hears of failures by the job's state. */
static void tell_coordinator(struct weir_job *job, uint32_t index, bool ended, struct weir_now now)
{
    enum weir_task_state state = job->exec->tasks[index].state;
    if (job->ckpt != NULL && (state == WEIR_TASK_RUNNING || state == WEIR_TASK_FINISHED)) {
        weir_ckpt_coordinator_task(weir_job_ckpt_coordinator(job->ckpt), index, weir__job_takes_barriers(job, index), ended, now);
    }
}

/* All tasks reported and none failed: a reconciling job runs, a running job of finished tasks ends. */
static void check_progress(struct weir_job *job, struct weir_now now)
{
    if (job->state == WEIR_JOB_RECONCILING && weir_execgraph_count(job->exec, WEIR_TASK_CREATED) == 0) {
        job->reconcile_deadline_ms = INT64_MAX;
        weir__job_move(job, WEIR_JOB_RUNNING, now);
    }
    if (job->state == WEIR_JOB_RUNNING && !job->end_proposed && weir_execgraph_count(job->exec, WEIR_TASK_FINISHED) == job->exec->ntasks &&
        !weir__job_awaits_seal(job, true, now)) {
        weir__job_propose_state(job, WEIR_META_FINISHED, "");
    }
    weir__job_check_gone(job, now);
}

void weir_job_savepoint_applied(struct weir_job *job, struct weir_now now)
{
    if (!weir__job_follow_request(job, now)) {
        check_progress(job, now);
    }
}

/* Its region fails. */
static void fail_task(struct weir_job *job, uint32_t index, struct weir_failure failure, bool retryable, struct weir_now now)
{
    bool *regions = weir_calloc(job->exec->regions->count, sizeof(*regions));
    regions[job->exec->regions->of[index]] = true;
    weir__job_fail_with(job, regions, failure, retryable, index, job->exec->tasks[index].tm_id, now);
    weir_free(regions);
}

/* A task that fails while it is told to end repeats nothing (REPEAT-1). */
static void fail_reported(struct weir_job *job, uint32_t index, enum weir_rc rc, struct weir_failure failure, struct weir_now now)
{
    bool is_news = !weir__job_draining(job) && !job->ending[job->exec->regions->of[index]];
    if (!is_news || !weir__job_note_repeat(job, (struct weir_repeated_failure){index, rc, failure.text, now.mono_ms})) {
        bool is_retried = weir__job_draining(job) ? weir__job_retries_drain(job, index, rc, now) : weir_rc_retryable(rc);
        fail_task(job, index, failure, is_retried, now);
        return;
    }
    char *last = weir_strfmt("%s. The job is bounded and keeps failing here in this way, so it is not restarted again; set "
                             "restart-strategy.type to decide that yourself", failure.text);
    fail_task(job, index, (struct weir_failure){last, failure.detail, failure.traceback}, false, now);
    weir_free(last);
}

enum weir_rc weir_job_report(struct weir_job *job, const char *tm_id, const struct weir_task_report *report, struct weir_now now,
                             struct weir_error *err)
{
    if (job->exec == NULL || job->exec->attempt == 0 || weir_job_state_terminal(job->state)) {
        return weir_error_set(err, WEIR_STALE, "attempt %u of job %s is not the present one", report->attempt, job->id);
    }
    if (!may_have_task(job, report->vertex, report->subtask) || report->state >= WEIR_TASK_STATE_COUNT_) {
        return weir_error_set(err, WEIR_INVALID, "job %s has no task %u/%u in such a state", job->id, report->vertex, report->subtask);
    }
    bool there = report->subtask < job->graph->vertices[report->vertex].parallelism; /* else of a greater parallelism, before */
    uint32_t index = there ? weir_jobgraph_task_index(job->graph, report->vertex, report->subtask) : 0;
    struct weir_task_view *task = &job->exec->tasks[index];
    if (!there || task->attempt != report->attempt) { /* (JOB-4) */
        return weir_error_set(err, WEIR_STALE, "attempt %u of task %u/%u of job %s is not the present one", report->attempt, report->vertex,
                              report->subtask, job->id);
    }
    if (strcmp(task->tm_id, tm_id) != 0) {
        return weir_error_set(err, WEIR_STALE, "task %u/%u of job %s is not placed on TaskManager %s", report->vertex, report->subtask,
                              job->id, tm_id);
    }
    job->exec->missed[index] = 0;
    if (report->has_counters && !weir_task_state_terminal(task->state)) {
        task->counters = report->counters;
    }
    bool moved = weir_execgraph_move(job->exec, index, report->state, now.wall_ms);
    if (report->state == WEIR_TASK_RUNNING) { /* a late report does not make it open again */
        task->is_opening = report->is_opening && (moved || task->is_opening);
    }
    tell_coordinator(job, index, report->ended, now);
    if (!moved) {
        return WEIR_OK; /* late, or twice */
    }
    job->modified_ms = now.wall_ms;
    weir__job_note_stop_report(job, index, report, now);
    if (report->state == WEIR_TASK_FAILED) {
        const char *text = report->failure_text == NULL || report->failure_text[0] == '\0' ? weir_rc_text(report->failure_rc) : report->failure_text;
        struct weir_error words;
        struct weir_failure failure = {text, weir_failure_detail((struct weir_failure){text, report->failure_detail, NULL}), report->failure_traceback};
        failure.text = weir__job_name_sender(job, failure, tm_id, &words);
        if (!weir__job_suspect_damage(job, report->failure_rc, failure.text, index, now)) {
            fail_reported(job, index, report->failure_rc, failure, now);
        }
    } else if (report->state == WEIR_TASK_CANCELED) {
        fail_task(job, index, (struct weir_failure){.text = "the task was canceled by its TaskManager"}, true, now);
    }
    check_progress(job, now);
    return WEIR_OK;
}

/* Tasks that are nowhere any more, and that nobody will report on: lose one after the other, then fail their regions at once, so that one cause
 * is one failure to the restart strategy. */
struct lost {
    bool *regions;
    uint32_t first; /* UINT32_MAX: none */
};

static void lose_task(struct weir_job *job, uint32_t index, struct lost *lost, struct weir_now now)
{
    uint32_t region = job->exec->regions->of[index];
    if (lost->regions == NULL) {
        lost->regions = weir_calloc(job->exec->regions->count, sizeof(*lost->regions));
    }
    if (weir_execgraph_move(job->exec, index, job->ending[region] ? WEIR_TASK_CANCELED : WEIR_TASK_FAILED, now.wall_ms)) {
        lost->first = lost->first == UINT32_MAX || job->ending[job->exec->regions->of[lost->first]] ? index : lost->first;
        lost->regions[region] = true;
    }
}

static void fail_lost(struct weir_job *job, struct lost *lost, const char *text, struct weir_now now)
{
    if (lost->first != UINT32_MAX) {
        weir__job_fail(job, lost->regions, text, true, lost->first, job->exec->tasks[lost->first].tm_id, now);
        weir__job_check_gone(job, now);
    }
    weir_free(lost->regions);
}

void weir_job_reported(struct weir_job *job, const char *tm_id, bool registered, const bool *reported, struct weir_now now)
{
    if (job->exec == NULL || job->exec->attempt == 0 || weir_job_state_terminal(job->state)) {
        return;
    }
    struct weir_error err;
    (void)weir_error_set(&err, WEIR_CLOSED, "TaskManager %s no longer has the task", tm_id);
    struct lost lost = {.first = UINT32_MAX};
    struct weir_placed_tasks placed = weir_execgraph_placed(job->exec, tm_id);
    for (size_t k = 0; k < placed.count; k++) {
        uint32_t i = placed.tasks[k];
        const struct weir_task_view *task = &job->exec->tasks[i];
        if (job->unloaded[job->exec->regions->of[i]] || reported[k] || weir_task_state_terminal(task->state)) {
            continue;
        }
        /* A registration is the TaskManager's whole truth, but for a deployment that is still on its way to it. */
        bool on_its_way = task->state == WEIR_TASK_DEPLOYING;
        uint32_t missed_max = on_its_way && job->rescale.delivered[i] != task->attempt ? UNDELIVERED_MISSED_MAX : WEIR_JOB_MISSED_MAX;
        if (job->exec->missed[i] < missed_max) {
            job->exec->missed[i]++;
        }
        if ((registered && !on_its_way) || job->exec->missed[i] >= missed_max) {
            weir__job_redeploy_relocated(job, now);
            lose_task(job, i, &lost, now);
        }
    }
    fail_lost(job, &lost, err.text, now);
    if (registered && !weir_execgraph_gone(job->exec, job->ending, tm_id)) { /* it came back with tasks that are to end */
        weir__job_send_cancels(job, tm_id, false);
    }
    for (size_t k = 0; registered && k < placed.count; k++) {
        weir__job_note_home(job, placed.tasks[k]);
    }
}

void weir_job_tm_lost(struct weir_job *job, const char *tm_id, const char *why, struct weir_now now)
{
    if (job->exec == NULL || job->exec->attempt == 0 || weir_job_state_terminal(job->state)) {
        return;
    }
    struct weir_error err;
    (void)weir_error_set(&err, WEIR_CLOSED, "TaskManager %s was lost: %s", tm_id, why);
    struct lost lost = {.first = UINT32_MAX};
    struct weir_placed_tasks placed = weir_execgraph_placed(job->exec, tm_id);
    for (size_t k = 0; k < placed.count; k++) {
        uint32_t i = placed.tasks[k];
        if (!weir_task_state_terminal(job->exec->tasks[i].state)) {
            lose_task(job, i, &lost, now);
        }
    }
    fail_lost(job, &lost, err.text, now);
}

/* --- time ------------------------------------------------------------------------------------------------------------ */
void weir_job_was_away(struct weir_job *job, const struct weir_tm_registry *tms, int64_t away_ms, struct weir_now now)
{
    job->reconcile_deadline_ms = weir_tm_registry_put_off(tms, job->reconcile_deadline_ms, away_ms, now.mono_ms);
}

/* Tasks that an earlier leader placed on TaskManagers which have not come (back) by now. */
static void reconcile_over(struct weir_job *job, struct weir_now now)
{
    job->reconcile_deadline_ms = INT64_MAX;
    struct weir_error err = {.text = ""};
    struct lost lost = {.first = UINT32_MAX};
    for (uint32_t i = 0; job->exec->attempt > 0 && i < job->exec->ntasks; i++) {
        const char *tm_id = job->exec->tasks[i].tm_id;
        if (!weir_task_state_terminal(job->exec->tasks[i].state) && !job->env->tm_registered(job->env->ctx, tm_id)) {
            lose_task(job, i, &lost, now);
        }
    }
    if (lost.first != UINT32_MAX) {
        (void)weir_error_set(&err, WEIR_CLOSED, "TaskManager %s was lost: it did not report to the restarted JobManager within heartbeat.timeout",
                             job->exec->tasks[lost.first].tm_id);
    }
    fail_lost(job, &lost, job->env->resumes_jobs ? "the last run of the command has ended before the job" : err.text, now);
    if (job->state == WEIR_JOB_RECONCILING) { /* placed on too few slots: a record of another version */
        weir__job_fail(job, NULL, "the tasks of the attempt before the JobManager's restart cannot be found", true, UINT32_MAX, NULL, now);
    }
    weir__job_check_gone(job, now);
}

static void cancel_again(struct weir_job *job, struct weir_now now)
{
    job->cancel_repeat_ms = now.mono_ms + WEIR_JOB_CANCEL_REPEAT_MS;
    weir__job_update_stop(job, now);
    weir__job_send_cancels(job, NULL, false);
    if (job->cancel_deadline_ms <= now.mono_ms && job->exec != NULL && !weir_execgraph_gone(job->exec, job->ending, NULL)) {
        weir_job_tell_stuck(job, now.mono_ms - job->cancel_deadline_ms + WEIR_JOB_CANCEL_TIMEOUT_MS, now);
    }
}

bool weir__job_is_delayed(const struct weir_job *job)
{
    return job->state == WEIR_JOB_RESTARTING && job->slots_deadline_ms == INT64_MAX && !job->attempt_proposed && !weir__job_draining(job) &&
           job->drain.state != WEIR_DRAIN_PAUSING && weir_execgraph_gone(job->exec, job->ending, NULL);
}

void weir_job_tick(struct weir_job *job, struct weir_now now)
{
    if (weir__job_is_delayed(job) && job->restart_at_ms <= now.mono_ms) {
        wait_for_slots(job, now);
    }
    for (uint32_t v = 0; job->state == WEIR_JOB_CREATED && v < job->graph->nvertices; v++) { /* it may find no TaskManager for long */
        job->sources[v].retry_at_ms = job->sources[v].retry_at_ms <= now.mono_ms ? 0 : job->sources[v].retry_at_ms;
    }
    weir_drain_move(&job->drain, WEIR_DRAIN_ON_TICK, now.mono_ms);
    weir__job_tick_savepoints(job, now);
    if (job->survey.retry_ms <= now.mono_ms) {
        weir__job_survey(job);
    }
    weir_adaptive_tick(&job->adaptive, now.mono_ms);
    bool over = job->slots_deadline_ms <= now.mono_ms && !job->attempt_proposed;
    if (over && weir_adaptive_hurries(&job->adaptive)) {
        wait_for_slots(job, now);
    } else if (over) {
        struct weir_error err;
        (void)weir_error_set(&err, WEIR_RESOURCE, "the job could not start within %s: %s",
                             job->env->adaptive.enabled ? "jobmanager.adaptive-scheduler.resource-wait-timeout" : "slot.request.timeout",
                             job->waiting == NULL ? "no TaskManager answered" : job->waiting);
        if (job->state == WEIR_JOB_RESTARTING) {
            job->claim_has_lapsed = true;
            weir__job_fail_again(job, err.text, now);
        } else {
            weir__job_fail(job, NULL, err.text, false, UINT32_MAX, NULL, now);
        }
    }
    if (job->reconcile_deadline_ms <= now.mono_ms && job->exec != NULL) {
        reconcile_over(job, now);
    }
    if (job->cancel_repeat_ms <= now.mono_ms) {
        cancel_again(job, now);
    }
    if (job->ckpt != NULL) {
        weir_ckpt_coordinator_tick(weir_job_ckpt_coordinator(job->ckpt), now);
    }
}

int64_t weir_job_deadline_ms(const struct weir_job *job)
{
    int64_t deadline = job->attempt_proposed ? INT64_MAX : job->slots_deadline_ms;
    const int64_t others[] = {weir__job_is_delayed(job) ? job->restart_at_ms : INT64_MAX, job->reconcile_deadline_ms, job->cancel_repeat_ms,
                              weir_drain_deadline_ms(&job->drain), weir_adaptive_deadline_ms(&job->adaptive), job->save.deadline_ms,
                              job->survey.retry_ms};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        deadline = others[i] < deadline ? others[i] : deadline;
    }
    for (uint32_t v = 0; job->state == WEIR_JOB_CREATED && !job->splits_committed && v < job->graph->nvertices; v++) {
        const struct source *source = &job->sources[v];
        if (source->is_source && !source->done && !source->in_flight && source->retry_at_ms > 0 && source->retry_at_ms < deadline) {
            deadline = source->retry_at_ms;
        }
    }
    int64_t ckpt = job->ckpt == NULL ? INT64_MAX : weir_ckpt_coordinator_deadline_ms(weir_job_ckpt_coordinator(job->ckpt));
    return ckpt < deadline ? ckpt : deadline;
}
