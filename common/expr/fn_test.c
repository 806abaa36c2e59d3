/* What holds for all rows of fn.def. Their results are in tests/conformance/functions_*.slt. */
#include "common/expr/fn.h"

#include "common/base/level.h"
#include "common/base/rand.h"
#include "common/expr/bind.h"
#include "common/expr/expr_facts.h"

#include <check.h>

static struct weir_expr *bound(struct weir_arena *arena, const char *text)
{
    struct weir_expr *expr = NULL;
    struct weir_error err;
    ck_assert_msg(weir_expr_parse(weir_slice_str(text), arena, &expr, &err) == WEIR_OK, "%s: %s", text, err.text);
    ck_assert_msg(weir_expr_bind(expr, NULL, arena, &expr, &err) == WEIR_OK, "%s: %s", text, err.text);
    return expr;
}

START_TEST(only_new_functions_need_the_new_level)
{
    static const char *const pairs[][2] = {
        {"DATE_FORMAT(NOW(), 'yyyy-MM-dd''T''HH')", "DATE_FORMAT(NOW(), 'MMM')"},
        {"FLOOR(CURRENT_DATE TO MONTH)", "CEIL(NOW() TO MONTH)"},
        {"TIMESTAMPDIFF(MONTH, NOW(), NOW())", "1 + SIN(UNIX_TIMESTAMP())"},
        {"CAST(LOCALTIME AS STRING)", "CAST(LOCALTIME AS TIMESTAMP)"},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        ck_assert_msg(weir_expr_level(bound(arena, pairs[i][0])) == WEIR_LEVEL_0_1, "%s", pairs[i][0]);
        ck_assert_msg(weir_expr_level(bound(arena, pairs[i][1])) == WEIR_LEVEL_0_2, "%s", pairs[i][1]);
    }
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(costly_constants_are_left_to_the_tasks)
{
    static const char *const texts[] = {
        "REPEAT('x', 1000000)",
        "REGEXP(REPEAT('a', 60) || 'b', '^(a+)+$')",
        "REGEXP_REPLACE(REPEAT('a', 2000), '', REPEAT('b', 2000))",
        "REPEAT('a', 8000) LIKE '%' || REPEAT('a_', 2000) || 'b%'",
        "JSON_QUERY(REPEAT('[', 60) || REPEAT(']', 60), '$..*..*..*..*..*..*..*')",
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        ck_assert_msg(bound(arena, texts[i])->kind == WEIR_EXPR_CALL, "%s", texts[i]);
    }
    weir_arena_destroy(arena);
}
END_TEST

/* A stored plan of 0.5.0 may say that the call is NOT NULL, and what reads it relies on that. */
START_TEST(an_epoch_of_an_older_plan_is_never_null)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_expr *call = bound(arena, "TO_TIMESTAMP_LTZ(UNIX_TIMESTAMP(), 0)");
    struct weir_value value;
    struct weir_error err;
    call->args[0] = bound(arena, "253402300800");
    ck_assert_int_eq(weir__expr_fold(call, arena, &value, &err), WEIR_OK);
    ck_assert(value.is_null);
    call->type.not_null = true;
    ck_assert_int_eq(weir__expr_fold(call, arena, &value, &err), WEIR_OK);
    ck_assert(!value.is_null && value.u.i64 == 253402300800000000);
    call->args[0] = bound(arena, "1777887000000000000");
    ck_assert_int_eq(weir__expr_fold(call, arena, &value, &err), WEIR_DATA);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(json_paths_of_older_plans_round_numbers)
{
    static const char *const cases[][3] = {
        {"JSON_VALUE('90071992547409.93', '$')", "90071992547409.93", "9.007199254740994E13"},
        {"JSON_QUERY('[1e-400, 19.90]', '$')", "[1e-400,19.9]", "[0.0,19.9]"},
        {"JSON_QUERY('[0.10000000000000001]', '$[?(@ > 0.1)]')", "[0.10000000000000001]", "[]"},
    };
    struct weir_arena *arena = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_expr *call = bound(arena, cases[i][0]);
        for (size_t k = 1; k <= 2; k++) {
            struct weir_value value;
            ck_assert_int_eq(weir__expr_fold(call, arena, &value, &(struct weir_error){0}), WEIR_OK);
            ck_assert_msg(weir_slice_eq_str(value.u.str, cases[i][k]), "%s: %.*s", cases[i][0], WEIR_SLICE_ARG(value.u.str));
            weir_expr_round_json(call);
        }
    }
    weir_arena_destroy(arena);
}
END_TEST

