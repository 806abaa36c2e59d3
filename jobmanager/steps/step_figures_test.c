#include "jobmanager/steps/step_figures.h"

#include "tests/lib/rest_views.h"

#include <check.h>
#include <math.h>

static void set_rates(struct weir_task_view *task, float in, float out, float busy, float connector, float backpressured)
{
    task->rates = (struct weir_task_rates){
        .known = true, .records_in = in, .records_out = out, .busy = busy, .connector = connector, .backpressured = backpressured};
}

START_TEST(a_job_reads_what_its_sources_read_and_writes_what_its_sinks_write)
{
    struct rest_views v;
    rest_views_init(&v);
    set_rates(&v.tasks[0], 100, 90, 0.25f, 0, 0.75f);
    set_rates(&v.tasks[1], 300, 270, 0.5f, 0, 0.25f);
    set_rates(&v.tasks[2], 180, 170, 0.25f, 0.5f, 0);
    set_rates(&v.tasks[3], 180, 160, 0.125f, 0, 0);
    struct weir_figures source = weir_step_figures(v.tasks, 2, REST_VIEWS_NOW_MS);
    ck_assert_float_eq(source.of[WEIR_FIGURE_RECORDS_OUT], 360);
    ck_assert_float_eq(source.of[WEIR_FIGURE_BUSY], 0.375f);
    ck_assert_float_eq(source.of[WEIR_FIGURE_WAITING], 0.5f);
    uint32_t busiest;
    struct weir_figures job = weir_job_figures(&v.job, REST_VIEWS_NOW_MS, &busiest);
    ck_assert_float_eq(job.of[WEIR_FIGURE_RECORDS_IN], 400);
    ck_assert_float_eq(job.of[WEIR_FIGURE_RECORDS_OUT], 330);
    ck_assert_float_eq(job.of[WEIR_FIGURE_BUSY_MAX], 0.75f);
    ck_assert_float_eq(job.of[WEIR_FIGURE_BUSY_MIN], 0.125f);
    ck_assert_uint_eq(busiest, 1);
}
END_TEST

START_TEST(tasks_without_rates_and_those_that_do_not_run_are_unknown)
{
    struct rest_views v;
    rest_views_init(&v);
    set_rates(&v.tasks[0], 100, 90, 1, 0, 0);
    v.tasks[0].state = WEIR_TASK_CANCELED;
    uint32_t busiest;
    struct weir_figures job = weir_job_figures(&v.job, REST_VIEWS_NOW_MS, &busiest);
    ck_assert_float_nan(job.of[WEIR_FIGURE_RECORDS_IN]);
    ck_assert_float_nan(job.of[WEIR_FIGURE_BUSY]);
    ck_assert_uint_eq(busiest, UINT32_MAX);
}
END_TEST

START_TEST(only_event_time_near_now_is_behind)
{
    const int64_t now_ms = INT64_C(1800000000000);
    const struct {
        int64_t first_ms, second_ms;
        float behind_ms;
    } cases[] = {
        {now_ms - 5000, now_ms - 100, 5000}, {now_ms + 300, now_ms + 900, 0},  {now_ms - 700, INT64_MAX, 700},
        {now_ms - 100, INT64_MIN, NAN},      {INT64_MAX, INT64_MAX, NAN},      {now_ms - WEIR_BEHIND_MS_MAX - 1, now_ms, NAN},
    };
    struct rest_views v;
    rest_views_init(&v);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        v.tasks[0].counters.watermark_ms = cases[i].first_ms;
        v.tasks[1].counters.watermark_ms = cases[i].second_ms;
        float behind_ms = weir_step_figures(v.tasks, 2, now_ms).of[WEIR_FIGURE_BEHIND];
        ck_assert_msg(isnan(cases[i].behind_ms) ? isnan(behind_ms) : behind_ms == cases[i].behind_ms, "case %zu: %f", i, (double)behind_ms);
    }
}
END_TEST

Suite *step_figures_suite(void);
Suite *step_figures_suite(void)
{
    Suite *suite = suite_create("step_figures");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_job_reads_what_its_sources_read_and_writes_what_its_sinks_write);
    tcase_add_test(tc, tasks_without_rates_and_those_that_do_not_run_are_unknown);
    tcase_add_test(tc, only_event_time_near_now_is_behind);
    suite_add_tcase(suite, tc);
    return suite;
}
