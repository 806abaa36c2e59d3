#include "taskmanager/operators/aggregate/agg_trial_test_kit.h"

#include <stdlib.h>

enum { ROUND_CHANGES = 12 };

static const char *const all_calls[] = {
    "COUNT(*)", "COUNT(DISTINCT v) FILTER (WHERE v > 3)", "SUM0(DISTINCT v) FILTER (WHERE v > 1)", "MIN(v)", "MAX(v)",
    "SUM(CAST(v AS DOUBLE))", "VAR_POP(v * 10)", "COUNT(DISTINCT k)", "COLLECT(v)", NULL,
};

struct table {
    int weights[KEYS][TIMES][VALUES];
};

/* The results of all_calls over the rows of a key with start <= t < end. */
static void describe(const struct table *table, int k, int start, int end, char *out_text)
{
    int rows = 0, high = 0, distinct_sum = 0, least = -1, most = -1, sum = 0, squares = 0, len = 0;
    char bag[TEXT_BYTES / 2] = "";
    for (int v = 0; v < VALUES; v++) {
        int weight = 0;
        for (int t = start; t < end; t++) {
            weight += table->weights[k][t][v];
        }
        if (weight > 0) {
            len += snprintf(bag + len, sizeof(bag) - len, "%s%d=%d", rows == 0 ? "" : ", ", v, weight);
            least = rows == 0 ? v : least;
            most = v;
            rows += weight;
            high += v > 3;
            distinct_sum += v > 1 ? v : 0;
            sum += weight * v;
            squares += weight * v * v;
        }
    }
    out_text[0] = '\0';
    if (rows > 0) {
        snprintf(out_text, TEXT_BYTES, "%d %d %d %d %d %d %d.0 %d 1 {%s} ", start, rows, high, distinct_sum, least, most, sum,
                 (100 * squares - 100 * sum * sum / rows) / rows, bag);
    }
}

/* Sends changes with t in [least_t, least_t + times), in pieces. They are shuffled, so some
 * retractions overtake their inserts. */
static void send_round(struct trial *trial, struct table *table, int least_t, int times)
{
    struct change changes[ROUND_CHANGES] = {0};
    for (int i = 0; i < ROUND_CHANGES; i++) {
        struct change change = {.k = trial_below(trial, KEYS), .t = least_t + trial_below(trial, times), .sign = 1};
        for (int tries = 0; tries < 4 && change.sign > 0; tries++) {
            change.v = trial_below(trial, VALUES);
            change.sign = trial->spec.u.agg.retracts && table->weights[change.k][change.t][change.v] > 0 ? -1 : 1;
        }
        change.sign = trial_below(trial, 5) == 0 ? 1 : change.sign;
        table->weights[change.k][change.t][change.v] += change.sign;
        int place = trial_below(trial, i + 1);
        changes[i] = changes[place];
        changes[place] = change;
    }
    for (int sent = 0, count; sent < ROUND_CHANGES; sent += count) {
        count = 1 + trial_below(trial, ROUND_CHANGES - sent);
        trial_send(trial, changes + sent, count);
    }
}

/* GROUP-3 */
START_TEST(changes_fold_to_the_aggregates_of_the_table)
{
    for (uint32_t seed = 0; seed < 16; seed++) {
        struct trial trial = {.seed = seed, .spec = {.tag = WEIR_OP_GROUP_AGG, .u.agg = {.retracts = seed >= 4, .upserts = seed % 4 < 2}}};
        trial.spec.u.agg.packs_values = seed >= 8;
        trial_open(&trial, all_calls);
        struct table table = {0};
        for (int round = 0; round < 16; round++) {
            send_round(&trial, &table, 0, 1);
            for (int k = 0; k < KEYS; k++) {
                char expected[TEXT_BYTES];
                describe(&table, k, 0, 1, expected);
                trial_expect(&trial, 0, k, expected);
            }
        }
        trial_close(&trial);
    }
}
END_TEST

