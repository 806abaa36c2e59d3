#include "jobmanager/rest/watch/program_series.h"

#include <check.h>

#define TASK "flink_taskmanager_job_task_"
#define OPERATOR TASK "operator_"

static void put_metric(const char *name, double value, const char *label, const char *text, struct weir_buf *out)
{
    weir_buf_put_bytes(out, weir_slice_str(name));
    weir_buf_put(out, &value, sizeof(value));
    weir_buf_put_u32(out, 1);
    weir_buf_put_bytes(out, weir_slice_str(label));
    weir_buf_put_bytes(out, weir_slice_str(text));
}

START_TEST(only_valid_series_are_written_and_each_once)
{
    struct weir_buf metrics = {0}, page = {0};
    put_metric(OPERATOR "seen", 0.5, "kind", "a\"\n", &metrics);
    put_metric(OPERATOR "seen", 0.5, "kind", "a\"\n", &metrics);
    put_metric(TASK "numRecordsIn", 3, "kind", "", &metrics);
    put_metric(OPERATOR "seen} 1\nup{", 1, "kind", "", &metrics);
    put_metric(OPERATOR "seen", 1, "job_id", "other", &metrics);
    put_metric(OPERATOR "seen", 1, "9", "", &metrics);
    put_metric(OPERATOR "seen", 1, "kind", "\xff", &metrics);
    put_metric("flink_jobmanager_numRunningJobs", 1, "kind", "", &metrics);
    put_metric(OPERATOR "truncated", 1, "kind", "text", &metrics);
    struct weir_program_series series = {0};
    weir_program_series_add(&series, weir_slice_str("{job_id=\"2\""), weir_slice(metrics.data, metrics.len - 1));
    weir_program_series_add(&series, weir_slice_str("{job_id=\"1\""), weir_slice(metrics.data, metrics.len - 1));
    weir_program_series_put(&series, &page);
    weir_buf_put_u8(&page, 0);
    ck_assert_str_eq((const char *)page.data,
                     "# HELP " TASK "numRecordsIn_program a metric of a Flink program\n"
                     "# TYPE " TASK "numRecordsIn_program gauge\n" TASK "numRecordsIn_program{job_id=\"1\",kind=\"\"} 3\n" TASK
                     "numRecordsIn_program{job_id=\"2\",kind=\"\"} 3\n"
                     "# HELP " OPERATOR "seen a metric of a Flink program\n"
                     "# TYPE " OPERATOR "seen gauge\n" OPERATOR "seen{job_id=\"1\",kind=\"a\\\"\\n\"} 0.5\n" OPERATOR
                     "seen{job_id=\"2\",kind=\"a\\\"\\n\"} 0.5\n");
    weir_program_series_fini(&series);
    weir_buf_fini(&metrics);
    weir_buf_fini(&page);
}
END_TEST

Suite *program_series_suite(void);
Suite *program_series_suite(void)
{
    Suite *suite = suite_create("program_series");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, only_valid_series_are_written_and_each_once);
    suite_add_tcase(suite, tc);
    return suite;
}
