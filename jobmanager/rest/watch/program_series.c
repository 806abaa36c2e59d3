#include "jobmanager/rest/watch/program_series.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/json/json.h"
#include "jobmanager/rest/watch/rest_metrics_table.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

struct weir_program_value {
    struct weir_buf series; /* the name and the labels */
    size_t name_bytes;
    double value;
};

static bool is_name(struct weir_slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '_' && !isalpha(text.data[i]) && (i == 0 || !isdigit(text.data[i]))) {
            return false;
        }
    }
    return text.len > 0;
}

static bool is_label_of_task(struct weir_slice name)
{
    static const char *const names[] = {"job_id",        "job_name",         "task_id", "task_name",
                                        "subtask_index", "task_attempt_num", "tm_id",   "__name__"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (weir_slice_cmp(name, weir_slice_str(names[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* The names must ascend, so none occurs twice. */
static bool read_labels(struct weir_reader *in, struct weir_buf *out)
{
    bool are_valid = true;
    struct weir_slice previous = weir_slice_str("");
    for (uint32_t left = weir_read_u32(in); left > 0 && !in->failed; left--) {
        struct weir_slice name = weir_read_bytes(in);
        struct weir_slice value = weir_read_bytes(in);
        are_valid = are_valid && is_name(name) && weir_slice_cmp(previous, name) < 0 && !is_label_of_task(name) && weir_utf8_valid(value);
        if (are_valid) {
            weir_buf_put_u8(out, ',');
            weir_metric_put_label(name, value, out);
        }
        previous = name;
    }
    return are_valid && !in->failed;
}

void weir_program_series_add(struct weir_program_series *series, struct weir_slice task_labels, struct weir_slice metrics)
{
    static const char prefix[] = "flink_taskmanager_job_task_";
    struct weir_reader in = weir_reader(metrics);
    while (in.rest.len > 0 && !in.failed) {
        struct weir_slice name = weir_read_bytes(&in);
        uint64_t bits = weir_read_u64(&in);
        struct weir_program_value one = {.name_bytes = name.len};
        memcpy(&one.value, &bits, sizeof(bits));
        weir_buf_put_slice(&one.series, name);
        weir_buf_put_slice(&one.series, task_labels);
        if (read_labels(&in, &one.series) && is_name(name) && name.len > strlen(prefix) && memcmp(name.data, prefix, strlen(prefix)) == 0 &&
            isfinite(one.value)) {
            series->values = weir_vec_grow(series->values, &series->cap, sizeof(one), series->count + 1);
            series->values[series->count++] = one;
        } else {
            weir_buf_fini(&one.series);
        }
    }
}

static struct weir_slice name_of(const struct weir_program_value *value)
{
    return weir_slice(value->series.data, value->name_bytes);
}

static int compare_values(const void *left, const void *right)
{
    const struct weir_program_value *a = left, *b = right;
    return weir_slice_cmp(weir_buf_slice(&a->series), weir_buf_slice(&b->series));
}

static bool is_built_in(struct weir_slice name)
{
    struct weir_buf own = {0};
    bool is_found = false;
    for (const struct weir_metric *metric = weir_metrics; metric->name != NULL && !is_found; metric++) {
        weir_buf_clear(&own);
        weir_metric_put_name(metric, &own);
        is_found = weir_slice_cmp(weir_buf_slice(&own), name) == 0;
    }
    weir_buf_fini(&own);
    return is_found;
}

void weir_program_series_put(struct weir_program_series *series, struct weir_buf *out)
{
    if (series->count > 0) {
        qsort(series->values, series->count, sizeof(*series->values), compare_values);
    }
    const char *suffix = "";
    for (size_t i = 0; i < series->count; i++) {
        const struct weir_program_value *one = &series->values[i];
        struct weir_slice name = name_of(one);
        if (i == 0 || weir_slice_cmp(name, name_of(one - 1)) != 0) {
            suffix = is_built_in(name) ? "_program" : "";
            weir_buf_put_fmt(out, "# HELP %.*s%s a metric of a Flink program\n# TYPE %.*s%s gauge\n", WEIR_SLICE_ARG(name), suffix,
                             WEIR_SLICE_ARG(name), suffix);
        } else if (compare_values(one, one - 1) == 0) {
            continue;
        }
        weir_buf_put_fmt(out, "%.*s%s", WEIR_SLICE_ARG(name), suffix);
        weir_buf_put(out, one->series.data + name.len, one->series.len - name.len);
        weir_buf_put_fmt(out, "} %.17g\n", one->value);
    }
}

void weir_program_series_fini(struct weir_program_series *series)
{
    for (size_t i = 0; i < series->count; i++) {
        weir_buf_fini(&series->values[i].series);
    }
    weir_free(series->values);
}
