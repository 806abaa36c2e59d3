#include "taskmanager/task/crowding.h"

#include <check.h>

enum { TASKS = 100, NS_PER_MS = 1000000 };

/* What the tasks do in a period, and the weight that follows from it. */
static const struct load {
    uint64_t ran_ms, waited_ms, slice_us; /* the first two of all tasks together */
    uint32_t weight;
} loads[] = {
    {.ran_ms = 1000, .waited_ms = 10000, .slice_us = 100, .weight = 3},  /* small batches on crowded cores */
    {.ran_ms = 1000, .waited_ms = 10000, .slice_us = 400, .weight = 2},  /* larger batches */
    {.ran_ms = 1000, .waited_ms = 10000, .slice_us = 2000, .weight = 1}, /* costly rows */
    {.ran_ms = 50, .waited_ms = 400, .slice_us = 100, .weight = 3},      /* one of many small jobs */
    {.ran_ms = 1000, .waited_ms = 1500, .slice_us = 100, .weight = 1},   /* a job that has nearly enough cores */
    {.ran_ms = 10, .waited_ms = 100, .slice_us = 100, .weight = 1},      /* a job that waits for a server */
};

enum { LOADS = sizeof(loads) / sizeof(loads[0]) };

static void run_period(struct weir_crowding *crowding, const struct load *load, int64_t began_ms)
{
    const struct weir_thread_times before = {.ran_ns = 5, .waited_ns = 7, .slices = 1000};
    const struct weir_thread_times now = {.ran_ns = before.ran_ns + (load->ran_ms * NS_PER_MS / TASKS),
                                          .waited_ns = before.waited_ns + (load->waited_ms * NS_PER_MS / TASKS),
                                          .slices = before.slices + (load->ran_ms * 1000 / load->slice_us / TASKS)};
    for (int64_t task = 1; task <= TASKS; task++) {
        weir_crowding_add(crowding, &before, &now, began_ms + (task * WEIR_CROWDING_PERIOD_MS / TASKS));
    }
}

START_TEST(the_weight_follows_the_last_period) /* CROWDING-1 */
{
    const struct load *first = &loads[_i / LOADS], *second = &loads[_i % LOADS];
    struct weir_crowding crowding;
    weir_crowding_init(&crowding, 0);
    ck_assert_uint_eq(crowding.row_weight, 1);
    run_period(&crowding, first, 0);
    ck_assert_uint_eq(crowding.row_weight, first->weight);
    run_period(&crowding, second, WEIR_CROWDING_PERIOD_MS);
    ck_assert_uint_eq(crowding.row_weight, second->weight);
}
END_TEST

Suite *crowding_suite(void);
Suite *crowding_suite(void)
{
    Suite *suite = suite_create("crowding");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, the_weight_follows_the_last_period, 0, LOADS * LOADS);
    suite_add_tcase(suite, tc);
    return suite;
}
