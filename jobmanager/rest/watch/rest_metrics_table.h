/* The names and values of all metrics (rest_metrics_table.def). Pure; any thread. */
#ifndef WEIR_JOBMANAGER_REST_WATCH_REST_METRICS_TABLE_H
#define WEIR_JOBMANAGER_REST_WATCH_REST_METRICS_TABLE_H

#include "common/base/buf.h"
#include "jobmanager/alerts/alert_judge.h"
#include "jobmanager/rest/cluster/rest_cluster.h"

/* What a metric is measured of. SOURCE and SINK are the tasks that begin or end with one. */
enum weir_metric_scope {
    WEIR_METRIC_JOBMANAGER,
    WEIR_METRIC_JOB,
    WEIR_METRIC_TASKMANAGER,
    WEIR_METRIC_TASK,
    WEIR_METRIC_SOURCE,
    WEIR_METRIC_SINK,
    WEIR_METRIC_TABLE,
    WEIR_METRIC_FUNCTION,
    WEIR_METRIC_SCOPE_COUNT_,
};

/* What the leader knows beyond its jobs and TaskManagers. */
struct weir_metric_leader {
    struct weir_alert_counts counts;
    struct weir_process_sample process;
    uint32_t unreachable_jobmanagers, firing_alerts, owed_alerts;
    int64_t certificate_ends_ms; /* wall; 0: it has none */
};

/* One thing that is measured. Only the members that its scope needs are set; a task or table has its job. */
struct weir_metric_subject {
    int64_t now_ms; /* wall */
    const struct weir_rest_cluster *cluster;
    const struct weir_metric_leader *leader;
    const struct weir_tm_view *tm;
    const struct weir_job_view *job;
    const struct weir_task_view *task;
    uint32_t subtasks; /* so many tasks from `task` on are a vertex, and are measured together; 0: only `task` is */
    const struct weir_table_health *table;
    const char *function; /* the name of one that the job calls */
};

struct weir_metric {
    enum weir_metric_scope scope;
    const char *owner; /* "flink" or "weir" */
    const char *name;  /* as in Flink's paths: "Status.CPU.Load" */
    const char *help;
    long double (*value)(const struct weir_metric_subject *of); /* holds every 64-bit integer exactly; NAN: there is none */
};

/* Ends with a NULL name. */
extern const struct weir_metric weir_metrics[];

/* The operator that a metric of that scope measures in a task: its source or its sink. NULL if the
 * task has none, or the scope is another one. */
const struct weir_opspec *weir_metric_operator(enum weir_metric_scope scope, const struct weir_metric_subject *of);

/* The metric's value; for a vertex, that of its subtasks combined. */
long double weir_metric_measure(const struct weir_metric *metric, const struct weir_metric_subject *of);

/* Appends the name that Prometheus sees: "flink_taskmanager_Status_CPU_Load". */
void weir_metric_put_name(const struct weir_metric *metric, struct weir_buf *out);
void weir_metric_put_label(struct weir_slice name, struct weir_slice value, struct weir_buf *out); /* name="value", escaped */

/* Appends a value that is not NAN: a whole number with all its digits, another with seven. */
void weir_metric_put_value(long double value, struct weir_buf *out);

#endif
