#include "common/layout/hosted_options.h"

#include "common/base/arena.h"

#include <check.h>

static const struct {
    const char *key, *was, *is, *expected;
} examples[] = {
    {"path", "/a", "/a", ""},
    {"path", "/a", "/b", "the option 'path' has changed, so the table has other data"},
    {"table-name", "a", NULL, "the option 'table-name' has changed, so the table has other data"},
    {"scan.fetch-size", NULL, "9", "note: the option 'scan.fetch-size' has changed"},
    {"scan.fetch-size", "8", "9", "note: the option 'scan.fetch-size' has changed"},
    {"password", "old one", "new one", ""},
};

START_TEST(only_options_that_name_the_data_cost_the_state)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *values[] = {examples[_i].was, examples[_i].is};
    struct weir_argument args[2];
    struct weir_user_call calls[2];
    for (int i = 0; i < 2; i++) {
        args[i] = (struct weir_argument){.name = examples[_i].key, .constant.bytes = weir_slice_str(values[i] != NULL ? values[i] : "")};
        calls[i] = (struct weir_user_call){.args = &args[i], .nargs = values[i] != NULL};
    }
    struct weir_buf notes = {0};
    const char *found = weir_hosted_options_compare(&calls[0], &calls[1], &notes, arena);
    if (found == NULL) {
        found = notes.len > 0 ? weir_arena_fmt(arena, "note: %.*s", WEIR_SLICE_ARG(weir_buf_slice(&notes))) : "";
    }
    ck_assert_str_eq(found, examples[_i].expected);
    weir_buf_fini(&notes);
    weir_arena_destroy(arena);
}
END_TEST

Suite *hosted_options_suite(void);
Suite *hosted_options_suite(void)
{
    Suite *suite = suite_create("hosted_options");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, only_options_that_name_the_data_cost_the_state, 0, sizeof(examples) / sizeof(examples[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
