#include "jobmanager/history/history_piece.h"

#include "common/base/hmap.h"
#include "common/base/mem.h"
#include "common/base/rand.h"
#include "jobmanager/history/failure_words.h"

#include <check.h>
#include <math.h>
#include <stdio.h>

enum { INTERVAL_MS = 10000, SLOT = 170000000, MB = 1 << 20 };

static int64_t time_of(int64_t slot)
{
    return slot * INTERVAL_MS + 7;
}

/* Every value of the sums is `value`, and every value of vertex v is value + v. */
static void put_job(struct weir_history *history, const char *id, uint32_t nvertices, int64_t slot, float value)
{
    float *values = weir_calloc(WEIR_HISTORY_JOB_WIDTH + nvertices * WEIR_FIGURE_COUNT_, sizeof(float));
    for (uint32_t i = 0; i < WEIR_HISTORY_JOB_WIDTH; i++) {
        values[i] = value;
    }
    weir_history_put(history, &(struct weir_history_row){WEIR_HISTORY_JOB, id, false, time_of(slot), values, WEIR_HISTORY_JOB_WIDTH});
    for (uint32_t i = 0; i < nvertices * WEIR_FIGURE_COUNT_; i++) {
        values[i] = value + (float)(i / WEIR_FIGURE_COUNT_);
    }
    weir_history_put(history, &(struct weir_history_row){WEIR_HISTORY_JOB, id, true, time_of(slot), values, nvertices * WEIR_FIGURE_COUNT_});
    weir_free(values);
}

/* -1 where nothing is known. */
static float point(const struct weir_history *history, const char *id, uint32_t vertex, uint32_t column, int64_t slot, uint32_t step)
{
    float value;
    weir_history_read(weir_history_find(history, WEIR_HISTORY_JOB, id), vertex, column, (struct weir_history_window){slot, step, 1}, &value);
    return isnan(value) ? -1 : value;
}

static float sum_at(const struct weir_history *history, const char *id, int64_t slot)
{
    return point(history, id, UINT32_MAX, WEIR_FIGURE_RECORDS_IN, slot, 1);
}

static enum weir_history_fate fate_by_name(void *ctx, const char *id)
{
    (void)ctx;
    return id[0] == 'e' ? WEIR_HISTORY_ENDED : id[0] == 'u' ? WEIR_HISTORY_UNLISTED : WEIR_HISTORY_LIVE;
}

START_TEST(samples_in_any_order_equal_a_plain_array)
{
    enum { SLOTS = 4000 };
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    struct weir_rand rand;
    weir_rand_init(&rand, (uint64_t)_i);
    static float model[SLOTS];
    memset(model, 0, sizeof(model));
    int newest = 500;
    for (int n = 1; n < 600 && newest < SLOTS - 500; n++) {
        int reach = weir_rand_below(&rand, 40) == 0 ? 450 : 4;
        int slot = n == 1 ? newest : newest + (int)weir_rand_below(&rand, 2 * reach + 1) - reach;
        put_job(history, "j", 2, SLOT + slot, (float)n);
        newest = slot > newest ? slot : newest;
        model[slot] = model[slot] == 0 ? (float)n : model[slot]; /* (HISTORY-1) */
        for (int s = newest - 460; s <= newest + 2; s++) {
            float expected = s > newest - WEIR_HISTORY_SAMPLES_MAX && model[s] != 0 ? model[s] : -1;
            if (sum_at(history, "j", SLOT + s) != expected || point(history, "j", 1, 3, SLOT + s, 1) != expected + (expected > 0)) {
                ck_abort_msg("after %d samples, slot %d is not %g", n, s, (double)expected);
            }
        }
    }
    weir_history_destroy(history);
}
END_TEST

START_TEST(a_step_has_the_mean_or_the_extreme_of_what_is_known)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    put_job(history, "j", 1, SLOT, 2);
    put_job(history, "j", 1, SLOT + 1, NAN);
    put_job(history, "j", 1, SLOT + 3, 6);
    ck_assert(point(history, "j", UINT32_MAX, WEIR_FIGURE_RECORDS_IN, SLOT, 6) == 4);
    ck_assert(point(history, "j", 0, WEIR_FIGURE_BUSY_MIN, SLOT, 6) == 2);
    ck_assert(point(history, "j", 0, WEIR_FIGURE_BUSY_MAX, SLOT, 6) == 6);
    ck_assert(point(history, "j", UINT32_MAX, WEIR_HISTORY_CKPT_DURATION, SLOT, 6) == 6);
    ck_assert(point(history, "j", UINT32_MAX, WEIR_FIGURE_RECORDS_IN, SLOT + 1, 2) == -1);
    ck_assert(point(history, "j", 1, 0, SLOT, 6) == -1);
    put_job(history, "j", 1, SLOT + 1, 5); /* fills in what was not known */
    put_job(history, "j", 1, SLOT + 1, 9);
    ck_assert(sum_at(history, "j", SLOT + 1) == 5);
    ck_assert(point(history, "j", UINT32_MAX, WEIR_HISTORY_CKPT_DURATION, SLOT + 1, 1) == 9);
    ck_assert_int_eq(weir_history_begins_ms(history), (int64_t)SLOT * INTERVAL_MS);
    weir_history_destroy(history);
}
END_TEST

