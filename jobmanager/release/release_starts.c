#include "jobmanager/release/release_starts.h"

#include "common/plan/flink_start.h"
#include "common/base/assert.h"
#include "jobmanager/release/crash_loop.h"
#include "jobmanager/release/repeated_rows.h"

#include <inttypes.h>

enum { FAILED_STOP_MS = 300000 }; /* a stop that has failed speaks against the next one for so long */

static bool is_stuck(const struct weir_ckpts_view *checkpoints, int64_t now_ms)
{
    const struct weir_ckpt_view *newest = checkpoints->nhistory == 0 ? NULL : &checkpoints->history[checkpoints->nhistory - 1];
    return newest != NULL && newest->status == WEIR_CKPT_IN_PROGRESS && now_ms - newest->began_ms > WEIR_RELEASE_FIRST_CHECKPOINT_MS;
}

/* A job without a completed checkpoint may be unable to take one. It is asked for a savepoint while
 * nothing has failed, or if it has no other state to go on from. */
static bool can_stop(const struct weir_meta_job *job, const struct weir_job_view *view, bool is_only_state, int64_t now_ms)
{
    const struct weir_ckpts_view *checkpoints = view->checkpoints;
    if (job->state != WEIR_META_LIVE || checkpoints == NULL) {
        return false;
    }
    bool has_failed = view->restarts > 0 || checkpoints->failed > 0;
    return job->nckpts > 0 || (view->state == WEIR_JOB_RUNNING && !is_stuck(checkpoints, now_ms) && (is_only_state || !has_failed));
}

/* Whether the newest request for a savepoint was a stop that has failed a short while ago. */
static bool has_failed_to_stop(const struct weir_meta_job *job, const struct weir_job_view *view, int64_t now_ms)
{
    const struct weir_ha_savepoint *request = job->savepoints.count == 0 ? NULL : &job->savepoints.items[job->savepoints.count - 1];
    return request != NULL && request->status == WEIR_SAVE_FAILED && request->then != WEIR_SAVE_THEN_GO_ON &&
           now_ms - request->requested_ms - FAILED_STOP_MS < view->graph->settings.checkpoint_timeout_ms;
}

/* Whether a live job with checkpoints gives reason to doubt that it could take a savepoint now. */
static bool is_in_trouble(const struct weir_meta_job *job, const struct weir_job_view *view, int64_t now_ms)
{
    const struct weir_ckpts_view *checkpoints = view->checkpoints;
    if (job->state != WEIR_META_LIVE || checkpoints == NULL) {
        return false;
    }
    const struct weir_ckpt_view *completed = checkpoints->latest_completed;
    bool has_lost_checkpoint = checkpoints->latest_failed != NULL && (completed == NULL || checkpoints->latest_failed->id > completed->id);
    bool has_failed_since = view->nfailures > 0 && (completed == NULL || view->failures[view->nfailures - 1].at_ms > completed->ended_ms);
    int64_t usual_ms = completed != NULL && completed->ended_ms > completed->began_ms ? completed->ended_ms - completed->began_ms : 0;
    return view->state != WEIR_JOB_RUNNING || has_lost_checkpoint || has_failed_since || is_stuck(checkpoints, now_ms - 2 * usual_ms) ||
           has_failed_to_stop(job, view, now_ms);
}

static const char *tell_eager_sinks(const struct weir_meta_job *job, const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    return job->attempt == 0 ? NULL : weir_repeated_rows_describe(graph, job->id, arena);
}

static void add(struct weir_release_starts *starts, struct weir_release_start start)
{
    for (uint32_t i = 0; start.dir != NULL && i < starts->count; i++) {
        if (starts->items[i].dir != NULL && strcmp(starts->items[i].dir, start.dir) == 0) {
            return;
        }
    }
    weir_assert(starts->count < sizeof(starts->items) / sizeof(starts->items[0]));
    starts->items[starts->count++] = start;
}

static struct weir_release_start in_folder(const char *dir, enum weir_release_way way, struct weir_arena *arena)
{
    return (struct weir_release_start){.from = WEIR_RELEASE_FROM_FOLDER, .way = way, .dir = weir_arena_strdup(arena, dir),
                                       .reads = weir_arena_fmt(arena, "from the positions in the savepoint %s", dir)};
}

