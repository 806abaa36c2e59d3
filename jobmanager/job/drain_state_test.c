#include "jobmanager/job/drain_state.h"

#include <check.h>

/* Lets one attempt begin and fail at now_ms; returns the length of the pause after it. */
static int64_t fail_once(struct weir_drain *drain, int64_t now_ms)
{
    weir_drain_move(drain, WEIR_DRAIN_ON_BEGUN, now_ms);
    weir_drain_move(drain, WEIR_DRAIN_ON_FAILED, now_ms);
    weir_drain_move(drain, WEIR_DRAIN_ON_STOPPED, now_ms);
    ck_assert_int_eq(drain->state, WEIR_DRAIN_ENDING);
    ck_assert_int_eq(weir_drain_deadline_ms(drain), INT64_MAX);
    weir_drain_move(drain, WEIR_DRAIN_ON_OWED, now_ms);
    return weir_drain_deadline_ms(drain) - now_ms;
}

START_TEST(pauses_double_up_to_their_limit)
{
    static const int64_t pauses_ms[] = {1000, 2000, 4000, 8000, 16000, 30000, 30000};
    struct weir_drain drain = {0};
    int64_t now_ms = 5;
    for (size_t i = 0; i < sizeof(pauses_ms) / sizeof(pauses_ms[0]); i++) {
        ck_assert_int_eq(fail_once(&drain, now_ms), pauses_ms[i]);
        now_ms += pauses_ms[i];
        weir_drain_move(&drain, WEIR_DRAIN_ON_OWED, now_ms - 1);
        weir_drain_move(&drain, WEIR_DRAIN_ON_TICK, now_ms - 1);
        ck_assert_int_eq(drain.state, WEIR_DRAIN_PAUSING);
        weir_drain_move(&drain, WEIR_DRAIN_ON_TICK, now_ms);
        ck_assert_int_eq(drain.state, WEIR_DRAIN_PLACING);
    }
}
END_TEST

START_TEST(a_later_drain_does_not_wait_for_failures_of_an_earlier_one)
{
    struct weir_drain drain = {0};
    ck_assert_int_eq(fail_once(&drain, 0), 1000);
    drain.has_thrown = true;
    weir_drain_move(&drain, WEIR_DRAIN_ON_DROPPED, 1);
    ck_assert(!drain.has_thrown);
    ck_assert_int_eq(weir_drain_deadline_ms(&drain), INT64_MAX);
    weir_drain_move(&drain, WEIR_DRAIN_ON_OWED, 2);
    ck_assert_int_eq(drain.state, WEIR_DRAIN_PLACING);
    ck_assert_int_eq(fail_once(&drain, 3), 1000);
}
END_TEST

START_TEST(damage_is_final)
{
    struct weir_drain drain = {0};
    weir_drain_move(&drain, WEIR_DRAIN_ON_BEGUN, 0);
    weir_drain_move(&drain, WEIR_DRAIN_ON_DAMAGED, 0);
    for (enum weir_drain_event event = WEIR_DRAIN_ON_OWED; event <= WEIR_DRAIN_ON_DROPPED; event++) {
        weir_drain_move(&drain, event, 1000000);
        ck_assert_int_eq(drain.state, WEIR_DRAIN_HOPELESS);
    }
}
END_TEST

Suite *drain_state_suite(void);
Suite *drain_state_suite(void)
{
    Suite *suite = suite_create("drain_state");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, pauses_double_up_to_their_limit);
    tcase_add_test(tc, a_later_drain_does_not_wait_for_failures_of_an_earlier_one);
    tcase_add_test(tc, damage_is_final);
    suite_add_tcase(suite, tc);
    return suite;
}
