#include "taskmanager/operators/alignment.h"

#include "common/base/rand.h"

#include <check.h>

enum { LEAD_ROWS = 400, BATCH_ROWS = 50, SOURCES = 4, END_MS = 2000000, STEP_MAX_MS = 200, PATIENCE_MS = WEIR_ALIGNMENT_PATIENCE_MS };

static const struct weir_alignment_rules usual = {
    .is_on = true, .may_hold = true, .may_reorder = true, .drift_ms = 1000, .lead_rows = LEAD_ROWS};
static const struct weir_alignment_rules strict = {
    .is_on = true, .is_strict = true, .may_hold = true, .may_reorder = true, .drift_ms = 1000};

/* Rears come late and the clock stands still, so only ALIGN-1 can bring the sources to their ends. */
START_TEST(no_source_runs_away_and_all_come_to_their_ends)
{
    struct weir_rand rand;
    struct weir_alignment sources[SOURCES];
    int64_t times_ms[SOURCES] = {0}, steps_ms[SOURCES];
    weir_rand_init(&rand, (uint64_t)_i);
    for (int i = 0; i < SOURCES; i++) {
        sources[i] = weir_alignment_begin(_i % 2 == 0 ? usual : strict, 0);
        sources[i].rear_ms = INT64_MIN;
        steps_ms[i] = 1 + (int64_t)weir_rand_below(&rand, STEP_MAX_MS);
    }
    int64_t least_ms = 0;
    for (int turn = 0; least_ms < END_MS && turn < 10000000; turn++) {
        int64_t rear_ms = WEIR_NO_FRONT;
        least_ms = END_MS;
        for (int i = 0; i < SOURCES; i++) {
            int64_t front_ms = times_ms[i] >= END_MS ? WEIR_NO_FRONT : weir_alignment_front(&sources[i], 0);
            rear_ms = front_ms < rear_ms ? front_ms : rear_ms;
            least_ms = times_ms[i] < least_ms ? times_ms[i] : least_ms;
        }
        uint64_t i = weir_rand_below(&rand, SOURCES);
        if (weir_rand_below(&rand, 4) == 0) {
            sources[i].rear_ms = rear_ms;
        } else if (times_ms[i] < END_MS && weir_alignment_hold(&sources[i], 0) == 0) {
            times_ms[i] += BATCH_ROWS * steps_ms[i];
            (void)weir_alignment_note_progress(&sources[i], BATCH_ROWS, times_ms[i], 0);
        }
        if (times_ms[i] - least_ms >
            usual.drift_ms + (int64_t)(sources[i].rules.lead_rows + (uint64_t)WEIR_ALIGNMENT_MARKS * BATCH_ROWS) * steps_ms[i]) {
            ck_abort_msg("a source is at %lld, the least at %lld", (long long)times_ms[i], (long long)least_ms);
        }
    }
    ck_assert_int_eq(least_ms, END_MS);
}
END_TEST

static struct weir_alignment reach(struct weir_alignment_rules rules, int64_t watermark_ms)
{
    struct weir_alignment alignment = weir_alignment_begin(rules, 0);
    for (int i = 0; i < WEIR_ALIGNMENT_MARKS; i++) {
        (void)weir_alignment_note_progress(&alignment, LEAD_ROWS, watermark_ms, 0);
    }
    return alignment;
}

/* ALIGN-7 */
START_TEST(a_long_check_of_files_is_waited_for_unless_it_hangs)
{
    struct weir_alignment checking = reach(usual, INT64_MIN), ahead = reach(usual, END_MS);
    int64_t now_ms = 0;
    for (; now_ms < 3 * (int64_t)PATIENCE_MS; now_ms += 500) {
        weir_alignment_note_check(&checking, now_ms);
        ahead.rear_ms = weir_alignment_front(&checking, now_ms);
        ck_assert_int_gt(weir_alignment_hold(&ahead, now_ms), 0);
    }
    ck_assert_int_eq(weir_alignment_hold(&ahead, now_ms + PATIENCE_MS), 0);
}
END_TEST

START_TEST(what_stands_still_is_not_waited_for)
{
    struct weir_alignment alignment = reach(_i == 0 ? usual : strict, 50000);
    ck_assert_int_eq(weir_alignment_front(&alignment, PATIENCE_MS - 1), 50000);
    ck_assert_int_eq(weir_alignment_front(&alignment, PATIENCE_MS), WEIR_NO_FRONT);
    alignment.rear_ms = 7;
    ck_assert_int_eq(weir_alignment_hold(&alignment, 100), PATIENCE_MS);
    ck_assert_int_eq(weir_alignment_front(&alignment, PATIENCE_MS), 50000);
    ck_assert_int_eq(weir_alignment_hold(&alignment, 100 + PATIENCE_MS), 0);
    ck_assert_int_eq(weir_alignment_hold(&alignment, 200 + PATIENCE_MS), 0);
    alignment.rear_ms = 8;
    ck_assert_int_eq(weir_alignment_hold(&alignment, 300 + PATIENCE_MS), PATIENCE_MS);
}
END_TEST

