#include "jobmanager/job/attempt_start.h"

#include <check.h>

START_TEST(it_follows_the_clock_and_grows_when_the_clock_does_not)
{
    struct weir_meta_ckpt ckpt = {.completed_ms = 9000000};
    struct weir_meta_job job = {.attempt = 1, .attempt_ms = 5000000, .ckpts = &ckpt};
    ck_assert_int_eq(weir_attempt_start_ms(&job, 5000007), 5000007);
    ck_assert_int_eq(weir_attempt_start_ms(&job, 5000000), 5000001);
    ck_assert_int_eq(weir_attempt_start_ms(&job, 1400000), 5010000);
    job.nckpts = 1;
    ck_assert_int_eq(weir_attempt_start_ms(&job, 6000000), 9010000);
}
END_TEST

Suite *attempt_start_suite(void);
Suite *attempt_start_suite(void)
{
    Suite *suite = suite_create("attempt_start");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, it_follows_the_clock_and_grows_when_the_clock_does_not);
    suite_add_tcase(suite, tc);
    return suite;
}
