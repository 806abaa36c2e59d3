#include "taskmanager/connectors/builtin/table/faker_expression.h"

#include "common/base/level.h"
#include "common/expr/grok.h"

#include <check.h>

static const int64_t NOW_US = 1767225600000000; /* 2026-01-01 */

/* PCRE2 judges the texts, and shares no code with what makes them. Returns how many different ones it has seen, up to 3. */
static uint32_t assert_texts_match(const char *expression, const char *pattern, struct weir_arena *arena)
{
    struct weir_error err;
    struct weir_grok *judge = NULL;
    const struct faker_node *root = weir__faker_expression(expression, arena, &err);
    ck_assert_msg(root != NULL, "%s: %s", expression, err.text);
    ck_assert_msg(weir_grok_create(weir_arena_fmt(arena, "\\A(?:%s)\\z", pattern), WEIR_GROK_REGEX, &judge, &err) == WEIR_OK, "%s",
                  err.text);
    struct weir_buf text = {0};
    struct weir_slice seen[3];
    uint32_t nseen = 0;
    for (uint64_t i = 0; i < 60; i++) {
        struct faker_draw draw = {.now_us = NOW_US, .is_forced = i < 2, .forced = i - 1};
        weir_rand_init(&draw.rand, i);
        weir_buf_clear(&text);
        (void)weir_buf_reserve(&text, 1);
        weir__faker_node_draw(root, &draw, &text);
        enum weir_rc rc = weir_grok_match(judge, weir_buf_slice(&text));
        if ((rc != WEIR_OK && rc != WEIR_LIMIT) || text.len > weir__faker_node_size(root)) {
            ck_abort_msg("%s gave %.*s", expression, WEIR_SLICE_ARG(weir_buf_slice(&text)));
        }
        bool is_new = nseen < 3;
        for (uint32_t k = 0; k < nseen; k++) {
            is_new = is_new && !weir_slice_eq(seen[k], weir_buf_slice(&text));
        }
        if (is_new) {
            seen[nseen++] = weir_arena_slice(arena, weir_buf_slice(&text));
        }
    }
    weir_buf_fini(&text);
    weir_grok_destroy(judge);
    return nseen;
}

START_TEST(expressions_give_what_they_promise)
{
    static const char *const cases[][2] = {
        {"/#{GreekPhilosopher.name}.html", "/[A-Z][a-z]+\\.html"},
        {"#{harry_potter.spells}#{Name._first_name}", "([A-Z][a-z]+){2}"},
        {"#{Options.option 'a', 'it''s','#{numerify ''n#''}')}", "a|it's|n\\d"},
        {"# #{bothify '?#-x','true'}?", "# [A-Z]\\d-x\\?"},
        {"#{letterify '?#'}", "[a-z]#"},
        {"#{number.numberBetween '-1','2'}", "-1|0|1"},
        {"#{number.numberBetween '3','0'}", "0|1|2"},
        {"#{number.numberBetween '-9223372036854775808','9223372036854775807'}", "-?\\d+"},
        {"#{random.nextInt '1','3'}", "1|2|3"},
        {"#{Number.randomDouble '2','1','3'}", "[12]\\.\\d\\d|3\\.00"},
        {"#{number.randomNumber '3','true'}", "[1-9]\\d\\d"},
        {"#{number.digits '4'}", "\\d{4}"},
        {"#{lorem.words '2'}", "[a-z]+ [a-z]+"},
        {"#{Lorem.sentence '3', '1'}", "[a-z]+( [a-z]+){2,3}"},
        {"#{date.past '15','5','SECONDS'}", "2025-12-31 23:59:(4[5-9]\\.\\d{3}|5[0-4]\\.\\d{3}|55\\.000)"},
        {"#{date.future '1','HOURS'}", "2026-01-01 (00:.*|01:00:00\\.000)"},
        {"#{time.past '2','1','MINUTES'}", "23:58:.*|23:59:00\\.000"},
        {"#{date.birthday '20','30'}", "(199[5-9]|200[0-6])-.*"},
        {"#{date.between '1960-02-01','1960-02-28 10:00:00'}", "1960-02-.*"},
        {"#{internet.emailAddress}", "[a-z]+\\.[a-z]+\\d\\d@example\\.(com|net|org)"},
        {"#{regexify '^/a.html[\\u4e00-\\u9fa5]é$'}", "/a\\.html[\\x{4e00}-\\x{9fa5}]é"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_arena *arena = weir_arena_create(0);
        ck_assert_msg(assert_texts_match(cases[i][0], cases[i][1], arena) == 3, "%s", cases[i][0]);
        weir_arena_destroy(arena);
    }
}
END_TEST

START_TEST(each_name_gives_several_texts_or_shows_its_arguments)
{
    for (uint32_t i = 0; weir__faker_name_at(i) != NULL; i++) {
        struct weir_arena *arena = weir_arena_create(0);
        struct weir_error err;
        const char *expression = weir_arena_fmt(arena, "#{%s}", weir__faker_name_at(i));
        if (weir__faker_expression(expression, arena, &err) == NULL) {
            ck_assert_msg(strstr(err.text, "expected #{") != NULL, "%s", err.text);
            expression = strstr(err.text, "expected #{") + strlen("expected ");
        }
        ck_assert_msg(assert_texts_match(expression, "[^#{}|]+", arena) >= 2, "%s", expression);
        weir_arena_destroy(arena);
    }
}
END_TEST

static void put_random_pattern(struct weir_rand *rand, uint32_t depth, struct weir_buf *out)
{
    static const char *const atoms[] = {"a",       "ß",      "\\.",       ".",     "\\d", "\\W", "\\S",
                                        "[a-cX-]", "[^ -x]", "[\\d\\]_]", "\\x41", "😀",  "-",   "\\w"};
    static const char *const repeats[] = {"", "", "", "?", "*", "+", "{2}", "{0,3}", "{1,}", "+?"};
    for (uint64_t left = 1 + weir_rand_below(rand, 3); left > 0; left--) {
        if (depth < 2 && weir_rand_below(rand, 4) == 0) {
            weir_buf_put_str(out, weir_rand_below(rand, 2) == 0 ? "(" : "(?:");
            put_random_pattern(rand, depth + 1, out);
            weir_buf_put_str(out, ")");
        } else {
            weir_buf_put_str(out, atoms[weir_rand_below(rand, sizeof(atoms) / sizeof(atoms[0]))]);
        }
        weir_buf_put_str(out, repeats[weir_rand_below(rand, depth == 0 ? 4 : sizeof(repeats) / sizeof(repeats[0]))]);
        weir_buf_put_str(out, left > 1 && weir_rand_below(rand, 3) == 0 ? "|" : "");
    }
}

START_TEST(the_texts_of_random_patterns_match_them)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct weir_arena *arena = weir_arena_create(0);
        struct weir_buf buf = {0};
        struct weir_rand rand;
        weir_rand_init(&rand, seed);
        put_random_pattern(&rand, 0, &buf);
        const char *pattern = weir_arena_strndup(arena, buf.data, buf.len);
        (void)assert_texts_match(weir_arena_fmt(arena, "#{regexify '%s'}", pattern), pattern, arena);
        weir_buf_fini(&buf);
        weir_arena_destroy(arena);
    }
}
END_TEST

