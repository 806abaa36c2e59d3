#include "taskmanager/formats/json_items.h"

#include <check.h>

static const struct {
    const char *text, *items;
    enum weir_rc end;
} cases[] = {
    {"", "", WEIR_END},
    {" [ ] ", "", WEIR_END},
    {"\xef\xbb\xbf{\"a\":\"],\"}", "{\"a\":\"],\"}|", WEIR_END},
    {"[ {} ,\n[1,2],null ]", "{}|[1,2]|null|", WEIR_END},
    {"{}\r\n{}{}\n", "{}|{}|{}|", WEIR_END},
    {"[", "", WEIR_DATA},
    {"[{}", "{}|", WEIR_DATA},
    {"[{},]", "{}|", WEIR_DATA},
    {"[{}]{}", "{}|", WEIR_DATA},
    {"<html>", "", WEIR_DATA},
};

START_TEST(a_text_is_split)
{
    struct weir_json_items items;
    struct weir_buf found = {0};
    struct weir_slice item;
    struct weir_error err;
    enum weir_rc rc;
    weir_json_items_init(&items, weir_slice_str(cases[_i].text));
    while ((rc = weir_json_items_next(&items, &item, &err)) == WEIR_OK) {
        weir_buf_put_fmt(&found, "%.*s|", WEIR_SLICE_ARG(item));
    }
    ck_assert_int_eq(rc, cases[_i].end);
    ck_assert(weir_slice_eq_str(weir_buf_slice(&found), cases[_i].items));
    weir_buf_fini(&found);
}
END_TEST

Suite *json_items_suite(void);
Suite *json_items_suite(void)
{
    Suite *suite = suite_create("json_items");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, a_text_is_split, 0, sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
