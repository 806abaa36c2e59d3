/* Stored plans and other releases have these keys and values, so the tests spell them out. */
#include "common/catalog/copy_marks.h"

#include <check.h>

static void expect_only(const struct weir_table_spec *table, const char *key, const char *value)
{
    ck_assert_uint_eq(table->noptions, 1);
    ck_assert_pstr_eq(weir_table_option(table, key), value);
}

START_TEST(marks_keep_their_texts)
{
    static const char *const sweeps[] = {"report", "delete"}, *const rebuilds[] = {"fill", "swap"};
    static const char *const roles[] = {"source", "new source", "target"};
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_table_spec plain = {0};
    for (enum weir_sweep_mode sweep = WEIR_SWEEP_REPORT; sweep <= WEIR_SWEEP_DELETE; sweep++) {
        const struct weir_table_spec *table = weir_copy_with_sweep(&plain, sweep, arena);
        expect_only(table, "$sweep", sweeps[sweep - 1]);
        ck_assert_int_eq(weir_copy_sweep_of(table), sweep);
        ck_assert_int_eq(weir_copy_sweep_of(weir_copy_with_sweep(table, WEIR_SWEEP_NONE, arena)), WEIR_SWEEP_NONE);
    }
    for (enum weir_copy_rebuild rebuild = WEIR_REBUILD_FILL; rebuild <= WEIR_REBUILD_SWAP; rebuild++) {
        const struct weir_table_spec *table = weir_copy_with_rebuild(&plain, rebuild, arena);
        expect_only(table, "$rebuild", rebuilds[rebuild - 1]);
        ck_assert_int_eq(weir_copy_rebuild_of(table), rebuild);
        ck_assert_int_eq(weir_copy_rebuild_of(weir_copy_with_rebuild(table, WEIR_REBUILD_NONE, arena)), WEIR_REBUILD_NONE);
    }
    for (enum weir_copy_role role = WEIR_COPY_SOURCE; role <= WEIR_COPY_TARGET; role++) {
        const struct weir_table_spec *table = weir_copy_with_role(&plain, role, arena);
        expect_only(table, "$copy-role", roles[role - 1]);
        ck_assert_int_eq(weir_copy_role_of(table), role);
        ck_assert(!weir_copy_has_mark(weir_copy_with_role(table, WEIR_COPY_NO_ROLE, arena), WEIR_MARK_COPY_ROLE));
    }
    expect_only(weir_copy_with_converts(&plain, true, arena), "$converts", "true");
    expect_only(weir_copy_with_pauses(&plain, true, arena), "$pauses", "true");
    ck_assert(!weir_copy_has_mark(weir_copy_with_converts(&plain, false, arena), WEIR_MARK_CONVERTS));
    ck_assert(!weir_copy_follows(&plain));
    weir_copy_set_follows(&plain, arena);
    expect_only(&plain, "$follows", "true");
    ck_assert(weir_copy_follows(&plain));
    ck_assert(weir_copy_is_migration_key("$converts") && weir_copy_is_migration_key("$sweep") && weir_copy_is_migration_key("$rebuild"));
    ck_assert(!weir_copy_is_migration_key("$pauses"));
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(findings_keep_their_keys)
{
    static const char *const keys[] = {"$server.3", "$problem.3", "$fix.3", "$generated.3", "$slots.3", "$old-rows.3"};
    struct weir_arena *arena = weir_arena_create(0);
    for (enum weir_copy_finding finding = WEIR_FINDING_SERVER; finding <= WEIR_FINDING_OLD_ROWS; finding++) {
        ck_assert_str_eq(weir_copy_finding_key(finding, 3, arena), keys[finding - 1]);
        ck_assert_int_eq(weir_copy_finding_of(keys[finding - 1]), finding);
    }
    ck_assert_int_eq(weir_copy_finding_of("server"), WEIR_FINDING_NONE);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(settings_keep_their_keys_and_may_repeat)
{
    static const char *const keys[] = {"$shape", "$own-columns", "$included", "$excluded", "$left-out"};
    struct weir_jobgraph graph = {.arena = weir_arena_create(0)};
    for (enum weir_copy_setting setting = WEIR_SETTING_SHAPE; setting <= WEIR_SETTING_LEFT_OUT; setting++) {
        ck_assert_ptr_null(weir_copy_setting(&graph, setting));
        weir_copy_add_setting(&graph, setting, "a");
        ck_assert_str_eq(graph.settings.given[setting].key, keys[setting]);
    }
    weir_copy_add_setting(&graph, WEIR_SETTING_LEFT_OUT, "b");
    ck_assert_pstr_eq(weir_copy_setting(&graph, WEIR_SETTING_LEFT_OUT), "a");
    ck_assert(weir_copy_setting_has(&graph, WEIR_SETTING_LEFT_OUT, "b") && !weir_copy_setting_has(&graph, WEIR_SETTING_SHAPE, "b"));
    weir_arena_destroy(graph.arena);
}
END_TEST

Suite *copy_marks_suite(void);
Suite *copy_marks_suite(void)
{
    Suite *suite = suite_create("copy_marks");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, marks_keep_their_texts);
    tcase_add_test(tc, findings_keep_their_keys);
    tcase_add_test(tc, settings_keep_their_keys_and_may_repeat);
    suite_add_tcase(suite, tc);
    return suite;
}
