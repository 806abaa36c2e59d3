#include "common/layout/state_key.h"

#include "common/base/hash.h"

#include <check.h>
#include <stdio.h>

struct parsed {
    enum weir_rc rc;
    struct weir_error err;
    uint32_t count;
    char hex[512]; /* the keys, each followed by a space */
    uint64_t hash; /* of the first */
};

/* types: separated by semicolons; the columns are called a, b, and so on. */
static struct parsed parse_spread(const char *types, uint32_t unspread, const char *text)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_field fields[8];
    struct parsed parsed = {0};
    uint32_t count = 0;
    for (const char *at = types; *at != '\0'; count++) {
        size_t len = strcspn(at, ";");
        fields[count].name = weir_arena_fmt(arena, "%c", 'a' + count);
        ck_assert_int_eq(weir_type_parse(weir_slice(at, len), &fields[count].type, &parsed.err), WEIR_OK);
        at += len + (at[len] == ';');
    }
    struct weir_state_keys keys = {0};
    parsed.rc = weir_state_key_parse((struct weir_key_columns){fields, count, count - unspread, false},
                                     text == NULL ? weir_slice(NULL, 0) : weir_slice_str(text), arena, &keys, &parsed.err);
    struct weir_buf hex = {0};
    for (uint32_t i = 0; i < keys.count; i++) {
        for (size_t k = 0; k < keys.keys[i].len; k++) {
            weir_buf_put_fmt(&hex, "%02x", keys.keys[i].data[k]);
        }
        weir_buf_put_u8(&hex, ' ');
        ck_assert(unspread > 0 || keys.hashes[i] == weir_hash_slice(keys.keys[i], 0));
    }
    weir_buf_put_u8(&hex, 0);
    (void)snprintf(parsed.hex, sizeof(parsed.hex), "%s", (const char *)hex.data);
    parsed.count = keys.count;
    parsed.hash = keys.hashes[0];
    weir_buf_fini(&hex);
    weir_arena_destroy(arena);
    return parsed;
}

START_TEST(a_text_becomes_the_bytes_of_its_keys)
{
    static const char *const cases[][3] = {
        {"TINYINT", "-128", "0180 "},
        {"INT", "258", "0102010000 "},
        {"BIGINT", "-1", "01ffffffffffffffff "},
        {"BIGINT", "NULL", "00 "},
        {"BOOLEAN;BOOLEAN", "TRUE,false", "01010100 "},
        {"DOUBLE", "-0.0", "010000000000000000 "},
        {"FLOAT", "-Infinity", "01000080ff "},
        {"DECIMAL(4, 2)", "1.500", "0196000000000000000000000000000000 "},
        {"DATE", "1970-01-03", "0102000000 "},
        {"TIME(3)", "00:00:00.001", "01e803000000000000 "},
        {"TIMESTAMP(3)", "1970-01-01 00:00:00.001", "01e803000000000000 "},
        {"STRING", "", "0100000000 "},
        {"STRING", "a,b", "0103000000612c62 "},
        {"STRING", "NULL", "00 01040000004e554c4c "},
        {"STRING;TINYINT", "a,b,7", "0103000000612c620107 "},
        {"STRING;STRING", "a,,", "01010000006101010000002c 0102000000612c0100000000 "},
        {"", NULL, " "},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct parsed parsed = parse_spread(cases[i][0], 0, cases[i][1]);
        ck_assert_msg(parsed.rc == WEIR_OK, "%s: %s", cases[i][0], parsed.err.text);
        ck_assert_str_eq(parsed.hex, cases[i][2]);
    }
}
END_TEST

START_TEST(only_the_spread_columns_choose_the_subtask)
{
    ck_assert_uint_eq(parse_spread("INT;STRING", 1, "7,x").hash, parse_spread("INT", 0, "7").hash);
    ck_assert_uint_eq(parse_spread("INT", 1, "7").hash, parse_spread("", 0, NULL).hash);
}
END_TEST

START_TEST(a_refusal_says_what_was_expected)
{
    static const char *const cases[][3] = {
        {"TINYINT", "128", "\"128\" is not a value of the key's column a; expected (a TINYINT)"},
        {"INT", "", "\"\" is not a value"},
        {"INT", "1,2", "\"1,2\" is not a value"},
        {"INT", NULL, "no key was given; expected (a INT)"},
        {"STRING;INT", "x", "the key \"x\" has too few values; expected (a STRING, b INT)"},
        {"STRING;DATE", "x,today", "\"today\" is not a value of the key's column b"},
        {"DECIMAL(4, 2)", "1.234", "\"1.234\" is not a value"},
        {"", "1", "leave the key out"},
        {"ARRAY<INT>", "[1]", "whose column a is ARRAY<INT>"},
        {"STRING;STRING;STRING;STRING", ",,,,,,,,,,,,,,,,,,,,,,,,", "too many ways"},
        {"STRING;STRING;STRING;STRING;STRING;STRING;INT", ",,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,,x", "too many ways"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct parsed parsed = parse_spread(cases[i][0], 0, cases[i][1]);
        ck_assert_msg(parsed.rc != WEIR_OK && strstr(parsed.err.text, cases[i][2]) != NULL, "%s: %s", cases[i][2], parsed.err.text);
    }
}
END_TEST

Suite *state_key_suite(void);
Suite *state_key_suite(void)
{
    Suite *suite = suite_create("state_key");
    TCase *tcase = tcase_create("parse");
    tcase_add_test(tcase, a_text_becomes_the_bytes_of_its_keys);
    tcase_add_test(tcase, only_the_spread_columns_choose_the_subtask);
    tcase_add_test(tcase, a_refusal_says_what_was_expected);
    suite_add_tcase(suite, tcase);
    return suite;
}
