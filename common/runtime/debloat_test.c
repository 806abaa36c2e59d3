#include "common/runtime/debloat.h"

#include "common/base/limits.h"

#include <check.h>

enum { TARGET_MS = 1000, HELD_MAX = 4000 };

static struct weir_flow steady_flow(uint32_t rows_per_s, int64_t until_ms)
{
    struct weir_flow flow = {0};
    for (int64_t now_ms = 0; now_ms < until_ms; now_ms += 10) {
        weir_flow_add(&flow, rows_per_s / 100, now_ms, TARGET_MS);
    }
    return flow;
}

START_TEST(bounds_follow_the_rate)
{
    for (int64_t now_ms = 3000; now_ms < 5000; now_ms += 130) {
        for (uint32_t rate = 100; rate <= 10000000; rate *= 10) {
            struct weir_flow flow = steady_flow(rate, now_ms);
            ck_assert_double_eq_tol(weir_flow_channel_rows(&flow, now_ms, TARGET_MS), 2 + (rate / 4.0), 2 + (rate / 200.0));
            uint32_t batch_rows = weir_flow_batch_rows(&flow, now_ms, 0, TARGET_MS, 1);
            ck_assert_uint_le(batch_rows, rate / 6);
            ck_assert(rate < 1000000 || batch_rows == WEIR_BATCH_ROWS_MAX);
        }
    }
}
END_TEST

START_TEST(a_start_and_a_burst_after_a_long_silence_begin_small)
{
    struct weir_flow flows[] = {{0}, steady_flow(10000000, 3000)};
    for (int i = 0; i < 2; i++) {
        ck_assert_uint_eq(weir_flow_channel_rows(&flows[i], 65000, TARGET_MS), 2);
        ck_assert_uint_eq(weir_flow_batch_rows(&flows[i], 65000, 0, TARGET_MS, 1), WEIR_DEBLOAT_ROWS_MIN);
        for (int batches = 0; batches < 160; batches++) {
            weir_flow_add(&flows[i], weir_flow_batch_rows(&flows[i], 65000, 0, TARGET_MS, 1), 65000, TARGET_MS);
        }
        ck_assert_uint_eq(weir_flow_batch_rows(&flows[i], 65000, 0, TARGET_MS, 1), WEIR_BATCH_ROWS_MAX);
    }
}
END_TEST

START_TEST(a_stall_of_a_few_seconds_lowers_the_bounds_gradually)
{
    struct weir_flow flow = steady_flow(100000, 3000);
    uint32_t before = weir_flow_channel_rows(&flow, 3000, TARGET_MS);
    for (int64_t now_ms = 4000; now_ms <= 20000; now_ms += TARGET_MS) {
        uint32_t rows = weir_flow_channel_rows(&flow, now_ms, TARGET_MS);
        ck_assert_uint_lt(rows, before);
        ck_assert_uint_ge(rows, before / 2);
        before = rows;
        weir_flow_add(&flow, 1, now_ms, TARGET_MS);
    }
    ck_assert_uint_lt(before, 250);
}
END_TEST

START_TEST(a_source_that_stays_behind_gives_single_rows_until_the_job_is_fast)
{
    struct weir_flow flow = {0};
    weir_flow_add(&flow, 3, 5000, TARGET_MS);
    ck_assert_uint_eq(weir_flow_batch_rows(&flow, 5000, 5000, TARGET_MS, 1), 1);
    for (int batches = 0; batches < 160; batches++) {
        weir_flow_add(&flow, weir_flow_batch_rows(&flow, 5000, 5000, TARGET_MS, 1), 5000, TARGET_MS);
    }
    ck_assert_uint_eq(weir_flow_batch_rows(&flow, 5000, 5000, TARGET_MS, 1), WEIR_BATCH_ROWS_MAX);
}
END_TEST

START_TEST(a_count_does_not_wrap_around)
{
    struct weir_flow flow = {0};
    weir_flow_add(&flow, UINT32_MAX, 0, TARGET_MS);
    weir_flow_add(&flow, 100, 0, TARGET_MS);
    weir_flow_add(&flow, UINT32_MAX, TARGET_MS, TARGET_MS);
    ck_assert_uint_ge(weir_flow_channel_rows(&flow, TARGET_MS, TARGET_MS), UINT32_MAX / 2);
}
END_TEST

