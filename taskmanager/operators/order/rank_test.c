#include "common/plan/spec_rank.h"
#include "taskmanager/operators/change_test_kit.h"

enum { ROUNDS = 18 };

static const struct weir_sort_key by_time_descending = {.column = COL_T, .descending = true};

/* The live rows, in the order that breaks ties. */
struct rows {
    int items[ROUNDS * CHANGES_MAX];
    int count;
};

static int partition_of(const struct weir_rank_spec *spec, int row)
{
    return spec->partition.count == 0 ? 0 : spec->partition.count == 1 ? row_k(row) : row / TEXTS;
}

static void expect_ranking(const struct trial *trial, const struct weir_rank_spec *spec, const struct rows *rows, int64_t last_t)
{
    struct result expected = {0};
    int passed[ROWS] = {0}, times_passed[ROWS] = {0};
    for (int t = TIMES - 1; t >= 0; t--) {
        int peers[ROWS] = {0};
        for (int i = 0; i < rows->count && t <= last_t; i++) {
            int row = rows->items[spec->newest_first ? rows->count - 1 - i : i];
            int p = partition_of(spec, row);
            if (row_t(row) != t) {
                continue;
            }
            passed[p]++;
            times_passed[p] += peers[p] == 0;
            int rank = (int[]){passed[p], passed[p] - peers[p], times_passed[p]}[spec->kind];
            peers[p]++;
            if (rank >= spec->first && rank <= spec->last) {
                expected.weights[row][spec->number ? rank : NO_ROW]++;
            }
        }
    }
    trial_expect(trial, &expected);
}

/* Rows that can be retracted tie in the order of their bytes, in which a NULL key comes last. */
static void list_live_rows(const int64_t *weights, struct rows *rows)
{
    rows->count = 0;
    for (int i = 0; i < ROWS; i++) {
        int row = (i + row_of(1, 0, 0)) % ROWS;
        for (int copy = 0; copy < weights[row]; copy++) {
            rows->items[rows->count++] = row;
        }
    }
}

static struct weir_rank_spec random_spec(struct trial *trial, enum weir_rank_emit emit)
{
    struct weir_rank_spec spec = {.partition = trial->keys, .order = {&by_time_descending, 1}, .emit = emit, .window_end = COL_T};
    spec.kind = trial_coin(trial) ? WEIR_RANK_ROW_NUMBER : trial_coin(trial) ? WEIR_RANK_SPARSE : WEIR_RANK_DENSE;
    spec.number = trial_coin(trial);
    spec.inserts = trial_coin(trial);
    spec.newest_first = spec.inserts && trial_coin(trial);
    spec.first = trial_coin(trial) ? 1 : 1 + trial_below(trial, 3);
    spec.last = spec.first + (int[]){0, 2, 8, 34}[trial_below(trial, 4)];
    spec.last = !spec.number && trial_below(trial, 8) == 0 ? INT64_MAX : spec.last;
    spec.upserts = trial->upserts = trial->keys.count == 1 && trial_coin(trial);
    trial->spec.output = spec.number ? trial->numbered : trial->single;
    trial->spec.state_ttl_ms[0] = spec.inserts && trial_below(trial, 4) == 0 ? 1000 : 0; /* the clock stands still */
    return spec;
}

