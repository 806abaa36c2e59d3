#include "common/base/slip.h"

#include <check.h>

static void check_slip(struct weir_slip slip, const char *expected)
{
    ck_assert_str_eq(slip.text, expected);
}

START_TEST(only_bare_numbers_but_zero_are_named)
{
    check_slip(weir_slip_bare_duration(weir_slice_str(" 60 ")),
               "60 has no unit and means 60 milliseconds; write \"60 ms\", or \"60 s\" for seconds");
    check_slip(weir_slip_bare_duration(weir_slice_str("60ms")), "");
    check_slip(weir_slip_bare_duration(weir_slice_str("0")), "");
}
END_TEST

START_TEST(ordinary_text_is_no_slip)
{
    struct weir_slice text = weir_slice_str("Müller’s café – \xff");
    check_slip(weir_slip_character(text), "");
    ck_assert_ptr_nonnull(strstr(weir_slip_lookalike(text).text, "character 7 is a typographic quote (U+2019)"));
    ck_assert_ptr_nonnull(strstr(weir_slip_character(weir_slice_str("“topic”")).text, "a typographic quote"));
    check_slip(weir_slip_character(weir_slice_str("ü\u200b")), "character 2 is a zero-width space (U+200B); delete it");
}
END_TEST

START_TEST(a_refused_file_gets_the_likeliest_place)
{
    static const char *const cases[][2] = {
        {"a:\u00a01\nb: 2\n", "\nf:1:3: note: this is a no-break space (U+00A0)"},
        {"a: x\u00a0y\r\nb: \"2\u202fs\"\r\n", "\nf:2:6: note: this is a narrow no-break space"},
        {"a: 1\r– b\r", "\nf:2:1: note: this is a typographic dash"},
        {"a: 'x\u00a0y' – z\nb: 2 # it's\u00a0so\n", NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_error err = {.rc = WEIR_INVALID, .text = "f:2:1: wrong"};
        weir_slip_explain_file(weir_slice_str(cases[i][0]), "f", &err);
        bool right = cases[i][1] == NULL ? strcmp(err.text, "f:2:1: wrong") == 0 : strstr(err.text, cases[i][1]) != NULL;
        ck_assert_msg(right, "case %zu: %s", i, err.text);
    }
    struct weir_error full = {.rc = WEIR_INVALID};
    memset(full.text, 'x', sizeof(full.text) - 1);
    weir_slip_explain_file(weir_slice_str("\u00a0"), "f", &full);
    ck_assert_ptr_nonnull(strstr(full.text, "no-break space"));
}
END_TEST

Suite *slip_suite(void);
Suite *slip_suite(void)
{
    Suite *suite = suite_create("slip");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, only_bare_numbers_but_zero_are_named);
    tcase_add_test(tc, ordinary_text_is_no_slip);
    tcase_add_test(tc, a_refused_file_gets_the_likeliest_place);
    suite_add_tcase(suite, tc);
    return suite;
}