/* A consumer of 10,000 rows a second takes a batch from each source in turn. */
START_TEST(a_source_that_began_later_gets_its_share)
{
    struct weir_flow flows[] = {steady_flow(10000, 3000), {0}};
    uint32_t rows[2] = {0};
    for (int64_t now_us = 3000000; now_us < 15000000;) {
        for (int i = 0; i < 2; i++) {
            rows[i] = weir_flow_batch_rows(&flows[i], now_us / 1000, 0, TARGET_MS, 1);
            weir_flow_add(&flows[i], rows[i], now_us / 1000, TARGET_MS);
            now_us += 100 * (int64_t)rows[i];
        }
    }
    ck_assert_double_eq_tol(rows[0], rows[1], rows[0] / 10.0);
}
END_TEST

/* DEBLOAT-9. Each of 140 sources gets an equal share of a core, where a batch costs 1 ms and a row 2 µs. */
static double crowded_rate(uint32_t weight)
{
    enum { SOURCES = 140, BATCH_US = 1000, ROW_US = 2, END_US = 120000000 };
    struct weir_flow flow = {0};
    uint32_t rows = 0;
    int64_t turn_us = 0;
    for (int64_t now_us = 0; now_us < END_US; now_us += turn_us) {
        rows = weir_flow_batch_rows(&flow, now_us / 1000, now_us / 1000, TARGET_MS, weight);
        weir_flow_add(&flow, rows, now_us / 1000, TARGET_MS);
        turn_us = SOURCES * (BATCH_US + (ROW_US * (int64_t)rows));
    }
    return 1e6 * SOURCES * rows / (double)turn_us;
}

START_TEST(batches_on_crowded_cores_grow_until_rows_cost_most)
{
    ck_assert_double_lt(crowded_rate(1), 50000);
    ck_assert_double_gt(crowded_rate(3), 250000);
}
END_TEST

START_TEST(a_burst_on_crowded_cores_does_not_enlarge_its_own_batches)
{
    for (uint32_t rows = 2; rows <= 10000; rows++) {
        struct weir_flow flow = {0};
        weir_flow_add(&flow, rows, 0, TARGET_MS);
        ck_assert_uint_eq(weir_flow_batch_rows(&flow, 0, TARGET_MS, TARGET_MS, 3), weir_flow_batch_rows(&flow, 0, TARGET_MS, TARGET_MS, 1));
        ck_assert_uint_le(weir_flow_batch_rows(&flow, TARGET_MS, TARGET_MS, TARGET_MS, 3), rows * 3 / 4);
        ck_assert(rows > 32 || weir_flow_batch_rows(&flow, TARGET_MS, TARGET_MS, TARGET_MS, 3) ==
                                   weir_flow_batch_rows(&flow, TARGET_MS, TARGET_MS, TARGET_MS, 1));
    }
}
END_TEST

START_TEST(only_complete_periods_lengthen_a_channel_on_crowded_cores) /* DEBLOAT-8 */
{
    struct weir_flow flow = {0};
    weir_flow_add(&flow, 4000, 0, TARGET_MS);
    ck_assert_uint_eq(weir_flow_weighed_channel_rows(&flow, 0, TARGET_MS, 3), 1002);
    ck_assert_uint_eq(weir_flow_weighed_channel_rows(&flow, TARGET_MS, TARGET_MS, 3), 3002);
}
END_TEST

struct outcome {
    double rows_per_s;
    int64_t longest_us; /* to write all that the sink may hold */
};

/* One request at a time has half of the rows held, but for the small one that follows each barrier. */
static struct outcome serve(struct weir_sink_window *window, int64_t latency_us, int64_t row_us)
{
    struct outcome outcome = {0};
    int64_t all_rows = 0;
    int64_t all_us = 0;
    for (int request = 0; request < 400; request++) {
        int64_t rows = ((int64_t)weir_sink_window_rows(window) + 1) / 2;
        int64_t took_us = latency_us + (rows * row_us);
        weir_sink_window_note_answer(window, 2 * (uint64_t)rows, took_us);
        if (request % 50 == 49) {
            weir_sink_window_note_answer(window, 8, latency_us + (4 * row_us));
        }
        if (request >= 100) {
            all_rows += rows;
            all_us += took_us;
            outcome.longest_us = 2 * took_us > outcome.longest_us ? 2 * took_us : outcome.longest_us;
        }
    }
    outcome.rows_per_s = 1e6 * (double)all_rows / (double)all_us;
    return outcome;
}

