#include "taskmanager/connectors/clickhouse/ch_sent.h"

#include "common/base/level.h"
#include "common/fs/fs_sim.h"

#include <check.h>

START_TEST(the_smaller_of_two_windows_counts) /* CH-6 */
{
    const struct weir_ch_gauge then = {.inserts = 500, .time_s = 100, .window = 1000, .window_s = 60};
    ck_assert(weir__ch_gauge_covers(&then, &(struct weir_ch_gauge){1499, 159, 1000, 60}));
    ck_assert(weir__ch_gauge_covers(&then, &(struct weir_ch_gauge){0, 100, 1000, 60}));
    ck_assert(!weir__ch_gauge_covers(&then, &(struct weir_ch_gauge){1500, 100, 9000, 60}));
    ck_assert(!weir__ch_gauge_covers(&then, &(struct weir_ch_gauge){600, 100, 100, 60}));
    ck_assert(!weir__ch_gauge_covers(&then, &(struct weir_ch_gauge){501, 160, 1000, 3600}));
}
END_TEST

START_TEST(views_and_asynchronous_inserts_count_too) /* CH-7 */
{
    const struct weir_ch_sent sent = {.gauge = {500, 100, 1000, 60}, .survey = {7, {20, 100, 5000, 60}, 40, 10}};
    const struct {
        int64_t inserts;
        struct weir_ch_survey survey;
        enum weir_ch_memory memory;
    } cases[] = {
        {510, {7, {30, 100, 5000, 60}, 1029, 11}, WEIR_CH_REMEMBERED},   {510, {7, {30, 100, 5000, 60}, 1030, 11}, WEIR_CH_ASYNC_CROWDS},
        {501, {7, {21, 100, 5000, 60}, 9000, 10}, WEIR_CH_REMEMBERED},   {501, {7, {30, 100, 5000, 60}, 9000, 10}, WEIR_CH_ASYNC_CROWDS},
        {510, {7, {30, 100, 5000, 60}, 41, 99}, WEIR_CH_ASYNC_CROWDS},   {510, {7, {30, 100, 5000, 60}, -1, 10}, WEIR_CH_ASYNC_UNKNOWN},
        {510, {7, {5020, 100, 5000, 60}, 40, 10}, WEIR_CH_VIEW_FORGETS}, {-1, {8, {-1, 100, 0, 60}, 40, 10}, WEIR_CH_VIEW_FORGETS},
        {510, {8, {30, 100, 5000, 60}, 40, 10}, WEIR_CH_VIEWS_UNKNOWN},  {510, {0, {0}, 40, 10}, WEIR_CH_REMEMBERED},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct weir_ch_gauge gauge = {cases[i].inserts, 100, 1000, 60};
        ck_assert_msg(weir__ch_sent_judge(&sent, &gauge, &cases[i].survey) == cases[i].memory, "case %zu", i);
    }
}
END_TEST

START_TEST(an_old_attempt_that_wakes_takes_nothing_back)
{
    struct weir_fs *fs = weir_fs_sim_create();
    const struct weir_conn_ctx old = {.fs = fs, .checkpoints_dir = "/c", .job_id = "job", .uid = "sink", .attempt_start_us = 99};
    struct weir_conn_ctx newer = old, other = old;
    newer.attempt_start_us = 100;
    other.subtask = 1;
    struct weir_ch_sent sent;
    struct weir_error err;
    bool is_found = true;
    ck_assert_int_eq(weir__ch_sent_load(&old, &sent, &is_found, &err), WEIR_OK);
    ck_assert(!is_found);
    ck_assert_int_eq(weir__ch_sent_save(&other, &(struct weir_ch_sent){.version = 50}, &(struct weir_ch_files){0}, &err), WEIR_OK);
    ck_assert_int_eq(
        weir__ch_sent_save(&newer, &(struct weir_ch_sent){7, 20, 30, 4, {-1, 2, 3, 4}, {.started_s = 9}}, &(struct weir_ch_files){0}, &err),
        WEIR_OK);
    ck_assert_int_eq(weir__ch_sent_save(&old, &(struct weir_ch_sent){7, 10, 40, 0, {0}, {0}}, &(struct weir_ch_files){0}, &err), WEIR_OK);
    ck_assert_int_eq(weir__ch_sent_load(&newer, &sent, &is_found, &err), WEIR_OK);
    ck_assert(is_found && sent.version == 7 && sent.done_end == 20 && sent.sent_end == 30 && sent.token == 4 && sent.gauge.inserts == -1);
    ck_assert_int_eq(sent.survey.started_s, 9);
    ck_assert_int_eq(weir__ch_sent_save(&newer, &sent, &(struct weir_ch_files){0}, &err), WEIR_OK);
    struct weir_fs_names names = {0};
    ck_assert_int_eq(weir_fs_names_read(fs, "/c/job/sent", &names, &err), WEIR_OK);
    ck_assert_uint_eq(names.len, 2);
    char *path = weir_strfmt("/c/job/sent/%s", names.items[0].name);
    ck_assert_int_eq(weir_fs_write_atomic(fs, path, weir_slice_str("\1 damaged"), &err), WEIR_OK);
    ck_assert_int_eq(weir__ch_sent_load(&newer, &sent, &is_found, &err), WEIR_CORRUPT);
    weir_free(path);
    weir_fs_names_fini(&names);
    weir_fs_sim_destroy(fs);
}
END_TEST

START_TEST(on_s3_no_name_is_written_twice)
{
    struct weir_fs *fs = weir_fs_sim_create();
    const struct weir_conn_ctx ctx = {
        .fs = fs, .checkpoints_dir = "s3://b/c", .job_id = "job", .uid = "sink", .attempt_start_us = 99, .level = WEIR_LEVEL_0_12};
    struct weir_ch_files files = {0};
    struct weir_ch_sent sent;
    struct weir_fs_names names = {0};
    struct weir_error err;
    bool is_found = false;
    for (uint64_t end = 10; end <= 30; end += 10) {
        ck_assert_int_eq(weir__ch_sent_save(&ctx, &(struct weir_ch_sent){.version = 1, .sent_end = end}, &files, &err), WEIR_OK);
    }
    ck_assert_int_eq(weir_fs_names_read(fs, "s3://b/c/job/sent", &names, &err), WEIR_OK);
    ck_assert_uint_eq(names.len, 1);
    ck_assert_ptr_nonnull(strstr(names.items[0].name, "-99-000000000003"));
    files.saved = 1; /* so the third file stays, as if its removal had failed */
    ck_assert_int_eq(weir__ch_sent_save(&ctx, &(struct weir_ch_sent){.version = 1, .sent_end = 5}, &files, &err), WEIR_OK);
    ck_assert_int_eq(weir__ch_sent_load(&ctx, &sent, &is_found, &err), WEIR_OK);
    ck_assert_uint_eq(sent.sent_end, 5);
    weir_fs_names_fini(&names);
    weir_fs_sim_destroy(fs);
}
END_TEST

Suite *ch_sent_suite(void);

Suite *ch_sent_suite(void)
{
    Suite *suite = suite_create("ch_sent");
    TCase *tcase = tcase_create("ch_sent");
    tcase_add_test(tcase, the_smaller_of_two_windows_counts);
    tcase_add_test(tcase, views_and_asynchronous_inserts_count_too);
    tcase_add_test(tcase, an_old_attempt_that_wakes_takes_nothing_back);
    tcase_add_test(tcase, on_s3_no_name_is_written_twice);
    suite_add_tcase(suite, tcase);
    return suite;
}
