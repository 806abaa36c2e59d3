#include "common/catalog/shadow_name.h"

#include <check.h>
#include <string.h>

#define PREFIX "a_name_with_thirty_one_bytes___"

START_TEST(names_stay_as_released)
{
    struct weir_arena *arena = weir_arena_create(0);
    ck_assert_str_eq(weir_shadow_name("orders", arena), "_weir_new_orders");
    ck_assert_str_eq(weir_shadow_old_name("orders", 1, arena), "_weir_old_orders");
    ck_assert_str_eq(weir_shadow_old_name("orders", 2, arena), "_weir_old2_orders");
    ck_assert_str_eq(weir_shadow_old_name("orders_with_a_name_that_leaves_no_room_for_a_prefix_at_all_", 1, arena),
                     "_weir_old_orders_with_a_name_that_leaves_n_0c7306cf");
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(long_names_stay_distinct_and_are_cut_between_characters)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *first = weir_shadow_name(PREFIX "é1", arena), *second = weir_shadow_name(PREFIX "é2", arena);
    ck_assert_str_ne(first, second);
    ck_assert_int_eq(strncmp(first, "_weir_new_" PREFIX "_", strlen("_weir_new_" PREFIX "_")), 0);
    weir_arena_destroy(arena);
}
END_TEST

Suite *shadow_name_suite(void);
Suite *shadow_name_suite(void)
{
    Suite *suite = suite_create("shadow_name");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, names_stay_as_released);
    tcase_add_test(tcase, long_names_stay_distinct_and_are_cut_between_characters);
    suite_add_tcase(suite, tcase);
    return suite;
}
