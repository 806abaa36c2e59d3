#include "taskmanager/connectors/jdbc/jdbc_rounding.h"

#include <check.h>

static struct weir_jdbc_column column_of(const char *text)
{
    struct weir_type type;
    struct weir_error err;
    ck_assert_int_eq(weir_type_parse(weir_slice_str(text), &type, &err), WEIR_OK);
    return weir__jdbc_column_of(type);
}

static const struct {
    const char *from, *to;
    const char *kept, *rounded; /* rounded is NULL if every value is kept */
} pairs[] = {
    {"DECIMAL(9, 2)", "INT", "-300.00", "3.49"},
    {"DECIMAL(9, 3)", "DECIMAL(9, 2)", "0.030", "0.001"},
    {"DECIMAL(9, 2)", "DECIMAL(12, 2)", "3.49", NULL},
    {"BIGINT", "DECIMAL(30, 0)", "12", NULL},
    {"INT", "BOOLEAN", "001", "10"},
    {"INT", "BOOLEAN", "0", "-1"},
    {"BOOLEAN", "BOOLEAN", "t", NULL},
    {"DOUBLE", "BIGINT", "1.25E2", "1.25E1"},
    {"DOUBLE", "DECIMAL(9, 4)", "1.0E-4", "1.5E-4"},
    {"DOUBLE", "DECIMAL(9, 4)", "NaN", "0.30000000000000004"},
    {"DOUBLE", "FLOAT", "0.1", "0.123456789012"},
    {"DOUBLE", "FLOAT", "0.10000000149011612", "1.0E-45"},
    {"BIGINT", "FLOAT", "16777216", "16777217"},
    {"BIGINT", "DOUBLE", "9007199254740992", "9007199254740993"},
    {"DECIMAL(38, 30)", "DOUBLE", "0.100000000000000000000000000000", "0.100000000000000000000000000001"},
    {"FLOAT", "DOUBLE", "0.1", NULL},
    {"TIMESTAMP(6)", "TIMESTAMP(3)", "2026-01-02 03:04:05.678000+09", "2026-01-02 03:04:05.6789"},
    {"TIMESTAMP(3)", "TIMESTAMP_LTZ(3)", "2026-01-02 03:04:05.678", NULL},
    {"TIME(3)", "TIME(0)", "03:04:05.000", "03:04:05.5"},
    {"STRING", "DATE", "2026-01-02 00:00:00", "2026-01-02T00:01"},
    {"STRING", "INT", " +7 ", "7.5"},
    {"ARRAY<DOUBLE>", "ARRAY<INT>", "{{\"1.0\",NULL},{2,3}}", "{\"1.0\",\"2.5\"}"},
};

START_TEST(numbers_and_times_are_kept_or_rounded)
{
    struct weir_jdbc_column from = column_of(pairs[_i].from), to = column_of(pairs[_i].to);
    ck_assert(weir__jdbc_may_round(&from, &to) == (pairs[_i].rounded != NULL));
    ck_assert(!weir__jdbc_rounds(weir_slice_str(pairs[_i].kept), &to));
    ck_assert(pairs[_i].rounded == NULL || weir__jdbc_rounds(weir_slice_str(pairs[_i].rounded), &to));
}
END_TEST

START_TEST(texts_lose_blanks_and_bytes_get_zeros)
{
    const struct weir_jdbc_column varying = {.kind = WEIR_JDBC_TEXT, .length = 3};
    const struct weir_jdbc_column fixed = {.kind = WEIR_JDBC_TEXT, .length = 3, .is_padded = true};
    const struct weir_jdbc_column binary = {.kind = WEIR_JDBC_BYTES, .length = 3, .is_padded = true};
    ck_assert(!weir__jdbc_rounds(weir_slice_str("éé "), &varying));
    ck_assert(weir__jdbc_rounds(weir_slice_str("éé  "), &varying));
    ck_assert(!weir__jdbc_rounds(weir_slice_str("a"), &fixed));
    ck_assert(weir__jdbc_rounds(weir_slice_str("a "), &fixed));
    ck_assert(!weir__jdbc_rounds(weir_slice_str("abc"), &binary));
    ck_assert(weir__jdbc_rounds(weir_slice_str("ab"), &binary));
}
END_TEST

Suite *jdbc_rounding_suite(void);
Suite *jdbc_rounding_suite(void)
{
    Suite *suite = suite_create("jdbc_rounding");
    TCase *tcase = tcase_create("all");
    tcase_add_loop_test(tcase, numbers_and_times_are_kept_or_rounded, 0, sizeof(pairs) / sizeof(pairs[0]));
    tcase_add_test(tcase, texts_lose_blanks_and_bytes_get_zeros);
    suite_add_tcase(suite, tcase);
    return suite;
}
