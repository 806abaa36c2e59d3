#include "jobmanager/rest/rest_answer.h"

#include <check.h>

START_TEST(gzip_is_sent_only_to_who_takes_it)
{
    static const char *const yes[] = {"gzip", "br, GZIP", "gzip;q=0.5", "gzip, br;q=0", "deflate;q=0,gzip ; q=1.0"};
    static const char *const no[] = {NULL, "", "identity", "gzip;q=0", "gzip; q=0.000, br;q=1", "x-gzip2", "gzipped", ",,"};
    for (size_t i = 0; i < sizeof(yes) / sizeof(yes[0]); i++) {
        ck_assert_msg(weir_rest_takes_gzip(yes[i]), "%s", yes[i]);
    }
    for (size_t i = 0; i < sizeof(no) / sizeof(no[0]); i++) {
        ck_assert_msg(!weir_rest_takes_gzip(no[i]), "%zu", i);
    }
}
END_TEST

Suite *rest_answer_suite(void);
Suite *rest_answer_suite(void)
{
    Suite *suite = suite_create("rest_answer");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, gzip_is_sent_only_to_who_takes_it);
    suite_add_tcase(suite, tc);
    return suite;
}