START_TEST(a_wrong_expression_is_explained)
{
    static const char *const cases[][2] = {
        {"#{name.fristName}", "#{name.fristName} is not known; the nearest is #{name.firstName}"},
        {"#{StarWars.character}", "the nearest is #{harryPotter.character}"},
        {"#{internet.botUserAgentOfSomeKind}", "the nearest is #{internet."},
        {"#{xyzzy}", "is not known; docs/"},
        {"#{number.numberBetween 1,5}", "its arguments in quotes"},
        {"#{regexify '}", "its arguments in quotes"},
        {"#{name.firstName", "its arguments in quotes"},
        {"#{name.firstName 'x'}", "expected #{name.firstName}"},
        {"#{number.numberBetween '1'}", "expected #{number.numberBetween '1','100'}"},
        {"#{date.past '5','15','SECONDS'}", "does not take these arguments"},
        {"#{date.past '5','WEEKS'}", "does not take these arguments"},
        {"#{date.past '9999999999','DAYS'}", "does not take these arguments"},
        {"#{regexify '(a'}", "after 2 bytes: expected )"},
        {"#{regexify 'a)'}", "closes no group"},
        {"#{regexify '[z-a]'}", "ends before it begins"},
        {"#{regexify '[a'}", "ends too early"},
        {"#{regexify '(a)\\1'}", "escape is not supported"},
        {"#{regexify '(?=a)'}", "only (?: is supported"},
        {"#{regexify 'a{3,2}'}", "number of repetitions"},
        {"#{regexify '(((){999}){999}){999}'}", "repeat less"},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_error err;
        ck_assert_msg(weir__faker_expression(cases[i][0], arena, &err) == NULL, "%s", cases[i][0]);
        ck_assert_msg(strstr(err.text, cases[i][1]) != NULL, "%s: %s", cases[i][0], err.text);
    }
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_new_name_needs_its_level)
{
    ck_assert_uint_eq(weir__faker_expression_level("space.planet #{name.firstName} #{xyzzy} #{"), 0);
    ck_assert_uint_eq(weir__faker_expression_level("#{name.firstName} of #{ Space.planets}"), WEIR_LEVEL_0_13);
    ck_assert_uint_eq(weir__faker_expression_level("#{options.option 'a','#{space.moon}'}"), WEIR_LEVEL_0_13);
}
END_TEST

Suite *faker_expression_suite(void);
Suite *faker_expression_suite(void)
{
    Suite *suite = suite_create("faker_expression");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, expressions_give_what_they_promise);
    tcase_add_test(tc, each_name_gives_several_texts_or_shows_its_arguments);
    tcase_add_test(tc, the_texts_of_random_patterns_match_them);
    tcase_add_test(tc, a_wrong_expression_is_explained);
    tcase_add_test(tc, a_new_name_needs_its_level);
    suite_add_tcase(suite, tc);
    return suite;
}
