#include "jobmanager/dashboard/panel_cache.h"

#include <check.h>

#define PANEL "- {title: T, draw: table, sql: x}\n"

static struct weir_panel_cache *create_six_panels(void)
{
    static const char text[] = "dashboard: d\ntable: t\nrefresh: 1 min\npanels:\n" PANEL PANEL PANEL PANEL PANEL PANEL;
    struct weir_panel_cache *cache;
    struct weir_error err;
    ck_assert_int_eq(weir_panel_cache_create(weir_slice_str(text), "f", &cache, &err), WEIR_OK);
    return cache;
}

static int next(struct weir_panel_cache *cache)
{
    uint32_t idx;
    return weir_panel_cache_next(cache, &idx) ? (int)idx : -1;
}

/* (PANELS-1) (PANELS-3) */
START_TEST(rows_are_kept_for_refresh_and_through_an_error)
{
    struct weir_panel_cache *cache = create_six_panels();
    ck_assert_int_eq(next(cache), -1);
    weir_panel_cache_want(cache, 0, weir_slice_str("db"));
    ck_assert_int_eq(next(cache), 0);
    ck_assert(!weir_panel_cache_is_due(cache, 0, INT64_MAX));
    weir_panel_cache_set_rows(cache, 0, weir_slice_str("rows"), 1000);
    ck_assert(!weir_panel_cache_is_due(cache, 0, 60999) && weir_panel_cache_is_due(cache, 0, 61000));

    weir_panel_cache_want(cache, 0, weir_slice_str("db"));
    ck_assert_int_eq(next(cache), 0);
    weir_panel_cache_set_error(cache, 0, &(struct weir_error){.rc = WEIR_EXTERNAL}, 62000);
    ck_assert_uint_eq(weir_panel_cache_bytes(cache), 4);
    ck_assert_int_eq(cache->panels[0].read_ms, 1000);
    ck_assert(!weir_panel_cache_is_due(cache, 0, 71999) && weir_panel_cache_is_due(cache, 0, 72000));
    weir_panel_cache_destroy(cache);
}
END_TEST

/* (PANELS-2) */
START_TEST(a_slow_database_holds_up_only_its_own_panels_and_starves_none)
{
    struct weir_panel_cache *cache = create_six_panels();
    for (uint32_t i = 0; i < 6; i++) {
        weir_panel_cache_want(cache, i, weir_slice_str(i < 5 ? "slow" : "other"));
    }
    static const int order[] = {0, 1, 2, 3, 5, -1};
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        ck_assert_int_eq(next(cache), order[i]);
    }
    weir_panel_cache_set_rows(cache, 0, weir_slice_str("rows"), 1000);
    weir_panel_cache_want(cache, 0, weir_slice_str("slow"));
    ck_assert_int_eq(next(cache), 4);
    ck_assert_int_eq(next(cache), -1);
    weir_panel_cache_destroy(cache);
}
END_TEST

Suite *panel_cache_suite(void);
Suite *panel_cache_suite(void)
{
    Suite *suite = suite_create("panel_cache");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, rows_are_kept_for_refresh_and_through_an_error);
    tcase_add_test(tc, a_slow_database_holds_up_only_its_own_panels_and_starves_none);
    suite_add_tcase(suite, tc);
    return suite;
}
