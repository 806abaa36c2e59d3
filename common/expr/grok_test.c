#include "common/expr/grok.h"

#include <check.h>

START_TEST(every_named_pattern_compiles)
{
    static const char *const patterns[] = {
#define X(name, pattern) "%{" #name "}",
#include "common/expr/grok_patterns.def"
#undef X
    };
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        struct weir_grok *grok = NULL;
        struct weir_error err;
        ck_assert_msg(weir_grok_create(patterns[i], WEIR_GROK_NAMES, &grok, &err) == WEIR_OK, "%s: %s", patterns[i], err.text);
        weir_grok_destroy(grok);
    }
}
END_TEST

START_TEST(a_field_is_the_whole_of_what_it_names)
{
    static const char *const cases[][3] = {
        {"%{IP:x}", "from 192.0.2.255:80", "192.0.2.255"},
        {"%{IP:x}", "192.0.2.256 at 07:11:52", "no match"},
        {"%{IP:x}", "[2001:db8::8:1]", "2001:db8::8:1"},
        {"%{IP:x}", "::ffff:192.0.2.1 a", "::ffff:192.0.2.1"},
        {"%{IP:x}", "2001:db8:3:4:5:6:7:8", "2001:db8:3:4:5:6:7:8"},
        {"%{IPORHOST:x}", "192.0.2.1.example.org a", "192.0.2.1.example.org"},
        {"%{GREEDYDATA}%{NUMBER:x:float}ms", "took -12.5ms", "-12.5"},
        {"%{NUMBER}-%{NUMBER:x}", "1-2", "2"},
        {"%{QS:x}", "a \"b \\\" c\" \"d\"", "\"b \\\" c\""},
        {"%{URIPATH:x}%{URIPARAM}", "GET /a/b?c=d", "/a/b"},
        {"%{TIMESTAMP_ISO8601} %{LOGLEVEL:x}", "2026-11-21 07:11:52,123 WARNING", "WARNING"},
        {"%{SYSLOGBASE} %{GREEDYDATA:x}", "Nov  1 07:11:52 db1 sshd[7]: a: b", "a: b"},
        {"%{COMBINEDAPACHELOG} %{INT:x}", "::1 - - [21/Nov/2026:07:11:52 +0000] \"GET / HTTP/1.1\" 304 - \"-\" \"a\" 7", "7"},
        {"a=%{INT:x}|b=%{WORD:x}|c=(?P<x>.)", "b=two", "two"}, /* GROK-2 */
        {"a=%{INT:x}|b=%{WORD:x}|c=(?P<x>.)", "c=3", "3"},
        {"^(?<x>a|aa)+$", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab", "gave up"}, /* GROK-3 */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_grok *grok = NULL;
        struct weir_error err;
        uint32_t field = 0;
        ck_assert_int_eq(weir_grok_create(cases[i][0], WEIR_GROK_NAMES, &grok, &err), WEIR_OK);
        ck_assert_int_eq(weir_grok_find_field(grok, "x", &field, &err), WEIR_OK);
        enum weir_rc rc = weir_grok_match(grok, weir_slice_str(cases[i][1]));
        struct weir_slice found = weir_slice_str(rc == WEIR_LIMIT ? "gave up" : "no match");
        ck_assert(rc != WEIR_OK || weir_grok_field(grok, field, &found));
        ck_assert_msg(weir_slice_eq_str(found, cases[i][2]), "%s: %.*s", cases[i][1], WEIR_SLICE_ARG(found));
        weir_grok_destroy(grok);
    }
}
END_TEST

Suite *grok_suite(void);
Suite *grok_suite(void)
{
    Suite *suite = suite_create("grok");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, every_named_pattern_compiles);
    tcase_add_test(tc, a_field_is_the_whole_of_what_it_names);
    suite_add_tcase(suite, tc);
    return suite;
}
