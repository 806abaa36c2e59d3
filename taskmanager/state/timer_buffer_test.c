#include "taskmanager/state/timer_buffer.h"

#include "common/base/rand.h"

#include <check.h>

enum { KEYS = 4, GROUPS = 3, TIMERS = 50 * GROUPS * KEYS, STEPS = 20000 };

/* Timers are numbered in their order. */
static struct weir_grouped_timer timer_of(size_t number)
{
    return (struct weir_grouped_timer){
        .timer = {.due = (int64_t)(number / KEYS / GROUPS), .hash = number, .key = weir_slice("abc", number % KEYS)},
        .group = number / KEYS % GROUPS};
}

START_TEST(timers_come_once_and_in_order)
{
    struct weir_timer_buffer buffer = {.is_unique = _i == 1};
    bool is_set[TIMERS] = {0}, agrees = true;
    struct weir_rand rand;
    weir_rand_init(&rand, 1);
    for (uint64_t step = 0; step < STEPS; step++) {
        size_t number = weir_rand_below(&rand, TIMERS);
        uint64_t action = weir_rand_below(&rand, 4) == 0 ? weir_rand_below(&rand, 3) : step / 2000 % 3;
        struct weir_grouped_timer timer = timer_of(number);
        const struct weir_grouped_timer *first = weir_timer_buffer_peek(&buffer);
        agrees &= memchr(is_set, true, TIMERS) == (first == NULL ? NULL : &is_set[first->timer.hash]);
        if (action == 0 && !(buffer.is_unique && is_set[number])) {
            weir_timer_buffer_add(&buffer, &timer);
            is_set[number] = true;
        } else if (action == 1 && !buffer.is_unique) {
            weir_timer_buffer_cancel(&buffer, &timer);
            is_set[number] = false;
        } else if (action == 2 && first != NULL) {
            is_set[first->timer.hash] = false;
            weir_timer_buffer_pop(&buffer, first);
        }
    }
    ck_assert(agrees);
    weir_timer_buffer_fini(&buffer);
}
END_TEST

START_TEST(a_timer_that_is_postponed_again_and_again_takes_little_memory)
{
    struct weir_timer_buffer buffer = {0};
    for (size_t number = 0; number < STEPS; number++) {
        struct weir_grouped_timer old = timer_of(number), later = timer_of(number + 1);
        weir_timer_buffer_cancel(&buffer, &old);
        weir_timer_buffer_add(&buffer, &later);
    }
    ck_assert_uint_lt(buffer.bytes, 2048);
    weir_timer_buffer_fini(&buffer);
}
END_TEST

Suite *timer_buffer_suite(void);
Suite *timer_buffer_suite(void)
{
    Suite *suite = suite_create("timer_buffer");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, timers_come_once_and_in_order, 0, 2);
    tcase_add_test(tc, a_timer_that_is_postponed_again_and_again_takes_little_memory);
    suite_add_tcase(suite, tc);
    return suite;
}
