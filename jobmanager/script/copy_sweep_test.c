#include "jobmanager/script/copy_sweep.h"

#include <check.h>

enum { DELETES = WEIR_VERIFY_REPAIR | WEIR_VERIFY_FORCE, NO_REQUEST = -1 };

/* Returns what a new request allows, and lets the job accept it. */
static int step(struct weir_copy_sweep *sweep, const struct weir_table_status *statuses, uint32_t count, int64_t now_ms)
{
    weir_copy_sweep_step(sweep, statuses, count, now_ms, (uint64_t)now_ms);
    int allows = sweep->request.id != 0 ? sweep->request.allows : NO_REQUEST;
    sweep->request = (struct weir_verify_request){0};
    return allows;
}

START_TEST(only_a_new_verdict_without_differences_ends_a_sweep) /* COPY-10 */
{
    struct weir_swept_table table = {.name = "t", .deletes = true};
    struct weir_copy_sweep sweep = {.tables = &table, .count = 1};
    struct weir_table_status status = {.name = "t",
                                       .verification = {.verdict = WEIR_VERDICT_EQUAL, .time_ms = 5, .method = WEIR_VERIFY_WITH_TARGET}};
    ck_assert_int_eq(step(&sweep, &status, 1, 100), NO_REQUEST);
    status.state = WEIR_TABLE_STREAMING;
    ck_assert_int_eq(step(&sweep, &status, 1, 200), DELETES);
    ck_assert_int_eq(step(&sweep, &status, 1, 300), NO_REQUEST);
    ck_assert(!table.is_done);
    status.verification = (struct weir_verification){.verdict = WEIR_VERDICT_DIFFERENT, .time_ms = 6, .method = WEIR_VERIFY_WITH_TARGET};
    ck_assert_int_eq(step(&sweep, &status, 1, 20000), DELETES);
    ck_assert_int_eq(step(&sweep, &status, 1, 35000), NO_REQUEST);
    status.verification = (struct weir_verification){.verdict = WEIR_VERDICT_REPAIRED, .time_ms = 7, .method = WEIR_VERIFY_WITH_TARGET};
    ck_assert_int_eq(step(&sweep, &status, 1, 99000), NO_REQUEST);
    ck_assert(table.is_done);
}
END_TEST

START_TEST(rows_that_may_be_foreign_are_only_reported)
{
    struct weir_swept_table tables[] = {{.name = "theirs"}, {.name = "t", .deletes = true}};
    struct weir_copy_sweep sweep = {.tables = tables, .count = 2};
    struct weir_table_status statuses[] = {
        {.name = "theirs", .state = WEIR_TABLE_STREAMING}, {.name = "t", .state = WEIR_TABLE_STREAMING}, {.name = "other.t"}};
    ck_assert_int_eq(step(&sweep, statuses, 3, 100), 0);
    statuses[0].verification =
        (struct weir_verification){.verdict = WEIR_VERDICT_DIFFERENT, .time_ms = 6, .method = WEIR_VERIFY_WITH_TARGET};
    ck_assert_int_eq(step(&sweep, statuses, 3, 200), DELETES);
    ck_assert(tables[0].is_done && !tables[1].is_done);
}
END_TEST

START_TEST(a_shadow_table_is_repaired_until_it_lacks_no_row) /* COPY-13 */
{
    struct weir_swept_table table = {.name = "t", .is_rebuilt = true};
    struct weir_copy_sweep sweep = {.tables = &table, .count = 1};
    struct weir_table_status status = {.name = "t", .state = WEIR_TABLE_STREAMING};
    ck_assert_int_eq(step(&sweep, &status, 1, 100), WEIR_VERIFY_REPAIR);
    status.verification = (struct weir_verification){.verdict = WEIR_VERDICT_DIFFERENT, .time_ms = 6, .method = WEIR_VERIFY_WITH_TARGET};
    status.verification.findings.counts[WEIR_VERIFY_MISSING] = status.verification.findings.counts[WEIR_VERIFY_EXTRA] = 1;
    ck_assert_int_eq(step(&sweep, &status, 1, 20000), WEIR_VERIFY_REPAIR);
    ck_assert(!table.is_done);
    status.verification.findings.counts[WEIR_VERIFY_MISSING] = 0;
    ck_assert_int_eq(step(&sweep, &status, 1, 99000), NO_REQUEST);
    ck_assert(table.is_done);
    status.state = WEIR_TABLE_PAUSED;
    ck_assert_int_eq(step(&sweep, &status, 1, 99100), NO_REQUEST);
    status.state = WEIR_TABLE_STREAMING;
    ck_assert_int_eq(step(&sweep, &status, 1, 99200), WEIR_VERIFY_REPAIR);
    ck_assert(!table.is_done);
}
END_TEST

Suite *copy_sweep_suite(void);

Suite *copy_sweep_suite(void)
{
    Suite *suite = suite_create("copy_sweep");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, only_a_new_verdict_without_differences_ends_a_sweep);
    tcase_add_test(tcase, rows_that_may_be_foreign_are_only_reported);
    tcase_add_test(tcase, a_shadow_table_is_repaired_until_it_lacks_no_row);
    suite_add_tcase(suite, tcase);
    return suite;
}
