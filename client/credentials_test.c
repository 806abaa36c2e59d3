#include "client/credentials.h"

#include <check.h>

START_TEST(a_name_that_looks_like_loopback_is_none)
{
    static const char *const yes[] = {"127.0.0.1:8081", "127.1.2.3:1", "LocalHost:1", "[::1]:1"};
    static const char *const no[] = {"127.0.0.1.example:1", "localhost.example:1", "10.0.0.1:1", "[::1:2]:1", "1127.0.0.1:1"};
    for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++) {
        ck_assert_msg(weir_credentials_is_loopback(yes[i]), "%s", yes[i]);
    }
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++) {
        ck_assert_msg(!weir_credentials_is_loopback(no[i]), "%s", no[i]);
    }
}
END_TEST

Suite *credentials_suite(void);
Suite *credentials_suite(void)
{
    Suite *suite = suite_create("credentials");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_name_that_looks_like_loopback_is_none);
    suite_add_tcase(suite, tc);
    return suite;
}
