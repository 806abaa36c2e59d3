#include "common/base/vec.h"

#include "common/base/mem.h"

#include <check.h>

START_TEST(growth_keeps_items)
{
    int *items = NULL;
    size_t cap = 0;
    int moves = 0;
    for (int i = 0; i < 10000; i++) {
        size_t cap_before = cap;
        items = weir_vec_grow(items, &cap, sizeof(*items), (size_t)i + 1);
        moves += cap != cap_before;
        items[i] = i;
    }
    ck_assert_int_lt(moves, 15);
    for (int i = 0; i < 10000; i++) {
        ck_assert_int_eq(items[i], i);
    }
    items = weir_vec_grow(items, &cap, sizeof(*items), 100000);
    ck_assert_uint_eq(cap, 100000);
    weir_free(items);
}
END_TEST

START_TEST(exact_growth_adds_no_spare_capacity)
{
    size_t *items = NULL;
    size_t cap = 0;
    for (size_t i = 0; i < 20; i++) {
        items = weir_vec_grow_exact(items, &cap, sizeof(*items), i + 1);
        ck_assert_uint_eq(cap, i + 1);
        items[i] = i;
    }
    ck_assert_ptr_eq(weir_vec_grow_exact(items, &cap, sizeof(*items), 3), items);
    ck_assert_uint_eq(cap, 20);
    for (size_t i = 0; i < 20; i++) {
        ck_assert_uint_eq(items[i], i);
    }
    weir_free(items);
}
END_TEST

Suite *vec_suite(void);
Suite *vec_suite(void)
{
    Suite *suite = suite_create("vec");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, growth_keeps_items);
    tcase_add_test(tc, exact_growth_adds_no_spare_capacity);
    suite_add_tcase(suite, tc);
    return suite;
}