START_TEST(short_jobs_cost_little)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, 64 * MB);
    for (int i = 0; i < 2000; i++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "e%d", i);
        put_job(history, id, 3, SLOT + i, 1);
        put_job(history, id, 3, SLOT + i + 1, 1);
    }
    weir_history_sweep(history, time_of(SLOT + 2001), fate_by_name, NULL);
    ck_assert(sum_at(history, "e0", SLOT) == 1); /* listed, although it ended hours ago */
    ck_assert_uint_lt(history->bytes, 2000 * 1200);
    weir_history_destroy(history);
}
END_TEST

/* (HISTORY-2) */
START_TEST(beyond_the_limit_ended_jobs_go_and_then_the_largest_keeps_its_sums)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    for (int s = 0; s < 100; s++) {
        put_job(history, "e-old", 20, SLOT - 200 + s, 1);
        put_job(history, "e-new", 20, SLOT - 100 + s, 1);
    }
    bool lost_only_the_older = false;
    for (int s = 0; s < 400; s++) {
        weir_history_sweep(history, time_of(SLOT + s), fate_by_name, NULL);
        put_job(history, "small", 2, SLOT + s, 3);
        put_job(history, "large", 130, SLOT + s, 4);
        ck_assert_uint_le(history->bytes, MB);
        lost_only_the_older |= sum_at(history, "e-old", SLOT - 101) < 0 && point(history, "large", 0, 0, SLOT, 1) == 4 &&
                               sum_at(history, "e-new", SLOT - 1) == 1;
    }
    ck_assert(lost_only_the_older);
    ck_assert(sum_at(history, "large", SLOT + 40) == 4);
    ck_assert(point(history, "large", 0, 0, SLOT + 399, 1) == -1);
    ck_assert(point(history, "small", 1, 0, SLOT + 40, 1) == 4);
    weir_history_destroy(history);
}
END_TEST

START_TEST(too_many_live_jobs_keep_a_shorter_past)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    char id[16];
    for (int s = 0; s < 100; s++) {
        weir_history_sweep(history, time_of(SLOT + s), fate_by_name, NULL);
        for (int i = 0; i < 500; i++) {
            (void)snprintf(id, sizeof(id), "j%d", i);
            put_job(history, id, 1, SLOT + s, (float)s);
        }
    }
    ck_assert_uint_le(history->bytes, MB);
    ck_assert(sum_at(history, id, SLOT + 99) == 99);
    ck_assert(sum_at(history, id, SLOT + 90) == 90);
    ck_assert(sum_at(history, id, SLOT) == -1);
    weir_history_destroy(history);
}
END_TEST

START_TEST(a_sweep_forgets_the_unlisted_the_gone_and_the_future)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    weir_history_sample_tm(history, &(struct weir_tm_view){.id = "tm"}, time_of(SLOT));
    put_job(history, "unlisted", 1, SLOT, 1);
    put_job(history, "j", 1, SLOT + 9000, 1); /* then the clock is set back */
    weir_history_sweep(history, time_of(SLOT + 300), fate_by_name, NULL);
    ck_assert_ptr_null(weir_history_find(history, WEIR_HISTORY_JOB, "unlisted"));
    ck_assert_ptr_nonnull(weir_history_find(history, WEIR_HISTORY_TM, "tm"));
    put_job(history, "j", 1, SLOT + 300, 2);
    ck_assert(sum_at(history, "j", SLOT + 300) == 2);
    weir_history_sweep(history, time_of(SLOT + 362), fate_by_name, NULL);
    ck_assert_ptr_null(weir_history_find(history, WEIR_HISTORY_TM, "tm"));
    weir_history_destroy(history);
}
END_TEST

