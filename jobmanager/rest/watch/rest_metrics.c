#include "jobmanager/rest/watch/rest_metrics.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/expr/spec_function.h"
#include "common/plan/table_health.h"
#include "jobmanager/rest/watch/program_series.h"

#include <inttypes.h>
#include <math.h>

/* A subject with its labels, which are written once and used by all metrics of its scope. */
struct labelled {
    struct weir_metric_subject subject;
    size_t labels_start, labels_end; /* in exposition.labels */
};

struct exposition {
    struct {
        struct labelled *items;
        size_t count, cap;
    } scopes[WEIR_METRIC_SCOPE_COUNT_];
    struct weir_buf labels;
};

static void put_label(struct weir_buf *out, const char *separator, const char *name, const char *value)
{
    weir_buf_put_str(out, separator);
    weir_metric_put_label(weir_slice_str(name), weir_slice_str(value != NULL ? value : ""), out);
}

static void put_task_labels(struct weir_buf *out, enum weir_metric_scope scope, const struct weir_metric_subject *of)
{
    const struct weir_jobgraph *graph = of->job->graph;
    bool known = graph != NULL && of->task->vertex < graph->nvertices;
    put_label(out, ",", "task_id", known ? graph->vertices[of->task->vertex].id : "");
    put_label(out, ",", "task_name", known ? graph->vertices[of->task->vertex].name : "");
    if (of->subtasks == 0) {
        weir_buf_put_fmt(out, ",subtask_index=\"%" PRIu32 "\",task_attempt_num=\"%" PRIu32 "\"", of->task->subtask, of->task->attempt);
        put_label(out, ",", "tm_id", of->task->tm_id);
    }
    const struct weir_opspec *op = weir_metric_operator(scope, of);
    if (op != NULL) {
        put_label(out, ",", "operator_name", op->name);
    }
}

static void put_labels(struct weir_buf *out, enum weir_metric_scope scope, const struct weir_metric_subject *of)
{
    if (of->tm != NULL) {
        put_label(out, "{", "tm_id", of->tm->id);
        weir_buf_put_u8(out, '}');
    }
    if (of->job == NULL) {
        return;
    }
    put_label(out, "{", "job_id", of->job->id);
    put_label(out, ",", "job_name", of->job->name);
    if (of->task != NULL) {
        put_task_labels(out, scope, of);
    }
    if (of->function != NULL) {
        put_label(out, ",", "function", of->function);
    }
    if (of->table != NULL) {
        put_label(out, ",", "table", of->table->table);
        put_label(out, ",", "system", of->table->system);
        put_label(out, ",", "server", of->table->server);
    }
    weir_buf_put_u8(out, '}');
}

static void add_subject(struct exposition *all, enum weir_metric_scope scope, struct weir_metric_subject subject)
{
    size_t start = all->labels.len;
    put_labels(&all->labels, scope, &subject);
    weir_buf_put_u8(&all->labels, ' ');
    size_t idx = all->scopes[scope].count++;
    all->scopes[scope].items = weir_vec_grow(all->scopes[scope].items, &all->scopes[scope].cap, sizeof(struct labelled), idx + 1);
    all->scopes[scope].items[idx] = (struct labelled){subject, start, all->labels.len};
}

static void add_functions(struct exposition *all, const struct weir_job_view *job, int64_t now_ms)
{
    for (uint32_t i = 0; job->graph != NULL && i < job->graph->nuser_calls; i++) {
        const char *name = job->graph->user_calls[i]->def.name;
        uint32_t first = 0;
        while (strcmp(job->graph->user_calls[first]->def.name, name) != 0) {
            first++;
        }
        if (first == i) {
            add_subject(all, WEIR_METRIC_FUNCTION, (struct weir_metric_subject){.now_ms = now_ms, .job = job, .function = name});
        }
    }
}