static void run_trial(enum weir_rank_emit emit, uint32_t seed)
{
    bool windowed = emit == WEIR_RANK_AT_WINDOW_END;
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, windowed ? 2 : seed % 2, seed);
    struct weir_rank_spec spec = random_spec(&trial, emit);
    trial_open(&trial, &spec);
    struct rows rows = {0};
    int64_t weights[ROWS] = {0};
    uint64_t late = 0;
    for (int round = 0; round < ROUNDS; round++) {
        int ended_t = round / 4 - 1; /* t is the end of a row's window */
        trial_watermark(&trial, ended_t - 1);
        trial_send_random(&trial, 0, spec.inserts, 0);
        for (const struct change *change = trial.sent; change < trial.sent + trial.nsent; change++) {
            if (windowed && row_t(change->row) <= ended_t) {
                late++;
            } else {
                weights[change->row] += kind_weight(change->kind);
                rows.items[rows.count++] = change->row;
            }
        }
        if (!spec.inserts) {
            list_live_rows(weights, &rows);
        }
        expect_ranking(&trial, &spec, &rows, windowed ? ended_t : emit == WEIR_RANK_AT_END ? -1 : TIMES);
    }
    trial_watermark(&trial, WEIR_WATERMARK_MAX);
    trial_rescale(&trial);
    trial_watermark(&trial, WEIR_WATERMARK_MAX);
    expect_ranking(&trial, &spec, &rows, TIMES);
    ck_assert_uint_eq(trial.kit.late_dropped, late);
    trial_close(&trial);
}

START_TEST(changes_add_up_to_the_ranking)
{
    for (uint32_t seed = 0; seed < 200; seed++) {
        run_trial(WEIR_RANK_CHANGES, seed);
    }
}
END_TEST

/* RANK-3 */
START_TEST(a_ranking_that_waits_is_emitted_once)
{
    for (uint32_t seed = 0; seed < 40; seed++) {
        run_trial(WEIR_RANK_AT_WINDOW_END, seed);
        run_trial(WEIR_RANK_AT_END, seed);
    }
}
END_TEST

/* RANK-1. Each row displaces an older one. */
START_TEST(a_long_limit_keeps_only_its_rows_and_reads_few_of_them)
{
    enum { LIMIT = 2000 };
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, 0, 1);
    struct weir_rank_spec spec = {.first = 1, .last = LIMIT, .inserts = true, .newest_first = true};
    trial_open(&trial, &spec);
    struct change changes[LIMIT] = {0};
    trial_send(&trial, 0, changes, LIMIT);
    trial_send(&trial, 0, changes, LIMIT);
    uint64_t held = weir_mem_held(trial.kit.mem);
    for (int i = 0; i < 6; i++) {
        trial_send(&trial, 0, changes, LIMIT);
    }
    ck_assert_uint_lt(weir_mem_held(trial.kit.mem), 2 * held);
    uint64_t spent = trial.kit.effort.spent;
    weir_buf_clear(&trial.log);
    trial_send_one(&trial, 0, WEIR_INSERT, 5);
    trial_expect_log(&trial, "-D(0) +I(5)");
    ck_assert_uint_lt(trial.kit.effort.spent - spent, 5 * LIMIT);
    trial_close(&trial);
}
END_TEST

/* RANK-2 */
START_TEST(a_partition_expires_as_a_whole)
{
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, 0, 1);
    struct weir_rank_spec spec = {.order = {&by_time_descending, 1}, .first = 1, .last = 2, .number = true};
    trial.spec.output = trial.numbered;
    trial.spec.state_ttl_ms[0] = 1000;
    trial_open(&trial, &spec);
    for (int i = 0; i < 4; i++, trial.kit.now_ms += 700) {
        trial_send_one(&trial, 0, WEIR_INSERT, (int[]){8, 4, 2, 6}[i]);
    }
    trial_expect_log(&trial, "+I(8,1) +I(4,2) -U(4,2) +U(6,2)");
    trial.kit.now_ms += 700;
    trial_send_one(&trial, 0, WEIR_DELETE, 6);
    trial_send_one(&trial, 0, WEIR_INSERT, 6);
    trial_expect_log(&trial, "+I(6,1)");
    trial_close(&trial);
}
END_TEST