START_TEST(a_wide_job_travels_in_small_pieces_while_the_history_changes)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, 64 * MB);
    struct weir_history *copy = weir_history_create(INTERVAL_MS, 64 * MB);
    for (int s = 0; s < 360; s++) {
        put_job(history, "unlisted", 100, SLOT + s, 1);
        put_job(history, "wide", 1000, SLOT + s, (float)s);
        put_job(history, "last", 1, SLOT + s, 5);
    }
    weir_history_put_excerpt(history, "wide", 77, "a line\n", false);
    weir_history_put_event(history, &(struct weir_event){9, WEIR_EVENT_MACHINE, "", "TaskManager t", "joined", ""});
    struct weir_history_cursor cursor = {0};
    struct weir_buf piece = {0};
    struct weir_error err;
    for (bool has_more = true; has_more; weir_buf_clear(&piece)) {
        has_more = weir_history_piece_encode(history, &cursor, &piece);
        ck_assert_uint_lt(piece.len, 3 * WEIR_HISTORY_PIECE_BYTES);
        ck_assert_int_eq(weir_history_piece_merge(copy, weir_buf_slice(&piece), &err), WEIR_OK);
        weir_history_sweep(history, time_of(SLOT + 359), fate_by_name, NULL); /* removes the one that is being sent */
    }
    for (int s = 0; s < 360; s++) {
        ck_assert(point(copy, "wide", 999, 11, SLOT + s, 1) == s + 999 && sum_at(copy, "last", SLOT + s) == 5);
    }
    ck_assert_str_eq(weir_history_excerpt(copy, "wide", 77), "a line\n");
    ck_assert_uint_eq(copy->events.count, 1);
    weir_history_clear_news(history);
    cursor = (struct weir_history_cursor){.from_ms = time_of(SLOT + 359), .only_news = true};
    ck_assert(!weir_history_piece_encode(history, &cursor, &piece));
    ck_assert_uint_lt(piece.len, 49000); /* one sample of 1,000 vertices */
    weir_buf_fini(&piece);
    weir_history_destroy(copy);
    weir_history_destroy(history);
}
END_TEST

START_TEST(a_file_is_read_at_another_interval_and_a_cut_one_is_refused)
{
    struct weir_history *history = weir_history_create(INTERVAL_MS, MB);
    struct weir_history *finer = weir_history_create(INTERVAL_MS / 2, MB);
    put_job(history, "j", 1, SLOT, 1);
    put_job(history, "j", 1, SLOT + 1, 2);
    struct weir_buf file = {0};
    struct weir_error err;
    weir_history_file_encode(history, &file);
    ck_assert_int_eq(weir_history_file_merge(finer, weir_slice(file.data, file.len - 1), &err), WEIR_CORRUPT);
    ck_assert_int_eq(weir_history_file_merge(finer, weir_slice(file.data + 1, file.len - 1), &err), WEIR_CORRUPT);
    ck_assert_uint_eq(weir_hmap_count(finer->subjects), 0);
    ck_assert_int_eq(weir_history_file_merge(finer, weir_buf_slice(&file), &err), WEIR_OK);
    ck_assert(sum_at(finer, "j", 2 * SLOT) == 1 && sum_at(finer, "j", 2 * SLOT + 1) == -1 && sum_at(finer, "j", 2 * SLOT + 2) == 2);
    weir_buf_fini(&file);
    weir_history_destroy(finer);
    weir_history_destroy(history);
}
END_TEST

static bool note_time(void *ctx, const struct weir_event *event)
{
    weir_buf_put_fmt(ctx, "%d ", (int)event->at_ms);
    return true;
}

static void check_walk(const struct weir_event_list lists[2], struct weir_event_filter filter, const char *expected)
{
    struct weir_buf times = {0};
    weir_event_list_walk(&lists[0], &lists[1], &filter, note_time, &times);
    weir_buf_put_u8(&times, 0);
    ck_assert_str_eq((const char *)times.data, expected);
    weir_buf_fini(&times);
}

