#include "jobmanager/steps/step_figures.h"

#include <math.h>

const char *weir_figure_name(enum weir_figure figure)
{
    static const char *const names[] = {
#define X(id, name) name,
        WEIR_FIGURES(X)
#undef X
    };
    return names[figure];
}

static uint32_t first_task_from(const struct weir_job_view *job, uint32_t vertex)
{
    uint32_t low = 0;
    uint32_t high = job->ntasks;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (job->tasks[middle].vertex < vertex) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct weir_task_view *weir_step_tasks(const struct weir_job_view *job, uint32_t vertex, uint32_t *out_count)
{
    uint32_t first = first_task_from(job, vertex);
    *out_count = first_task_from(job, vertex + 1) - first;
    return *out_count > 0 ? job->tasks + first : NULL;
}

int64_t weir_step_watermark_ms(const struct weir_task_view *tasks, uint32_t count)
{
    int64_t least = INT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        if (tasks[i].state == WEIR_TASK_RUNNING && tasks[i].counters.watermark_ms < least) {
            least = tasks[i].counters.watermark_ms;
        }
    }
    return least == INT64_MAX ? INT64_MIN : least;
}

static struct weir_figures unknown_figures(void)
{
    struct weir_figures figures;
    for (int f = 0; f < WEIR_FIGURE_COUNT_; f++) {
        figures.of[f] = NAN;
    }
    return figures;
}

/* Adds a figure to a sum. Either may be unknown. */
static void add(float *sum, float figure)
{
    if (!isnan(figure)) {
        *sum = isnan(*sum) ? figure : *sum + figure;
    }
}

static float behind_ms(int64_t watermark_ms, int64_t now_ms)
{
    if (watermark_ms < now_ms - WEIR_BEHIND_MS_MAX || watermark_ms > now_ms + WEIR_BEHIND_MS_MAX) {
        return NAN;
    }
    return watermark_ms < now_ms ? (float)(now_ms - watermark_ms) : 0;
}

struct weir_figures weir_step_figures(const struct weir_task_view *tasks, uint32_t count, int64_t now_ms)
{
    struct weir_figures figures = unknown_figures();
    float *of = figures.of;
    uint32_t known = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_task_rates *rates = &tasks[i].rates;
        if (tasks[i].state != WEIR_TASK_RUNNING) {
            continue;
        }
        add(&of[WEIR_FIGURE_STATE], (float)tasks[i].counters.state_bytes);
        if (!rates->known) {
            continue;
        }
        known++;
        float busy = rates->busy + rates->connector;
        add(&of[WEIR_FIGURE_RECORDS_IN], rates->records_in);
        add(&of[WEIR_FIGURE_RECORDS_OUT], rates->records_out);
        add(&of[WEIR_FIGURE_BYTES_IN], rates->bytes_in);
        add(&of[WEIR_FIGURE_BYTES_OUT], rates->bytes_out);
        add(&of[WEIR_FIGURE_LATE], rates->late);
        add(&of[WEIR_FIGURE_SKIPPED], rates->skipped);
        add(&of[WEIR_FIGURE_BUSY], busy);
        add(&of[WEIR_FIGURE_WAITING], rates->backpressured);
        of[WEIR_FIGURE_BUSY_MAX] = fmaxf(of[WEIR_FIGURE_BUSY_MAX], busy); /* fmaxf and fminf pass over a NAN */
        of[WEIR_FIGURE_BUSY_MIN] = fminf(of[WEIR_FIGURE_BUSY_MIN], busy);
    }
    if (known > 0) {
        of[WEIR_FIGURE_BUSY] /= (float)known;
        of[WEIR_FIGURE_WAITING] /= (float)known;
    }
    of[WEIR_FIGURE_BEHIND] = behind_ms(weir_step_watermark_ms(tasks, count), now_ms);
    return figures;
}

struct weir_figures weir_job_figures(const struct weir_job_view *job, int64_t now_ms, uint32_t *out_busiest)
{
    static const enum weir_figure summed[] = {WEIR_FIGURE_LATE, WEIR_FIGURE_SKIPPED, WEIR_FIGURE_STATE};
    static const enum weir_figure greatest[] = {WEIR_FIGURE_BUSY, WEIR_FIGURE_WAITING, WEIR_FIGURE_BEHIND, WEIR_FIGURE_BUSY_MAX};
    struct weir_figures figures = unknown_figures();
    float *of = figures.of;
    *out_busiest = UINT32_MAX;
    for (uint32_t v = 0; job->graph != NULL && v < job->graph->nvertices; v++) {
        const struct weir_vertex *vertex = &job->graph->vertices[v];
        uint32_t count;
        const struct weir_task_view *tasks = weir_step_tasks(job, v, &count);
        struct weir_figures step = weir_step_figures(tasks, count, now_ms);
        if (vertex->ops[0]->tag == WEIR_OP_SOURCE) {
            add(&of[WEIR_FIGURE_RECORDS_IN], step.of[WEIR_FIGURE_RECORDS_IN]);
            add(&of[WEIR_FIGURE_BYTES_IN], step.of[WEIR_FIGURE_BYTES_IN]);
        }
        if (vertex->ops[vertex->nops - 1]->tag == WEIR_OP_SINK) {
            add(&of[WEIR_FIGURE_RECORDS_OUT], step.of[WEIR_FIGURE_RECORDS_OUT]);
            add(&of[WEIR_FIGURE_BYTES_OUT], step.of[WEIR_FIGURE_BYTES_OUT]);
        }
        float busy = step.of[WEIR_FIGURE_BUSY_MAX];
        if (!isnan(busy) && (*out_busiest == UINT32_MAX || busy > of[WEIR_FIGURE_BUSY_MAX])) {
            *out_busiest = v;
        }
        for (size_t i = 0; i < sizeof(summed) / sizeof(summed[0]); i++) {
            add(&of[summed[i]], step.of[summed[i]]);
        }
        for (size_t i = 0; i < sizeof(greatest) / sizeof(greatest[0]); i++) {
            of[greatest[i]] = fmaxf(of[greatest[i]], step.of[greatest[i]]);
        }
        of[WEIR_FIGURE_BUSY_MIN] = fminf(of[WEIR_FIGURE_BUSY_MIN], step.of[WEIR_FIGURE_BUSY_MIN]);
    }
    return figures;
}