static const char *const EXTREMES[] = {
    "0", "3", "-2147483648", "2147483647", "-9223372036854775808", "9223372036854775807", "1e308", "SQRT(-1)", "-0.5",
    "''", "'é😀'", "FROM_BASE64('/2HD')", "'WEEK'", "'CENTURY'", "'UTF-16'", "'(a|\\p{'", "'YYYY w D[ EEE X'",
    "'yyDDDS'", "'Pacific/Apia'", "'9999-12-31 23:59:59'", "'[{\"a\":1e999},\"\"]'", "'lax $..[-1:]'", "'$[0].a'", "'a://[@'",
    "CAST(NULL AS STRING)", "CAST(NULL AS INT)", "TRUE", "TIME '23:59:59'", "DATE '+999999-12-31'", "INTERVAL '-1' DAY",
    "TO_TIMESTAMP_LTZ(775, 3) + INTERVAL '1' SECOND * 9223372036854",
    "TO_TIMESTAMP_LTZ(-775, 3) - INTERVAL '1' SECOND * 9223372036854", "ARRAY['a', NULL]",
};

enum { NEXTREMES = sizeof(EXTREMES) / sizeof(EXTREMES[0]), CALLS = 100, ARGS_MAX = 8 };

/* Picks an argument for each letter of a signature, and returns their number. */
static uint32_t pick_args(const char *signature, struct weir_expr **extremes, struct weir_rand *rand, const struct weir_expr **args)
{
    uint32_t count = 0;
    while (*signature != '\0') {
        struct weir_expr *arg = extremes[weir_rand_below(rand, NEXTREMES)];
        struct weir_type type;
        if (weir__signature_match((char[]){*signature, '\0'}, &arg, 1, false, &type)) {
            args[count++] = arg;
            signature += 1 + strspn(signature + 1, "?*");
        }
    }
    return count;
}

/* Binding evaluates the calls, so the sanitizers see each kernel at the ends of its range. */
START_TEST(extreme_arguments_give_a_valid_tree_or_an_error)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_expr *extremes[NEXTREMES];
    struct weir_rand rand;
    weir_rand_init(&rand, 1);
    for (size_t i = 0; i < NEXTREMES; i++) {
        extremes[i] = bound(arena, EXTREMES[i]);
    }
    uint32_t evaluated = 0;
    for (const struct weir_fn *fn = weir__fns; fn < weir__fns + WEIR_FN_COUNT_; fn++) {
        const char *signature = fn->rule == WEIR_RULE_SIGNATURE ? fn->signature : fn->rule == WEIR_RULE_ROUND ? "di" : "";
        for (uint32_t i = 0; *signature != '\0' && i < CALLS; i++) {
            const struct weir_expr *args[ARGS_MAX], *made = NULL;
            struct weir_expr call = {.kind = WEIR_EXPR_CALL, .name = fn->name, .nargs = pick_args(signature, extremes, &rand, args)};
            struct weir_expr_options options = {.sql = true, .zone = i % 2 == 0 ? "America/Nuuk" : NULL};
            struct weir_error err;
            if (weir_expr_bind_node(&call, args, NULL, &options, arena, &made, &err) != WEIR_OK) {
                continue;
            }
            call = *made;
            evaluated += call.kind == WEIR_EXPR_LITERAL;
            if (weir_expr_resolve(&call, NULL, &err) != WEIR_OK) {
                ck_abort_msg("%s: %s", fn->name, err.text);
            }
        }
    }
    ck_assert_uint_gt(evaluated, 100 * CALLS);
    weir_arena_destroy(arena);
}
END_TEST

Suite *fn_suite(void);
Suite *fn_suite(void)
{
    Suite *suite = suite_create("fn");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, only_new_functions_need_the_new_level);
    tcase_add_test(tc, costly_constants_are_left_to_the_tasks);
    tcase_add_test(tc, json_paths_of_older_plans_round_numbers);
    tcase_add_test(tc, an_epoch_of_an_older_plan_is_never_null);
    tcase_add_test(tc, extreme_arguments_give_a_valid_tree_or_an_error);
    suite_add_tcase(suite, tc);
    return suite;
}
