#include "common/plan/alert_limits.h"

#include "common/base/config.h"

#include <check.h>

static void set_in_job(struct weir_config *config, const char *key, const char *value)
{
    struct weir_error err;
    ck_assert_int_eq(weir_config_set(config, weir_slice_str(key), weir_slice_str(value), "job file", WEIR_SCOPE_JOB, &err), WEIR_OK);
}

START_TEST(a_job_carries_only_its_own_limits)
{
    struct weir_config *config = weir_config_create();
    struct weir_alert_limits cluster, job;
    struct weir_error err;
    ck_assert_int_eq(weir_config_set_pair(config, "alerts.off=lost, failed", &err), WEIR_OK);
    ck_assert_int_eq(weir_alert_limits_read(config, &cluster, &err), WEIR_OK);
    set_in_job(config, "alerts.behind.for", "0 s");
    ck_assert_int_eq(weir_alert_limits_read_job(config, &job, &err), WEIR_OK);
    ck_assert_uint_eq(job.given, 1U << WEIR_LIMIT_BEHIND_FOR_MS);
    struct weir_alert_limits merged = weir_alert_limits_merge(&cluster, &job);
    ck_assert_int_eq(merged.of[WEIR_LIMIT_RULES_OFF], 1 << WEIR_ALERT_LOST | 1 << WEIR_ALERT_FAILED);
    ck_assert(merged.of[WEIR_LIMIT_BEHIND_FOR_MS] == 0 && merged.of[WEIR_LIMIT_BEHIND_MS] == 30000);
    set_in_job(config, "alerts.off", "behind,lost");
    ck_assert_int_eq(weir_alert_limits_read_job(config, &job, &err), WEIR_INVALID);
    ck_assert_ptr_nonnull(strstr(err.text, "\"lost\""));
    weir_config_destroy(config);
}
END_TEST

START_TEST(only_the_host_of_a_url_is_shown)
{
    static const char *const cases[][2] = {
        {"http://h", "h"},          {"HTTPS://u:p@h:1/a@b?c", "h:1"}, {"http://[::1]:9/x", "[::1]:9"}, {"http://[::1]?k=1", "[::1]"},
        {"http://u:pa/ss@h", NULL}, {"http:///x", NULL},              {"file:///x", NULL},             {"http://h/a b", NULL},
        {"http://h:/", NULL},       {"http://:1", NULL},              {"", NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_slice host;
        bool valid = weir_alert_webhook_host(cases[i][0], &host);
        ck_assert_msg(cases[i][1] == NULL ? !valid : valid && weir_slice_eq_str(host, cases[i][1]), "%s", cases[i][0]);
    }
}
END_TEST

Suite *alert_limits_suite(void);
Suite *alert_limits_suite(void)
{
    Suite *suite = suite_create("alert_limits");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_job_carries_only_its_own_limits);
    tcase_add_test(tc, only_the_host_of_a_url_is_shown);
    suite_add_tcase(suite, tc);
    return suite;
}
