#include "taskmanager/connectors/iceberg/ice_refusal.h"

#include <check.h>

START_TEST(each_form_gives_one_line_without_credentials)
{
    static const char *const cases[][2] = {
        {"{\"error\":{\"message\":\"no\\n  way\",\"type\":\"Bad\"}}", "no way"},
        {"{\"error\":{\"type\":\"Bad\"}}", "Bad"},
        {"{\"Message\":\"denied\"}", "denied"},
        {"{\"error\":\"invalid_scope\",\"error_description\":\"unknown\"}", "invalid_scope: unknown"},
        {"{\"message\":\"expected host:h\\nX-Amz-Security-Token:hush\"}", "expected host:h ..."},
        {"got authorization: Bearer hush", "got authorization: ..."},
        {"bell\a", "bell\\u0007"},
        {"", ""},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        ck_assert_str_eq(weir__ice_refusal_text(weir_slice_str(cases[i][0]), false, arena), cases[i][1]);
    }
    ck_assert_str_eq(weir__ice_refusal_text(weir_slice_str("secret=hush"), true, arena), "");
    ck_assert_str_eq(weir__ice_refusal_text(weir_slice_str(weir_arena_fmt(arena, "token %0300d", 1)), false, arena), "token...");
    weir_arena_destroy(arena);
}
END_TEST

Suite *ice_refusal_suite(void);
Suite *ice_refusal_suite(void)
{
    Suite *suite = suite_create("ice_refusal");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, each_form_gives_one_line_without_credentials);
    suite_add_tcase(suite, tcase);
    return suite;
}
