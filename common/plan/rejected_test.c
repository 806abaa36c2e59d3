#include "common/plan/rejected.h"

#include <check.h>
#include <stdio.h>

static void add_line(struct weir_rejected *list, int64_t at_ms, int line)
{
    char position[32];
    (void)snprintf(position, sizeof(position), "line %d", line);
    weir_rejected_add(list, &(struct weir_rejection){.at_ms = at_ms, .is_refused = line % 2 == 0, .table = "t", .position = position,
                                                     .reason = "bad", .record = weir_slice_str("x")});
}

static void check_lines(const struct weir_rejected *list, int first, int last)
{
    ck_assert_int_eq((int)weir_rejected_count(list), last - first + 1);
    for (int line = first; line <= last; line++) {
        char position[32];
        (void)snprintf(position, sizeof(position), "line %d", line);
        ck_assert_str_eq(weir_rejected_at(list, (uint32_t)(line - first))->position, position);
    }
}

START_TEST(the_newest_stay_also_through_a_move)
{
    struct weir_rejected list = {0}, piece = {0};
    for (int line = 1; line <= 50; line++) {
        add_line(line <= 33 ? &list : &piece, 7, line);
    }
    check_lines(&list, 14, 33);
    weir_rejected_move(&list, &piece);
    check_lines(&list, 31, 50);
    ck_assert_uint_eq(list.refused, 25);
    ck_assert_uint_eq(weir_rejected_count(&piece), 0);
    weir_rejected_fini(&list);
    weir_rejected_fini(&piece);
}
END_TEST

START_TEST(merging_orders_by_time_and_doubles_nothing)
{
    struct weir_rejected tasks[2] = {0}, again = {0}, job = {0};
    for (int line = 1; line <= 30; line++) {
        add_line(&tasks[line % 2], line, line);
    }
    add_line(&again, 99, 25); /* read again after a restart */
    for (int round = 0; round < 4; round++) {
        for (uint32_t i = 0; i < weir_rejected_count(&tasks[round % 2]); i++) {
            weir_rejected_merge(&job, weir_rejected_at(&tasks[round % 2], i));
        }
    }
    weir_rejected_merge(&job, weir_rejected_at(&again, 0));
    check_lines(&job, 11, 30);
    weir_rejected_fini(&tasks[0]);
    weir_rejected_fini(&tasks[1]);
    weir_rejected_fini(&again);
    weir_rejected_fini(&job);
}
END_TEST

Suite *rejected_suite(void);
Suite *rejected_suite(void)
{
    Suite *suite = suite_create("rejected");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, the_newest_stay_also_through_a_move);
    tcase_add_test(tc, merging_orders_by_time_and_doubles_nothing);
    suite_add_tcase(suite, tc);
    return suite;
}