/* The same window meets one server after the other. */
START_TEST(a_sink_holds_little_and_keeps_its_speed)
{
    static const int64_t latencies_us[] = {200, 2000000, 240000, 5000, 500000, 60000, 1000};
    for (int64_t row_us = 1; row_us <= 10000; row_us *= 10) {
        struct weir_sink_window window;
        weir_sink_window_init(&window, TARGET_MS, HELD_MAX);
        for (size_t i = 0; i < sizeof(latencies_us) / sizeof(latencies_us[0]); i++) {
            struct outcome outcome = serve(&window, latencies_us[i], row_us);
            double unbounded = 1e6 * HELD_MAX / (double)((2 * latencies_us[i]) + (HELD_MAX * row_us));
            ck_assert_double_ge(outcome.rows_per_s, 0.7 * unbounded);
            ck_assert_int_le(outcome.longest_us, 700000 + (9 * (latencies_us[i] + (4 * row_us))));
        }
    }
}
END_TEST

/* The server takes 200 rows a second from one queue, so each answer also waits for the other sinks' rows. */
START_TEST(sinks_that_share_a_server_do_not_raise_each_others_bounds)
{
    enum { SINKS = 4, ROW_US = 5000 };
    struct weir_sink_window windows[SINKS];
    for (int i = 0; i < SINKS; i++) {
        weir_sink_window_init(&windows[i], TARGET_MS, HELD_MAX);
    }
    for (int round = 0; round < 1000; round++) {
        int64_t queued = 0;
        for (int i = 0; i < SINKS; i++) {
            queued += (int64_t)weir_sink_window_rows(&windows[i]);
        }
        ck_assert_int_le(queued * ROW_US, 1000000);
        for (int i = 0; i < SINKS; i++) {
            weir_sink_window_note_answer(&windows[i], weir_sink_window_rows(&windows[i]), queued * ROW_US);
        }
    }
}
END_TEST

START_TEST(a_sink_without_a_target_or_with_a_trial_holds_all_it_can)
{
    struct weir_sink_window window;
    weir_sink_window_init(&window, 0, HELD_MAX);
    ck_assert_uint_eq(weir_sink_window_rows(&window), HELD_MAX);
    (void)serve(&window, 1000, 10000);
    ck_assert_uint_eq(weir_sink_window_rows(&window), HELD_MAX);

    weir_sink_window_init(&window, TARGET_MS, HELD_MAX);
    ck_assert_uint_eq(weir_sink_window_rows(&window), WEIR_DEBLOAT_ROWS_MIN);
    weir_sink_window_open(&window);
    ck_assert_uint_eq(weir_sink_window_rows(&window), HELD_MAX);
}
END_TEST

Suite *debloat_suite(void);
Suite *debloat_suite(void)
{
    Suite *suite = suite_create("debloat");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, bounds_follow_the_rate);
    tcase_add_test(tc, a_start_and_a_burst_after_a_long_silence_begin_small);
    tcase_add_test(tc, a_stall_of_a_few_seconds_lowers_the_bounds_gradually);
    tcase_add_test(tc, a_source_that_stays_behind_gives_single_rows_until_the_job_is_fast);
    tcase_add_test(tc, a_count_does_not_wrap_around);
    tcase_add_test(tc, a_source_that_began_later_gets_its_share);
    tcase_add_test(tc, batches_on_crowded_cores_grow_until_rows_cost_most);
    tcase_add_test(tc, a_burst_on_crowded_cores_does_not_enlarge_its_own_batches);
    tcase_add_test(tc, only_complete_periods_lengthen_a_channel_on_crowded_cores);
    tcase_add_test(tc, a_sink_holds_little_and_keeps_its_speed);
    tcase_add_test(tc, sinks_that_share_a_server_do_not_raise_each_others_bounds);
    tcase_add_test(tc, a_sink_without_a_target_or_with_a_trial_holds_all_it_can);
    suite_add_tcase(suite, tc);
    return suite;
}