static void add_job(struct exposition *all, const struct weir_job_view *job, enum weir_metrics_level level, int64_t now_ms)
{
    add_subject(all, WEIR_METRIC_JOB, (struct weir_metric_subject){.now_ms = now_ms, .job = job});
    add_functions(all, job, now_ms);
    for (uint32_t i = 0; i < job->nhealth; i++) {
        add_subject(all, WEIR_METRIC_TABLE, (struct weir_metric_subject){.now_ms = now_ms, .job = job, .table = &job->health[i]});
    }
    for (uint32_t i = 0; level != WEIR_METRICS_BY_JOB && i < job->ntasks; i++) {
        struct weir_metric_subject task = {.now_ms = now_ms, .job = job, .task = &job->tasks[i]};
        if (level == WEIR_METRICS_BY_VERTEX) {
            for (task.subtasks = 1; i + 1 < job->ntasks && job->tasks[i + 1].vertex == task.task->vertex; i++) {
                task.subtasks++;
            }
        }
        for (enum weir_metric_scope scope = WEIR_METRIC_TASK; scope <= WEIR_METRIC_SINK; scope++) {
            if (scope == WEIR_METRIC_TASK || weir_metric_operator(scope, &task) != NULL) {
                add_subject(all, scope, task);
            }
        }
    }
}

/* All are gauges, as Flink's reporter types them: a restart sets the counters back. */
static void put_metric(const struct exposition *all, const struct weir_metric *metric, struct weir_buf *out)
{
    struct weir_buf name = {0};
    weir_metric_put_name(metric, &name);
    size_t start = out->len;
    for (size_t i = 0; i < all->scopes[metric->scope].count; i++) {
        const struct labelled *item = &all->scopes[metric->scope].items[i];
        long double value = weir_metric_measure(metric, &item->subject);
        if (isnan(value)) {
            continue;
        }
        if (out->len == start) {
            weir_buf_put_fmt(out, "# HELP %.*s %s\n# TYPE %.*s gauge\n", WEIR_SLICE_ARG(weir_buf_slice(&name)), metric->help,
                             WEIR_SLICE_ARG(weir_buf_slice(&name)));
        }
        weir_buf_put_slice(out, weir_buf_slice(&name));
        weir_buf_put(out, all->labels.data + item->labels_start, item->labels_end - item->labels_start);
        weir_metric_put_value(value, out);
        weir_buf_put_u8(out, '\n');
    }
    weir_buf_fini(&name);
}

static void put_program_metrics(const struct exposition *all, struct weir_buf *out)
{
    struct weir_program_series series = {0};
    for (size_t i = 0; i < all->scopes[WEIR_METRIC_TASK].count; i++) {
        const struct labelled *item = &all->scopes[WEIR_METRIC_TASK].items[i];
        const struct weir_task_view *task = item->subject.task;
        if (item->subject.subtasks == 0 && task->state == WEIR_TASK_RUNNING && task->sample != NULL) {
            size_t open_bytes = item->labels_end - item->labels_start - strlen("} ");
            weir_program_series_add(&series, weir_slice(all->labels.data + item->labels_start, open_bytes), task->sample->program_metrics);
        }
    }
    weir_program_series_put(&series, out);
    weir_program_series_fini(&series);
}

void weir_rest_metrics_put(const struct weir_metric_subject *whole, enum weir_metrics_level level, struct weir_buf *out)
{
    const struct weir_rest_cluster *cluster = whole->cluster;
    struct exposition all = {0};
    add_subject(&all, WEIR_METRIC_JOBMANAGER, *whole);
    for (uint32_t i = 0; i < cluster->ntms; i++) {
        add_subject(&all, WEIR_METRIC_TASKMANAGER, (struct weir_metric_subject){.now_ms = whole->now_ms, .tm = &cluster->tms[i]});
    }
    for (uint32_t i = 0; i < cluster->njobs; i++) {
        add_job(&all, &cluster->jobs[i], level, whole->now_ms);
    }
    for (const struct weir_metric *metric = weir_metrics; metric->name != NULL; metric++) {
        put_metric(&all, metric, out);
    }
    put_program_metrics(&all, out);
    for (int scope = 0; scope < WEIR_METRIC_SCOPE_COUNT_; scope++) {
        weir_free(all.scopes[scope].items);
    }
    weir_buf_fini(&all.labels);
}