/* WINDOW-6 */
START_TEST(a_window_has_the_rows_that_came_before_it_fired)
{
    enum { PERIOD = 8 };
    for (uint32_t seed = 0; seed < 16; seed++) {
        int step = seed < 4 ? PERIOD : 2;
        struct weir_window_spec window = {seed < 4 ? WEIR_WINDOW_TUMBLE : WEIR_WINDOW_CUMULATE, .size_ms = PERIOD, .slide_ms = step};
        struct trial trial = {.seed = seed, .spec = {.tag = WEIR_OP_WINDOW_AGG, .u.agg = {.window = window, .retracts = seed % 4 < 3}}};
        trial.spec.u.agg.packs_values = seed % 2 == 0;
        trial_open(&trial, all_calls);
        struct table table = {0};
        for (int fired = 0, next; fired < TIMES - 2 * PERIOD; fired = next) {
            send_round(&trial, &table, fired < 3 ? 0 : fired - 3, 1 + trial_below(&trial, 2 * PERIOD));
            next = fired + trial_below(&trial, 7);
            if (trial.kit.parallelism > 1) {
                rescale_with_uneven_watermarks(&trial, next - 1);
            }
            trial_watermark(&trial, next - 1);
            for (int end = fired + 1; end <= TIMES; end++) {
                for (int k = 0; k < KEYS; k++) {
                    char expected[TEXT_BYTES];
                    describe(&table, k, (end - 1) / PERIOD * PERIOD, end <= next && end % step == 0 ? end : 0, expected);
                    trial_expect(&trial, end, k, expected);
                }
            }
        }
        trial_close(&trial);
    }
}
END_TEST

/* Sends the values to key 0 in one batch; negative ones are retracted. The list ends with 0. */
static void expect_after(struct trial *trial, const int *values, const char *expected)
{
    struct change changes[ROUND_CHANGES];
    uint32_t count = 0;
    for (; values[count] != 0; count++) {
        changes[count] = (struct change){.v = abs(values[count]), .sign = values[count]};
    }
    trial_send(trial, changes, count);
    trial_expect(trial, 0, 0, expected);
}

START_TEST(a_retraction_removes_the_oldest_equal_value)
{
    struct trial trial = {.seed = _i, .spec = {.tag = WEIR_OP_GROUP_AGG, .u.agg.retracts = true}};
    trial_open(&trial, (const char *[]){"FIRST_VALUE(v)", "LAST_VALUE(v)", "ARRAY_AGG(v)", "ARRAY_AGG(DISTINCT v)", NULL});
    expect_after(&trial, (int[]){1, 2, 1, 3, 0}, "0 1 3 [1, 2, 1, 3] [1, 2, 3] ");
    expect_after(&trial, (int[]){-1, -3, 0}, "0 2 1 [2, 1] [1, 2] ");
    expect_after(&trial, (int[]){-4, -4, 0}, "");
    expect_after(&trial, (int[]){4, 5, 4, 0}, "0 2 5 [2, 1, 5] [1, 2, 5] ");
    expect_after(&trial, (int[]){-1, -2, -5, 4, 0}, "0 4 4 [4] [4] ");
    trial_close(&trial);
}
END_TEST

START_TEST(packed_numbers_keep_their_order_and_value)
{
    static const int numbers[] = {INT32_MIN, -65537, -257, -256, -255, -129, -128, -2, -1, 0, 1, 127, 128, 255, 256, 65536, 1 << 24, INT32_MAX};
    int count = (int)(sizeof(numbers) / sizeof(numbers[0]));
    struct trial trial = {.spec = {.tag = WEIR_OP_GROUP_AGG, .u.agg = {.retracts = true, .packs_values = true}}};
    trial_open(&trial, (const char *[]){"MAX(v) FILTER (WHERE v < 0)", "MIN(v)", "MAX(v)", NULL});
    for (int i = 0; i < count; i++) {
        trial_send(&trial, &(struct change){.v = numbers[i], .sign = 1}, 1);
    }
    for (int low = 0, high = count - 1; low + 1 < high; low++, high--) {
        trial_send(&trial, (struct change[]){{.v = numbers[low], .sign = -1}, {.v = numbers[high], .sign = -1}}, 2);
        trial_expect(&trial, 0, 0, weir_arena_fmt(trial.arena, "0 -1 %d %d ", numbers[low + 1], numbers[high - 1]));
    }
    trial_close(&trial);
}
END_TEST