static void add_own_state(struct weir_release_starts *starts, const struct weir_meta_job *job, const struct weir_job_view *view,
                          bool skips_stop, int64_t now_ms, struct weir_arena *arena)
{
    const struct weir_jobgraph *graph = view->graph;
    const struct weir_ha_savepoint *stop = weir_meta_savepoints_stop(&job->savepoints);
    bool is_retained = job->state == WEIR_META_CANCELED && view->kept_checkpoint != 0;
    if (skips_stop && job->nckpts > 0) {
        add(starts, (struct weir_release_start){
            .from = WEIR_RELEASE_FROM_CHECKPOINT, .way = WEIR_RELEASE_BY_REWIND, .twice = tell_eager_sinks(job, graph, arena),
            .reads = weir_arena_fmt(arena, "from checkpoint %" PRIu64 ", the last one of job %s, which cannot take a savepoint now",
                                    weir_meta_ckpt_newest(job)->id, job->id)});
    } else if (starts->stop_checkpoint != 0) {
        add(starts, (struct weir_release_start){
            .from = WEIR_RELEASE_FROM_STOP, .way = WEIR_RELEASE_BY_STOP, .twice = tell_eager_sinks(job, graph, arena),
            .reads = weir_arena_fmt(arena, "from checkpoint %" PRIu64 ", the last one of job %s, which keeps failing", starts->stop_checkpoint, job->id)});
    } else if (!skips_stop && can_stop(job, view, graph->settings.start.dir == NULL, now_ms)) {
        add(starts, (struct weir_release_start){.from = WEIR_RELEASE_FROM_STOP, .way = WEIR_RELEASE_BY_STOP,
                                                .reads = "from where the running job stops, so no input is skipped or read twice"});
    } else if (stop != NULL && stop->status == WEIR_SAVE_DONE) {
        struct weir_release_start start = in_folder(stop->dir, WEIR_RELEASE_BY_CANCEL, arena);
        start.twice = stop->reuses_checkpoint ? tell_eager_sinks(job, graph, arena) : NULL;
        add(starts, start);
    } else if (job->nckpts > 0 && weir_meta_terminal(job->state) && (job->text[0] != '\0' || is_retained)) {
        add(starts, (struct weir_release_start){
            .from = WEIR_RELEASE_FROM_CHECKPOINT, .way = WEIR_RELEASE_BY_CANCEL, .twice = tell_eager_sinks(job, graph, arena),
            .reads = weir_arena_fmt(arena, "from checkpoint %" PRIu64 ", the last one of job %s", weir_meta_ckpt_newest(job)->id, job->id)});
    }
}

static void add_stale(struct weir_release_starts *starts, const char *dir, struct weir_arena *arena)
{
    struct weir_release_start start = in_folder(dir, starts->scratch.way, arena);
    start.is_stale = true;
    start.twice = weir_arena_fmt(arena, "all results since the savepoint %s are written a second time, also into exactly-once tables", dir);
    add(starts, start);
}

/* Starting such a job again loses and repeats nothing, unless it has taken over the state of a Flink job. */
static bool failed_before_publishing(const struct weir_meta_job *job, const struct weir_jobgraph *graph)
{
    return job->state == WEIR_META_FAILED && graph->settings.checkpoint_interval_ms > 0 && job->nckpts == 0 && job->past.completed == 0 &&
           !weir_repeated_rows_are_possible(graph) && weir_flink_start_dir(&graph->settings) == NULL;
}

struct weir_release_starts weir_release_starts_list(const struct weir_meta_job *job, const struct weir_job_view *view,
                                                    const struct weir_meta_line *line, bool may_abandon, uint32_t level,
                                                    int64_t now_ms, struct weir_arena *arena)
{
    weir_assert(view->graph != NULL);
    bool skips_stop = may_abandon && is_in_trouble(job, view, now_ms);
    struct weir_release_starts starts = {
        .stop_checkpoint = skips_stop ? 0 : weir_crash_loop_stop_checkpoint(job, view->state, level, now_ms),
        .scratch = {.from = WEIR_RELEASE_FROM_NOTHING, .is_stale = true,
                    .reads = "from each table's configured start position, as a new job does",
                    .way = !skips_stop && can_stop(job, view, false, now_ms) ? WEIR_RELEASE_BY_STOP : WEIR_RELEASE_BY_CANCEL,
                    .twice = "results of input that is read again are written a second time"}};
    add_own_state(&starts, job, view, skips_stop, now_ms, arena);
    const char *began_with = view->graph->settings.start.dir;
    bool has_committed = view->graph->settings.checkpoint_interval_ms > 0 ? job->nckpts > 0 : job->attempt > 0 || job->state == WEIR_META_LIVE;
    if (began_with != NULL && !has_committed) {
        struct weir_release_start start = in_folder(began_with, WEIR_RELEASE_BY_REWIND, arena);
        start.twice = tell_eager_sinks(job, view->graph, arena);
        add(&starts, start);
    } else if (began_with != NULL) {
        add_stale(&starts, began_with, arena);
    }
    for (size_t i = line == NULL ? 0 : line->count; i-- > 0;) {
        const struct weir_ha_release *release = &line->items[i].record;
        if (release->status == WEIR_RELEASE_STARTED && release->stop_dir[0] != '\0') {
            add_stale(&starts, release->stop_dir, arena);
        } else if (release->status == WEIR_RELEASE_STARTED && release->start_dir[0] != '\0') {
            add_stale(&starts, release->start_dir, arena);
        }
    }
    if (starts.count == 0 && failed_before_publishing(job, view->graph)) {
        add(&starts, (struct weir_release_start){.from = WEIR_RELEASE_FROM_NOTHING, .way = WEIR_RELEASE_BY_CANCEL,
                                                 .reads = "from each table's configured start position, since the job has published nothing"});
    }
    return starts;
}
