#include "jobmanager/rest/jobs/rest_waits.h"

#include "common/base/buf.h"
#include "common/catalog/connector_desc.h"
#include "jobmanager/steps/step_words.h"
#include "jobmanager/why/window_waits.h"

#include <inttypes.h>
#include <jansson.h>

static uint32_t quiet_partitions(const struct weir_job_view *job, const struct weir_task_view *task)
{
    const struct weir_table_spec *table = job->graph->vertices[task->vertex].ops[0]->u.io.table;
    return task->counters.quiet_partitions > 0 && weir_topic_of(table) != NULL ? task->counters.quiet_partitions : 0;
}

static json_t *describe(const struct weir_job_view *job, const struct weir_vertex *vertex, struct weir_window_wait wait)
{
    uint32_t partition = wait.task->counters.quiet_partition;
    const struct weir_table_spec *table = job->graph->vertices[wait.task->vertex].ops[0]->u.io.table;
    const char *topic = weir_topic_of(table);
    int64_t timeout_ms = weir_connector_idle_timeout_ms(table, job->graph->settings.idle_timeout_ms);
    struct weir_step_words words;
    weir_step_words(vertex, &words);
    struct weir_buf text = {0};
    weir_buf_put_fmt(&text, "the windows of \"%s\" wait for partition %" PRIu32 " of topic %s", words.name, partition, topic);
    if (wait.splits > 1) {
        weir_buf_put_fmt(&text, " and %" PRIu64 " more", wait.splits - 1);
    }
    weir_buf_put_str(&text, ", where no records come; ");
    if (weir_has_program_watermarks(job, wait.task)) {
        weir_buf_put_str(&text, "use WatermarkStrategy.withIdleness to continue without such partitions");
    } else if (timeout_ms > 0) {
        weir_buf_put_fmt(&text, "they continue after table.exec.source.idle-timeout (%" PRId64 " ms)", timeout_ms);
    } else {
        weir_buf_put_str(&text, "set table.exec.source.idle-timeout to continue without such partitions");
    }
    json_t *object = json_pack("{s:s, s:s, s:I, s:I, s:s%}", "vertex", vertex->id, "topic", topic, "partition",
                               (json_int_t)partition, "partitions", (json_int_t)wait.splits, "message",
                               (const char *)text.data, text.len);
    weir_buf_fini(&text);
    return object;
}

json_t *weir_rest_waits(const struct weir_job_view *job)
{
    json_t *waits = json_array();
    for (uint32_t v = 0; job->state == WEIR_JOB_RUNNING && job->graph != NULL && v < job->graph->nvertices; v++) {
        struct weir_window_wait wait = weir_window_wait(job, v, quiet_partitions);
        if (wait.task != NULL) {
            json_array_append_new(waits, describe(job, &job->graph->vertices[v], wait));
        }
    }
    return waits;
}
