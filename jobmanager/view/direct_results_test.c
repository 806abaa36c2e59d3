#include "jobmanager/view/direct_results.h"

#include "common/base/mem.h"

#include <check.h>

Suite *direct_results_suite(void);

START_TEST(pages_can_be_repeated_and_only_an_empty_one_ends)
{
    struct weir_direct_results results;
    struct weir_error err;
    weir_direct_results_init(&results);
    ck_assert_int_eq(weir_direct_results_put(&results, "a", "", weir_slice_str("{1},\n{2},\n{3}"), 0, &err), WEIR_OK);
    static const char *const pages[] = {"{1},\n{2}", "{2},\n{3}", "{3}", ""};
    for (uint64_t i = 0; i < 8; i++) {
        struct weir_result_page page = weir_direct_results_page(&results, weir_direct_results_find(&results, "a"), i % 4, 2, 0);
        ck_assert(weir_slice_eq_str(page.rows, pages[i % 4]));
        ck_assert_int_eq(page.state, page.nrows == 0 ? WEIR_JOB_FINISHED : WEIR_JOB_RUNNING);
    }
    weir_direct_results_expire(&results, WEIR_DIRECT_RESULT_MS);
    ck_assert_uint_eq(results.bytes, 0);
    weir_direct_results_fini(&results);
}
END_TEST

START_TEST(only_a_result_that_was_read_makes_room)
{
    struct weir_direct_results results;
    struct weir_error err;
    uint8_t *bytes = weir_calloc(WEIR_DIRECT_RESULTS_BYTES_MAX / 2, 1);
    struct weir_slice row = weir_slice(bytes, WEIR_DIRECT_RESULTS_BYTES_MAX / 2);
    weir_direct_results_init(&results);
    ck_assert_int_eq(weir_direct_results_put(&results, "a", "", row, 0, &err), WEIR_OK);
    ck_assert_int_eq(weir_direct_results_put(&results, "b", "", row, 0, &err), WEIR_AGAIN);
    (void)weir_direct_results_page(&results, weir_direct_results_find(&results, "a"), 1, 1, 0);
    ck_assert_int_eq(weir_direct_results_put(&results, "b", "", row, 0, &err), WEIR_OK);
    ck_assert_ptr_null(weir_direct_results_find(&results, "a"));
    weir_direct_results_fini(&results);
    weir_free(bytes);
}
END_TEST

Suite *direct_results_suite(void)
{
    Suite *suite = suite_create("direct_results");
    TCase *tc = tcase_create("results");
    tcase_add_test(tc, pages_can_be_repeated_and_only_an_empty_one_ends);
    tcase_add_test(tc, only_a_result_that_was_read_makes_room);
    suite_add_tcase(suite, tc);
    return suite;
}
