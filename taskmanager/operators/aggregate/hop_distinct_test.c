#include "taskmanager/operators/aggregate/agg_trial_test_kit.h"

enum { ROUND_ROWS = 12, SIZE_MAX_MS = 12 };

struct arrivals {
    int rows[KEYS][TIMES][VALUES];
};

static void expect_window(const struct trial *trial, const struct arrivals *arrivals, int end)
{
    const struct weir_window_spec *window = &trial->spec.u.agg.window;
    int start = end - (int)window->size_ms;
    for (int k = 0; k < KEYS; k++) {
        int rows = 0, values = 0, high = 0;
        for (int v = 0; v < VALUES; v++) {
            int before = rows;
            for (int t = start > 0 ? start : 0; t < end; t++) {
                rows += arrivals->rows[k][t][v];
            }
            values += rows > before;
            high += rows > before && v > 3;
        }
        char expected[TEXT_BYTES] = "";
        if (rows > 0 && (start - window->offset_ms) % window->slide_ms == 0) {
            (void)snprintf(expected, sizeof(expected), "%d %d %d %d ", start, values, rows, high);
        }
        trial_expect(trial, end, k, expected);
    }
}

/* Some rows are late for a part of their windows. The kit checkpoints and rescales at random. */
START_TEST(a_window_counts_the_values_that_came_before_it_fired)
{
    int size = 4 + _i % 9, slide = 1 + _i % 4;
    const struct weir_window_spec window = {WEIR_WINDOW_HOP, .size_ms = size, .slide_ms = slide, .offset_ms = _i % 5 % slide};
    struct trial trial = {.seed = (uint32_t)_i, .spec = {.tag = WEIR_OP_WINDOW_AGG, .u.agg.window = window}};
    trial_open(&trial, (const char *[]){"COUNT(DISTINCT v)", "COUNT(*)", "COUNT(DISTINCT v) FILTER (WHERE v > 3)", NULL});
    struct arrivals arrivals = {0};
    for (int fired = 0; fired < TIMES - 2 * SIZE_MAX_MS;) {
        struct change changes[ROUND_ROWS];
        int count = 1 + trial_below(&trial, ROUND_ROWS);
        for (int i = 0; i < count; i++) {
            int t = (fired < size ? 0 : fired - size) + trial_below(&trial, 2 * size);
            changes[i] = (struct change){.k = trial_below(&trial, KEYS), .t = t, .v = trial_below(&trial, VALUES), .sign = 1};
            arrivals.rows[changes[i].k][t][changes[i].v]++;
        }
        trial_send(&trial, changes, (uint32_t)count);
        int next = fired + trial_below(&trial, 5);
        if (trial.kit.parallelism > 1) {
            rescale_with_uneven_watermarks(&trial, next - 1);
        }
        trial_watermark(&trial, next - 1);
        while (fired < next) {
            expect_window(&trial, &arrivals, ++fired);
        }
    }
    trial_close(&trial);
}
END_TEST

/* WINDOW-8 */
START_TEST(a_watermark_that_is_set_back_finds_no_values_of_fired_windows)
{
    struct trial trial = {.spec = {.tag = WEIR_OP_WINDOW_AGG, .u.agg.window = {WEIR_WINDOW_HOP, .size_ms = 4, .slide_ms = 1}}};
    trial_open(&trial, (const char *[]){"COUNT(DISTINCT v)", NULL});
    trial_send(&trial, &(struct change){.t = 5, .v = 1, .sign = 1}, 1);
    trial_watermark(&trial, 20);
    op_kit_checkpoint(&trial.kit);
    op_kit_restore(&trial.kit, 1);
    struct weir_op *op = op_kit_flush(&trial.kit, 0);
    op->vtable->reset_watermark(op, (struct weir_watermark_reset){.now_ms = -WEIR_AHEAD_MS_MIN, .to_ms = INT64_MIN});
    memset(trial.results, 0, sizeof(trial.results));
    trial_send(&trial, &(struct change){.t = 5, .v = 2, .sign = 1}, 1);
    trial_watermark(&trial, 21);
    trial_expect(&trial, 9, 0, "5 1 ");
    trial_close(&trial);
}
END_TEST

Suite *hop_distinct_suite(void);
Suite *hop_distinct_suite(void)
{
    Suite *suite = suite_create("hop_distinct");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, a_window_counts_the_values_that_came_before_it_fired, 0, 36);
    tcase_add_test(tc, a_watermark_that_is_set_back_finds_no_values_of_fired_windows);
    suite_add_tcase(suite, tc);
    return suite;
}