/* RANK-2, for a ranking of many leaves. If one had expired, there would be room for the last row. */
START_TEST(a_row_that_does_not_enter_renews_a_long_ranking_cheaply)
{
    enum { LIMIT = 2000 };
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, 0, 1);
    struct weir_rank_spec spec = {.first = 1, .last = LIMIT, .inserts = true};
    trial.spec.state_ttl_ms[0] = 1000;
    trial_open(&trial, &spec);
    struct change changes[LIMIT] = {0};
    trial_send(&trial, 0, changes, LIMIT);
    weir_buf_clear(&trial.log);
    for (int i = 0; i < 3; i++) {
        op_kit_checkpoint(&trial.kit);
        op_kit_restore(&trial.kit, 1);
        trial.kit.now_ms += 700;
        uint64_t spent = trial.kit.effort.spent;
        trial_send_one(&trial, 0, WEIR_INSERT, 4);
        ck_assert_uint_lt(trial.kit.effort.spent - spent, 100 * LIMIT);
    }
    trial.kit.now_ms += 1400;
    trial_send_one(&trial, 0, WEIR_INSERT, 5);
    trial_expect_log(&trial, "+I(5)");
    trial_close(&trial);
}
END_TEST

START_TEST(an_update_that_changes_nothing_keeps_its_row_alive)
{
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, 0, 1);
    struct weir_rank_spec spec = {.order = {&by_time_descending, 1}, .first = 1, .last = 1};
    trial.spec.state_ttl_ms[0] = 1000;
    trial_open(&trial, &spec);
    trial_send(&trial, 0, (struct change[]){{WEIR_INSERT, 8}, {WEIR_INSERT, 4}}, 2);
    for (int i = 0; i < 3; i++) {
        trial.kit.now_ms += 700;
        trial_send(&trial, 0, (struct change[]){{WEIR_UPDATE_BEFORE, 4}, {WEIR_UPDATE_AFTER, 4}}, 2);
    }
    trial_send_one(&trial, 0, WEIR_DELETE, 8);
    trial_expect_log(&trial, "+I(8) -U(8) +U(4)");
    trial_close(&trial);
}
END_TEST

/* WATERMARK-2: one of two subtasks has fired its windows, and then all rows come once more. */
START_TEST(each_key_group_keeps_its_watermark_through_rescales)
{
    struct trial trial;
    trial_init(&trial, WEIR_OP_RANK, 2, 1);
    struct weir_rank_spec spec = {
        .partition = trial.keys, .first = 1, .last = 1, .inserts = true, .emit = WEIR_RANK_AT_WINDOW_END, .window_end = COL_T};
    trial_open(&trial, &spec);
    op_kit_reopen(&trial.kit, 2);
    for (int round = 0; round < 2; round++) {
        for (int row = 0; row < ROWS; row += TEXTS) {
            trial_send_one(&trial, 0, WEIR_INSERT, row);
        }
        if (round == 0) {
            struct weir_op *ahead = op_kit_flush(&trial.kit, 0);
            op_kit_finish(&trial.kit, ahead, ahead->vtable->watermark(ahead, TIMES, &trial.kit.err));
            trial_rescale(&trial);
            op_kit_checkpoint(&trial.kit);
            op_kit_restore(&trial.kit, 1);
        }
    }
    uint64_t fired = trial.kinds[WEIR_INSERT];
    ck_assert(fired > 0 && fired < KEYS * TIMES);
    ck_assert_uint_eq(trial.kit.late_dropped, fired);
    trial_watermark(&trial, TIMES);
    ck_assert_uint_eq(trial.kinds[WEIR_INSERT], KEYS * TIMES);
    trial_close(&trial);
}
END_TEST

Suite *rank_suite(void);
Suite *rank_suite(void)
{
    Suite *suite = suite_create("rank");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, changes_add_up_to_the_ranking);
    tcase_add_test(tc, a_ranking_that_waits_is_emitted_once);
    tcase_add_test(tc, a_long_limit_keeps_only_its_rows_and_reads_few_of_them);
    tcase_add_test(tc, a_partition_expires_as_a_whole);
    tcase_add_test(tc, a_row_that_does_not_enter_renews_a_long_ranking_cheaply);
    tcase_add_test(tc, an_update_that_changes_nothing_keeps_its_row_alive);
    tcase_add_test(tc, each_key_group_keeps_its_watermark_through_rescales);
    suite_add_tcase(suite, tc);
    return suite;
}
