#include "jobmanager/rest/rest_waits.h"

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/mem.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_rank.h"
#include "common/catalog/connector_desc.h"

#include <inttypes.h>
#include <jansson.h>

struct wait {
    const struct weir_task_view *task; /* the source that is furthest behind; NULL: no wait */
    uint64_t partitions;
};

/* The topic of the task's quiet partitions, or NULL if it has none. */
static const char *quiet_topic(const struct weir_job_view *job, const struct weir_task_view *task)
{
    if (task->state != WEIR_TASK_RUNNING || task->counters.quiet_partitions == 0) {
        return NULL;
    }
    const struct weir_opspec *head = job->graph->vertices[task->vertex].ops[0];
    if (head->tag != WEIR_OP_SOURCE) {
        return NULL;
    }
    const char *topic = weir_table_option(head->u.io.table, "topic");
    return topic != NULL ? topic : weir_table_option(head->u.io.table, "topic-pattern");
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

static struct wait find_wait(const struct weir_job_view *job, uint32_t vertex, const struct weir_window_spec *window)
{
    bool *upstream = upstream_copy(job->graph, vertex);
    int64_t leading_ms = INT64_MIN;
    for (uint32_t i = 0; i < job->ntasks; i++) {
        int64_t task_ms = job->tasks[i].counters.leading_watermark_ms;
        if (upstream[job->tasks[i].vertex] && task_ms != 0 && task_ms > leading_ms) {
            leading_ms = task_ms;
        }
    }
    struct wait wait = {0};
    for (uint32_t i = 0; i < job->ntasks; i++) {
        const struct weir_task_view *task = &job->tasks[i];
        if (!upstream[task->vertex] || quiet_topic(job, task) == NULL ||
            last_fired(window, task->counters.watermark_ms) >= last_fired(window, leading_ms)) {
            continue;
        }
        wait.partitions += task->counters.quiet_partitions;
        if (wait.task == NULL || task->counters.watermark_ms < wait.task->counters.watermark_ms) {
            wait.task = task;
        }
    }
    weir_free(upstream);
    return wait;
}

static json_t *describe(const struct weir_job_view *job, const struct weir_vertex *vertex, struct wait wait)
{
    const char *topic = quiet_topic(job, wait.task);
    uint32_t partition = wait.task->counters.quiet_partition;
    const struct weir_table_spec *table = job->graph->vertices[wait.task->vertex].ops[0]->u.io.table;
    int64_t timeout_ms = weir_connector_idle_timeout_ms(table, job->graph->settings.idle_timeout_ms);
    struct weir_buf text = {0};
    weir_buf_put_fmt(&text, "the windows of \"%s\" wait for partition %" PRIu32 " of topic %s", vertex->name, partition, topic);
    if (wait.partitions > 1) {
        weir_buf_put_fmt(&text, " and %" PRIu64 " more", wait.partitions - 1);
    }
    weir_buf_put_str(&text, ", where no records come; ");
    if (timeout_ms > 0) {
        weir_buf_put_fmt(&text, "they go on after table.exec.source.idle-timeout (%" PRId64 " ms)", timeout_ms);
    } else {
        weir_buf_put_str(&text, "set table.exec.source.idle-timeout to go on without such partitions");
    }
    json_t *object = json_pack("{s:s, s:s, s:I, s:I, s:s%}", "vertex", vertex->id, "topic", topic, "partition",
                               (json_int_t)partition, "partitions", (json_int_t)wait.partitions, "message",
                               (const char *)text.data, text.len);
    weir_buf_fini(&text);
    return object;
}

/* The windows at whose ends the operator emits rows, or NULL if it does not wait for the watermark.
 * One that may emit at any time counts as having a window for each second. */
static const struct weir_window_spec *windows_of(const struct weir_opspec *op)
{
    static const struct weir_window_spec seconds = {.size_ms = 1000, .slide_ms = 1000};
    if (op->tag == WEIR_OP_WINDOW_AGG) {
        return &op->u.agg.window;
    }
    bool waits = op->tag == WEIR_OP_SESSION_AGG || op->tag == WEIR_OP_TIME_SORT || op->tag == WEIR_OP_AS_OF ||
                 (op->tag == WEIR_OP_JOIN && ((const struct weir_join_spec *)op->u.own)->final) ||
                 (op->tag == WEIR_OP_RANK && ((const struct weir_rank_spec *)op->u.own)->emit == WEIR_RANK_AT_WINDOW_END);
    return waits ? &seconds : NULL;
}

json_t *weir_rest_waits(const struct weir_job_view *job)
{
    json_t *waits = json_array();
    for (uint32_t v = 0; job->state == WEIR_JOB_RUNNING && job->graph != NULL && v < job->graph->nvertices; v++) {
        const struct weir_vertex *vertex = &job->graph->vertices[v];
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_window_spec *window = windows_of(vertex->ops[i]);
            struct wait wait = window != NULL ? find_wait(job, v, window) : (struct wait){0};
            if (wait.task != NULL) {
                json_array_append_new(waits, describe(job, vertex, wait));
                break;
            }
        }
    }
    return waits;
}