START_TEST(only_strict_rules_wait_for_a_source_that_keeps_up)
{
    struct weir_alignment alignment = reach(_i == 0 ? usual : strict, 50000);
    weir_alignment_note_caught_up(&alignment, 0);
    (void)weir_alignment_note_progress(&alignment, LEAD_ROWS, 50000, 0);
    ck_assert_int_eq(weir_alignment_front(&alignment, 0), _i == 0 ? WEIR_NO_FRONT : 50000);
    (void)weir_alignment_note_progress(&alignment, 1, 50000, 0);
    ck_assert_int_eq(weir_alignment_front(&alignment, 0), 50000);
}
END_TEST

START_TEST(disorder_widens_the_drift_unless_the_rules_are_strict)
{
    struct weir_alignment alignment = reach(_i == 0 ? usual : strict, 50000);
    alignment.rear_ms = 40000;
    weir_alignment_note_time(&alignment, 50001, 50000);
    ck_assert_int_gt(weir_alignment_hold(&alignment, 0), 0);
    weir_alignment_note_time(&alignment, 45000, 50000);
    ck_assert_int_eq(weir_alignment_hold(&alignment, 0) > 0, _i == 1);
}
END_TEST

static bool pauses(const struct weir_alignment *alignment, int64_t watermark_ms, uint64_t lead_rows)
{
    struct weir_split_lead lead = {.rows = lead_rows};
    weir_alignment_judge_split(alignment, watermark_ms, lead_rows > 0, &lead);
    return lead.is_paused;
}

/* The least split gives nothing, or rows without a later time. */
START_TEST(a_split_is_paused_after_its_lead_but_not_for_ever)
{
    struct weir_alignment alignment = reach(usual, 0);
    weir_alignment_note_least_split(&alignment, 0, 2, 0);
    ck_assert(!pauses(&alignment, 1000, LEAD_ROWS) && !pauses(&alignment, 1001, 1));
    ck_assert(pauses(&alignment, 1001, LEAD_ROWS / 4) && pauses(&alignment, 1001, 0));
    (void)weir_alignment_note_progress(&alignment, _i == 0 ? 0 : 1000000, 0, 0);
    weir_alignment_note_least_split(&alignment, 0, 2, _i == 0 ? PATIENCE_MS : 0);
    (void)weir_alignment_note_progress(&alignment, 1, 0, 0);
    weir_alignment_note_least_split(&alignment, 0, 2, 0);
    ck_assert(!pauses(&alignment, 5000, LEAD_ROWS));
    weir_alignment_note_least_split(&alignment, 1, 2, 0);
    ck_assert(pauses(&alignment, 5000, LEAD_ROWS));
}
END_TEST

/* ALIGN-6 */
START_TEST(cautious_rules_act_after_a_trial_and_until_a_row_is_out_of_order)
{
    struct weir_alignment_rules cautious = usual;
    cautious.is_cautious = true;
    struct weir_alignment alignment = reach(cautious, 50000);
    alignment.rear_ms = 0;
    ck_assert(!weir_alignment_note_progress(&alignment, LEAD_ROWS, 50000, 0));
    ck_assert(weir_alignment_hold(&alignment, 0) == 0 && !alignment.has_acted);
    ck_assert(weir_alignment_note_progress(&alignment, WEIR_ALIGNMENT_TRIAL_ROWS, 50000, 0));
    ck_assert(weir_alignment_hold(&alignment, 0) > 0 && !weir_alignment_wants_splits_aligned(&alignment));
    (void)weir_alignment_note_progress(&alignment, WEIR_ALIGNMENT_SPLIT_TRIAL_ROWS, 50000, 0);
    weir_alignment_note_least_split(&alignment, 0, 2, 0);
    ck_assert(weir_alignment_wants_splits_aligned(&alignment) && pauses(&alignment, 50000, LEAD_ROWS));

    weir_alignment_note_time(&alignment, 50000, 50000);
    ck_assert(weir_alignment_has_stood_down(&alignment) && !weir_alignment_note_progress(&alignment, LEAD_ROWS, 50000, 0));
    ck_assert(weir_alignment_hold(&alignment, 0) == 0 && !pauses(&alignment, 50000, LEAD_ROWS));
    weir_alignment_note_caught_up(&alignment, PATIENCE_MS);
    ck_assert(alignment.has_acted);
    weir_alignment_note_caught_up(&alignment, 3600000);
    ck_assert(!alignment.has_acted);
}
END_TEST

Suite *alignment_suite(void);
Suite *alignment_suite(void)
{
    Suite *suite = suite_create("alignment");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, no_source_runs_away_and_all_come_to_their_ends, 0, 20);
    tcase_add_loop_test(tc, what_stands_still_is_not_waited_for, 0, 2);
    tcase_add_loop_test(tc, only_strict_rules_wait_for_a_source_that_keeps_up, 0, 2);
    tcase_add_loop_test(tc, disorder_widens_the_drift_unless_the_rules_are_strict, 0, 2);
    tcase_add_loop_test(tc, a_split_is_paused_after_its_lead_but_not_for_ever, 0, 2);
    tcase_add_test(tc, cautious_rules_act_after_a_trial_and_until_a_row_is_out_of_order);
    tcase_add_test(tc, a_long_check_of_files_is_waited_for_unless_it_hangs);
    suite_add_tcase(suite, tc);
    return suite;
}