/* GROUP-4 */
START_TEST(the_retraction_of_an_expired_row_is_ignored)
{
    struct trial trial = {.spec = {.tag = WEIR_OP_GROUP_AGG, .state_ttl_ms = {1000}, .u.agg.retracts = true}};
    trial_open(&trial, (const char *[]){"SUM(v)", "MAX(v)", "COUNT(DISTINCT v)", NULL});
    expect_after(&trial, (int[]){4, 5, 0}, "0 9 5 2 ");
    trial.kit.now_ms += 5000;
    trial.results[0][0][0] = '\0';
    expect_after(&trial, (int[]){-5, 4, 0}, "0 4 4 1 ");
    trial_close(&trial);
}
END_TEST

/* AGGSTAT-3 */
START_TEST(a_group_without_rows_leaves_no_state)
{
    struct trial trial = {.spec = {.tag = WEIR_OP_GROUP_AGG, .u.agg.retracts = true}};
    trial_open(&trial, (const char *[]){"STDDEV(1e0 / v)", "MAX(v)", "COUNT(DISTINCT v)", "FIRST_VALUE(v)", "COLLECT(v)", NULL});
    size_t checkpoint_bytes[KEYS];
    for (int k = 0; k < KEYS; k++) {
        struct change changes[] = {{k, 0, 3, 1}, {k, 0, 7, -1}, {k, 0, 99991, 1}, {k, 0, 3, -1}, {k, 0, 7, 1}, {k, 0, 99991, -1}};
        trial_send(&trial, changes, 3);
        op_kit_checkpoint(&trial.kit);
        op_kit_restore(&trial.kit, 1);
        trial_send(&trial, changes + 3, 3);
        for (int twice = 0; twice < 2; twice++) {
            op_kit_checkpoint(&trial.kit);
            op_kit_restore(&trial.kit, 1);
        }
        checkpoint_bytes[k] = trial.kit.subtasks[0].state.len;
    }
    ck_assert_uint_gt(checkpoint_bytes[0], 0);
    ck_assert_uint_eq(checkpoint_bytes[KEYS - 1], checkpoint_bytes[0]);
    trial_close(&trial);
}
END_TEST

START_TEST(a_long_list_of_one_key_is_checkpointed_in_the_background)
{
    struct trial trial = {.seed = 1, .spec = {.tag = WEIR_OP_WINDOW_AGG, .u.agg.window = {WEIR_WINDOW_TUMBLE, .size_ms = 8, .slide_ms = 8}}};
    trial_open(&trial, (const char *const[]){"ARRAY_AGG(v)", NULL});
    trial.kit.backend->inline_bytes_max = 500;
    for (int i = 0; i < 100; i++) {
        trial_send(&trial, &(struct change){.sign = 1}, 1);
    }
    op_kit_checkpoint(&trial.kit);
    op_kit_restore(&trial.kit, 1);
    ck_assert_uint_gt(trial.kit.files.bytes, 500);
    trial_close(&trial);
}
END_TEST

/* GROUP-5 */
START_TEST(the_retraction_of_an_expired_row_does_not_outlive_its_group)
{
    struct trial trial = {.spec = {.tag = WEIR_OP_GROUP_AGG, .state_ttl_ms = {100}, .u.agg.retracts = true}};
    trial_open(&trial, (const char *const[]){"SUM(v)", NULL});
    trial_send(&trial, &(struct change){.v = 1, .sign = 1}, 1);
    trial_send(&trial, &(struct change){.v = 5, .sign = -1}, 1);
    trial_send(&trial, &(struct change){.v = 2, .sign = 1}, 1);
    trial_expect(&trial, 0, 0, "0 2 ");
    trial_close(&trial);
}
END_TEST

