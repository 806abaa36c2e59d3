#include "taskmanager/task/crowding.h"

#include <check.h>

enum { CORES = 2, TASKS = 100, PERIOD_NS = WEIR_CROWDING_PERIOD_MS * 1000000 };

/* What the tasks do in a period, and the weight that follows from it. */
static const struct load {
    uint64_t waiting_tasks, slice_us;
    uint32_t weight;
} loads[] = {
    {.waiting_tasks = 20, .slice_us = 100, .weight = 3},  /* small batches on crowded cores */
    {.waiting_tasks = 20, .slice_us = 400, .weight = 2},  /* larger batches */
    {.waiting_tasks = 20, .slice_us = 2000, .weight = 1}, /* costly rows */
    {.waiting_tasks = 3, .slice_us = 100, .weight = 1},   /* a small job, or one that waits for a server */
};

enum { LOADS = sizeof(loads) / sizeof(loads[0]) };

static void run_period(struct weir_crowding *crowding, const struct load *load, int64_t began_ms)
{
    const struct weir_thread_times before = {.ran_ns = 5, .waited_ns = 7, .slices = 1000};
    const struct weir_thread_times now = {.ran_ns = before.ran_ns + (10 * load->slice_us * 1000),
                                          .waited_ns = before.waited_ns + (load->waiting_tasks * PERIOD_NS / TASKS),
                                          .slices = before.slices + 10};
    for (int64_t task = 1; task <= TASKS; task++) {
        weir_crowding_add(crowding, &before, &now, began_ms + (task * WEIR_CROWDING_PERIOD_MS / TASKS));
    }
}

START_TEST(the_weight_follows_the_last_period) /* CROWDING-1 */
{
    const struct load *first = &loads[_i / LOADS], *second = &loads[_i % LOADS];
    struct weir_crowding crowding;
    weir_crowding_init(&crowding, CORES, 0);
    ck_assert_uint_eq(crowding.row_weight, 1);
    run_period(&crowding, first, 0);
    ck_assert_uint_eq(crowding.row_weight, first->weight);
    run_period(&crowding, second, WEIR_CROWDING_PERIOD_MS);
    ck_assert_uint_eq(crowding.row_weight, second->weight);
}
END_TEST

START_TEST(without_a_number_of_cores_the_weight_stays)
{
    struct weir_crowding crowding;
    weir_crowding_init(&crowding, 0, 0);
    run_period(&crowding, &loads[0], 0);
    ck_assert_uint_eq(crowding.row_weight, 1);
}
END_TEST

Suite *crowding_suite(void);
Suite *crowding_suite(void)
{
    Suite *suite = suite_create("crowding");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, the_weight_follows_the_last_period, 0, LOADS * LOADS);
    tcase_add_test(tc, without_a_number_of_cores_the_weight_stays);
    suite_add_tcase(suite, tc);
    return suite;
}
