#include "jobmanager/dashboard/dashboard_def.h"

#include <check.h>

/* What follows it in the panel begins at 7:3, and what follows it in the dashboard at 7:1. */
#define SMALLEST "dashboard: d\npanels:\n- title: T\n  draw: grid\n  table: t\n  sql: SELECT 1\n"

static const struct weir_dashboard_def *parse(struct weir_arena *arena, const char *text)
{
    const struct weir_dashboard_def *def;
    struct weir_error err;
    ck_assert_msg(weir_dashboard_def_parse(weir_slice_str(text), "f", arena, &def, &err) == WEIR_OK, "%s", err.text);
    return def;
}

START_TEST(what_is_left_out_has_a_default)
{
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_dashboard_def *def = parse(arena, SMALLEST "- {title: U, draw: figure, sql: x}\ntable: common");
    ck_assert_str_eq(def->title, "d");
    ck_assert_str_eq(def->jobs[0], "d");
    ck_assert_int_eq(def->refresh_ms, 5000);
    ck_assert(def->panels[0].width == 6 && def->panels[1].width == 3);
    ck_assert(weir_slice_eq_str(def->panels[0].table->text, "t") && weir_slice_eq_str(def->panels[1].table->text, "common"));
    ck_assert_ptr_null(def->panels[0].red.op);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(red_compares_a_column_with_a_constant)
{
    static const struct {
        const char *text;
        struct weir_red_rule rule;
    } cases[] = {
        {SMALLEST "  red: fault > 0.5", {">", "fault", NULL, 0.5}},
        {SMALLEST "  red: a<=-1e3", {"<=", "a", NULL, -1000}},
        {SMALLEST "  red: \"`a b` != 'x = y'\"", {"<>", "a b", "x = y", 0}},
        {SMALLEST "  red: a = TRUE", {"=", "a", NULL, 1}},
        {SMALLEST "  red: true", {"all", NULL, NULL, 0}},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_red_rule rule = parse(arena, cases[i].text)->panels[0].red;
        ck_assert_pstr_eq(rule.op, cases[i].rule.op);
        ck_assert_pstr_eq(rule.column, cases[i].rule.column);
        ck_assert_pstr_eq(rule.text, cases[i].rule.text);
        ck_assert(rule.number == cases[i].rule.number);
    }
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_mistake_is_named_with_its_place)
{
    static const char *const cases[][2] = {
        {"", "f:1:1: a dashboard's file needs the key `dashboard`"},
        {"dashboard: a/b\npanels: []", "f:1:12: a dashboard's name"},
        {"dashboard: d\npanels: []", "f:2:9: `panels` needs a list of 1 to 24"},
        {SMALLEST "refersh: 1 s", "f:7:1: unknown key `refersh`; did you mean `refresh`?"},
        {SMALLEST "refresh: 5", "f:7:10: `refresh` needs a duration"},
        {SMALLEST "title: [a]", "f:7:8: `title` needs a text"},
        {SMALLEST "job: [a, {}]", "f:7:10: `job` needs a text"},
        {SMALLEST "job: [a, b, c, d, e, f, g, h, i]", "f:7:6: `job` may name at most 8"},
        {SMALLEST "- x", "f:7:3: a panel needs the key `title`"},
        {SMALLEST "- {title: a, draw: map}", "f:7:3: a panel needs the key `sql`"},
        {SMALLEST "- {draw: doughnut, title: a, sql: x, table: t}", "f:7:10: unknown drawing `doughnut`; expected figure, "},
        {SMALLEST "  width: 13", "f:7:10: `width` counts"},
        {SMALLEST "  red: a > b", "f:7:8: `red` is"},
        {SMALLEST "  red: a > NaN", "f:7:8: `red` is"},
        {SMALLEST "  red: a/b > 1", "f:7:8: `red` is"},
        {SMALLEST "  red: a > 1 AND b > 1", "f:7:8: `red` is"},
        {SMALLEST "  red: a = 'x' OR b = 'y'", "f:7:8: `red` is"},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct weir_dashboard_def *def;
        struct weir_error err;
        ck_assert_int_eq(weir_dashboard_def_parse(weir_slice_str(cases[i][0]), "f", arena, &def, &err), WEIR_INVALID);
        ck_assert_msg(strstr(err.text, cases[i][1]) == err.text, "case %zu: %s", i, err.text);
    }
    weir_arena_destroy(arena);
}
END_TEST

Suite *dashboard_def_suite(void);
Suite *dashboard_def_suite(void)
{
    Suite *suite = suite_create("dashboard_def");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, what_is_left_out_has_a_default);
    tcase_add_test(tc, red_compares_a_column_with_a_constant);
    tcase_add_test(tc, a_mistake_is_named_with_its_place);
    suite_add_tcase(suite, tc);
    return suite;
}