/* Sends random inserts, and retractions that are stale if the key has at most one row. */
static void send_with_stale_retractions(struct trial *trial, struct table *table, int *rows)
{
    struct change changes[ROUND_CHANGES];
    int count = 1 + trial_below(trial, ROUND_CHANGES);
    for (int i = 0; i < count; i++) {
        int k = trial_below(trial, KEYS), v = trial_below(trial, VALUES), sign = trial_below(trial, 5) < 2 ? 1 : -1;
        while (sign < 0 && rows[k] > 1 && table->weights[k][0][v] == 0) {
            v = (v + 1) % VALUES;
        }
        changes[i] = (struct change){.k = k, .v = v, .sign = sign};
        table->weights[k][0][v] += sign;
        rows[k] += sign;
        if (rows[k] <= 0) {
            rows[k] = 0;
            memset(table->weights[k], 0, sizeof(table->weights[k]));
        }
    }
    trial_send(trial, changes, count);
}

/* GROUP-5 */
START_TEST(a_group_that_a_stale_retraction_empties_begins_anew)
{
    struct trial trial = {.seed = _i, .spec = {.tag = WEIR_OP_GROUP_AGG, .state_ttl_ms = {100}, .u.agg.retracts = true}};
    trial_open(&trial, all_calls);
    struct table table = {0};
    int rows[KEYS] = {0};
    for (int round = 0; round < 50; round++) {
        send_with_stale_retractions(&trial, &table, rows);
        for (int k = 0; k < KEYS; k++) {
            char expected[TEXT_BYTES];
            describe(&table, k, 0, 1, expected);
            trial_expect(&trial, 0, k, expected);
        }
    }
    trial_close(&trial);
}
END_TEST

/* GROUP-6. The key k has the time 10 * k, and is kept for 5 ms more. With an even seed, a
 * checkpoint has the state itself instead of a list of files. */
START_TEST(a_group_behind_the_watermark_keeps_its_result_and_leaves_no_state)
{
    struct trial trial = {.seed = 2 * _i, .spec = {.tag = WEIR_OP_GROUP_AGG, .u.agg.expiry = {true, .column = 1, .offset_ms = 5}}};
    trial_open(&trial, (const char *[]){"SUM(v)", "COUNT(DISTINCT v)", NULL});
    size_t checkpoint_bytes[KEYS];
    for (int k = 0; k < KEYS; k++) {
        struct change changes[] = {{k, 10 * k, 1, 1}, {0, 0, 0, 1}, {k, 10 * k, 0, 1}, {k, 10 * k, 2, 1}};
        trial_send(&trial, changes, 1);
        trial_watermark(&trial, 10 * k + 5);
        trial_send(&trial, changes, 4);
        trial_watermark(&trial, 10 * k + 6);
        op_kit_tick(&trial.kit, 0); /* which sweeps the state */
        for (int twice = 0; twice < 2; twice++) {
            op_kit_checkpoint(&trial.kit);
            op_kit_restore(&trial.kit, 1);
        }
        checkpoint_bytes[k] = trial.kit.subtasks[0].state.len;
        trial_send(&trial, changes, 4);
        trial_expect(&trial, 0, k, "0 4 3 ");
    }
    ck_assert_uint_eq(checkpoint_bytes[KEYS - 1], checkpoint_bytes[0]);
    trial_close(&trial);
}
END_TEST

Suite *agg_values_suite(void);
Suite *agg_values_suite(void)
{
    Suite *suite = suite_create("agg_values");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, changes_fold_to_the_aggregates_of_the_table);
    tcase_add_test(tc, a_window_has_the_rows_that_came_before_it_fired);
    tcase_add_loop_test(tc, a_retraction_removes_the_oldest_equal_value, 0, 4);
    tcase_add_test(tc, packed_numbers_keep_their_order_and_value);
    tcase_add_test(tc, the_retraction_of_an_expired_row_is_ignored);
    tcase_add_test(tc, a_group_without_rows_leaves_no_state);
    tcase_add_test(tc, a_long_list_of_one_key_is_checkpointed_in_the_background);
    tcase_add_test(tc, the_retraction_of_an_expired_row_does_not_outlive_its_group);
    tcase_add_loop_test(tc, a_group_that_a_stale_retraction_empties_begins_anew, 0, 4);
    tcase_add_loop_test(tc, a_group_behind_the_watermark_keeps_its_result_and_leaves_no_state, 0, 4);
    suite_add_tcase(suite, tc);
    return suite;
}