START_TEST(events_are_merged_filtered_and_limited)
{
    struct weir_event_list lists[2] = {{0}, {.is_sorted = true}};
    ck_assert(weir_event_list_add(&lists[0], &(struct weir_event){1, WEIR_EVENT_JOB, "a", "s", "t", ""}));
    ck_assert(weir_event_list_add(&lists[0], &(struct weir_event){3, WEIR_EVENT_JOB, "b", "s", "t", ""}));
    ck_assert(weir_event_list_add(&lists[1], &(struct weir_event){4, WEIR_EVENT_MACHINE, "", "s", "t", ""}));
    ck_assert(weir_event_list_add(&lists[1], &(struct weir_event){2, WEIR_EVENT_CHECKPOINT, "a", "s", "t", ""}));
    ck_assert(!weir_event_list_add(&lists[1], &(struct weir_event){2, WEIR_EVENT_CHECKPOINT, "a", "s", "t", ""}));
    check_walk(lists, (struct weir_event_filter){.until_ms = 9}, "4 3 2 1 ");
    check_walk(lists, (struct weir_event_filter){.since_ms = 2, .until_ms = 3}, "3 2 ");
    check_walk(lists, (struct weir_event_filter){.until_ms = 9, .job_id = "a"}, "2 1 ");
    check_walk(lists, (struct weir_event_filter){.until_ms = 9, .job_id = "a", .with_cluster = true}, "4 2 1 ");
    check_walk(lists, (struct weir_event_filter){.until_ms = 9, .kinds = 1u << WEIR_EVENT_JOB}, "3 1 ");
    for (int i = 10; i < 3000; i++) {
        weir_event_list_add(&lists[0], &(struct weir_event){i, WEIR_EVENT_RESTART, "loud", "s", "t", ""});
    }
    ck_assert_uint_eq(lists[0].count, 2 + WEIR_EVENTS_PER_JOB_MAX);
    check_walk(lists, (struct weir_event_filter){.until_ms = 2800}, "2800 4 3 2 1 ");
    for (int i = 3000; i < 6000; i++) {
        weir_event_list_add(&lists[0], &(struct weir_event){i, WEIR_EVENT_SETTING, "", "s", "t", ""});
    }
    check_walk(lists, (struct weir_event_filter){.until_ms = 4000}, "4000 4 2 ");
    weir_event_list_clear(&lists[0]);
    weir_event_list_clear(&lists[1]);
}
END_TEST

static void check_take(char *text, const char *expected)
{
    ck_assert_str_eq(text, expected);
    weir_free(text);
}

START_TEST(a_cause_has_no_numbers_and_a_cut_text_no_broken_character)
{
    check_take(weir_failure_cause_copy("TaskManager 127.0.0.1:6-0a3f9c was lost after 12ms, row7\nmore"), "TaskManager #.#.#.#:#-# was lost after #ms, row#");
    check_take(weir_failure_cause_copy("a bad job deadbeef: \xc3\xa4"), "a bad job #: \xc3\xa4");
    check_take(weir_failure_cause_copy(""), "");
    check_take(weir_event_text_copy("ab\xc3\xa4" "cdef", 6), "ab\xe2\x80\xa6");
    check_take(weir_event_text_copy("abcdef", 6), "abcdef");
}
END_TEST

START_TEST(the_lines_around_a_failure_come_from_both_logs_in_order)
{
    struct weir_buf logs[2] = {{0}}, expected = {0};
    for (int second = 0; second < 60; second++) {
        weir_buf_put_fmt(&logs[second % 3 == 0], "ts=1970-01-01T00:00:%02d.000Z line\n", second);
        if (second > 16 && second <= 36) {
            weir_buf_put_fmt(&expected, "ts=1970-01-01T00:00:%02d.000Z line\n", second);
        }
    }
    weir_buf_put_u8(&expected, 0);
    check_take(weir_failure_log_copy(weir_buf_slice(&logs[0]), weir_buf_slice(&logs[1]), 30500), (const char *)expected.data);
    check_take(weir_failure_log_copy(weir_slice(NULL, 0), weir_slice_str("odd"), 0), "odd\n");
    weir_buf_fini(&logs[0]);
    weir_buf_fini(&logs[1]);
    weir_buf_fini(&expected);
}
END_TEST

Suite *history_suite(void);
Suite *history_suite(void)
{
    Suite *suite = suite_create("history");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, samples_in_any_order_equal_a_plain_array, 1, 4);
    tcase_add_test(tc, a_step_has_the_mean_or_the_extreme_of_what_is_known);
    tcase_add_test(tc, short_jobs_cost_little);
    tcase_add_test(tc, beyond_the_limit_ended_jobs_go_and_then_the_largest_keeps_its_sums);
    tcase_add_test(tc, too_many_live_jobs_keep_a_shorter_past);
    tcase_add_test(tc, a_sweep_forgets_the_unlisted_the_gone_and_the_future);
    tcase_add_test(tc, a_wide_job_travels_in_small_pieces_while_the_history_changes);
    tcase_add_test(tc, a_file_is_read_at_another_interval_and_a_cut_one_is_refused);
    tcase_add_test(tc, events_are_merged_filtered_and_limited);
    tcase_add_test(tc, a_cause_has_no_numbers_and_a_cut_text_no_broken_character);
    tcase_add_test(tc, the_lines_around_a_failure_come_from_both_logs_in_order);
    suite_add_tcase(suite, tc);
    return suite;
}
