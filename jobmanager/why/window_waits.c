#include "jobmanager/why/window_waits.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/plan/hosted_vertex.h"
#include "common/plan/spec_fire.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_process.h"
#include "common/plan/spec_rank.h"

const char *weir_topic_of(const struct weir_table_spec *table)
{
    const char *topic = weir_table_option(table, "topic");
    return topic != NULL ? topic : weir_table_option(table, "topic-pattern");
}

static bool follows_wall_clock(const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        if (vertex->ops[i]->tag == WEIR_OP_PROCTIME) {
            return true;
        }
    }
    return false;
}

/* For each vertex: true if its event time reaches the vertex `last`. The caller frees it. */
static bool *upstream_copy(const struct weir_jobgraph *graph, uint32_t last)
{
    weir_assert(last < graph->nvertices);
    bool *upstream = weir_calloc(graph->nvertices, sizeof(*upstream));
    upstream[last] = true;
    for (uint32_t v = last + 1; v-- > 0;) { /* vertices are in topological order */
        upstream[v] = upstream[v] && !follows_wall_clock(&graph->vertices[v]);
        for (uint32_t i = 0; upstream[v] && i < graph->vertices[v].ninputs; i++) {
            upstream[graph->edges[graph->vertices[v].inputs[i]].from] = true;
        }
    }
    return upstream;
}

/* Numbers the window ends, and returns the number of the last one that the watermark fires. */
static int64_t last_fired(const struct weir_window_spec *window, int64_t watermark_ms)
{
    weir_assert(window->slide_ms > 0);
    int64_t since_ms;
    if (watermark_ms == INT64_MIN ||
        __builtin_sub_overflow(watermark_ms, window->offset_ms + window->size_ms - 1, &since_ms)) {
        return watermark_ms < 0 ? INT64_MIN : INT64_MAX;
    }
    return since_ms / window->slide_ms - (since_ms % window->slide_ms < 0);
}

static bool is_source(const struct weir_job_view *job, const struct weir_task_view *task)
{
    return job->graph->vertices[task->vertex].ops[0]->tag == WEIR_OP_SOURCE;
}

bool weir_has_program_watermarks(const struct weir_job_view *job, const struct weir_task_view *task)
{
    const struct weir_vertex *vertex = &job->graph->vertices[task->vertex];
    return weir_hosted_in(vertex) != NULL && is_source(job, task) && !vertex->ops[0]->u.io.table->has_watermark;
}

/* A chain without a source reports its timer as the leading watermark (taskmanager/operators/user/hosted_progress.h). */
int64_t weir_hosted_timer_ms(const struct weir_job_view *job, const struct weir_task_view *task)
{
    bool has_timer = task->state == WEIR_TASK_RUNNING && task->counters.leading_watermark_ms != 0 && !is_source(job, task) &&
                     weir_hosted_in(&job->graph->vertices[task->vertex]) != NULL;
    return has_timer ? task->counters.leading_watermark_ms : INT64_MAX;
}

/* `window` is NULL for a hosted chain, which waits for its next timer instead. */
static struct weir_window_wait find_wait(const struct weir_job_view *job, uint32_t vertex, const struct weir_window_spec *window,
                                         weir_quiet_splits_fn *quiet_splits)
{
    bool *upstream = upstream_copy(job->graph, vertex);
    struct weir_window_wait wait = {.leading_ms = INT64_MIN};
    int64_t timer_ms = INT64_MAX;
    for (uint32_t i = 0; i < job->ntasks; i++) {
        if (job->tasks[i].vertex == vertex && weir_hosted_timer_ms(job, &job->tasks[i]) < timer_ms) {
            timer_ms = weir_hosted_timer_ms(job, &job->tasks[i]);
        }
        int64_t task_ms = job->tasks[i].counters.leading_watermark_ms;
        if (upstream[job->tasks[i].vertex] && is_source(job, &job->tasks[i]) && task_ms != 0 && task_ms > wait.leading_ms) {
            wait.leading_ms = task_ms;
        }
    }
    for (uint32_t i = 0; i < job->ntasks; i++) {
        const struct weir_task_view *task = &job->tasks[i];
        if (!upstream[task->vertex] || task->state != WEIR_TASK_RUNNING || !is_source(job, task)) {
            continue;
        }
        uint32_t quiet = quiet_splits(job, task);
        bool holds_back = window != NULL ? last_fired(window, task->counters.watermark_ms) < last_fired(window, wait.leading_ms)
                                         : timer_ms < INT64_MAX && task->counters.watermark_ms < timer_ms && timer_ms <= wait.leading_ms;
        if (quiet == 0 || !holds_back) {
            continue;
        }
        wait.splits += quiet;
        if (wait.task == NULL || task->counters.watermark_ms < wait.task->counters.watermark_ms) {
            wait.task = task;
        }
    }
    weir_free(upstream);
    return wait;
}

const struct weir_window_spec *weir_windows_of(const struct weir_opspec *op)
{
    static const struct weir_window_spec seconds = {.size_ms = 1000, .slide_ms = 1000};
    if (op->tag == WEIR_OP_WINDOW_AGG) {
        return &op->u.agg.window;
    }
    bool waits = op->tag == WEIR_OP_SESSION_AGG || op->tag == WEIR_OP_LIVE_SESSIONS || op->tag == WEIR_OP_TIME_SORT || op->tag == WEIR_OP_AS_OF ||
                 (op->tag == WEIR_OP_FIRE && ((const struct weir_fire_spec *)op->u.own)->early_delay_ms == WEIR_FIRE_NEVER) ||
                 (op->tag == WEIR_OP_JOIN && ((const struct weir_join_spec *)op->u.own)->final) ||
                 (weir_op_is_process(op) && weir_process_is_ordered(op->u.own)) ||
                 (op->tag == WEIR_OP_RANK && ((const struct weir_rank_spec *)op->u.own)->emit == WEIR_RANK_AT_WINDOW_END);
    return waits ? &seconds : NULL;
}

struct weir_window_wait weir_window_wait(const struct weir_job_view *job, uint32_t vertex, weir_quiet_splits_fn *quiet_splits)
{
    struct weir_window_wait wait = {0};
    for (uint32_t i = 0; wait.task == NULL && i < job->graph->vertices[vertex].nops; i++) {
        const struct weir_window_spec *window = weir_windows_of(job->graph->vertices[vertex].ops[i]);
        if (window != NULL || weir_hosted_of(job->graph->vertices[vertex].ops[i]) != NULL) {
            wait = find_wait(job, vertex, window, quiet_splits);
        }
    }
    return wait;
}
