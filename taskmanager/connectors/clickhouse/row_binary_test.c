#include "taskmanager/connectors/clickhouse/row_binary.h"

#include "common/expr/fn_row.h"
#include "taskmanager/formats/fmt_text.h"

#include <check.h>

/* The result is hexadecimal, with ~ in front if the value was changed, or ! if it does not fit. */
static const struct {
    const char *ours, *value, *theirs, *result;
} cases[] = {
    {"BOOLEAN", "true", "Bool", "01"},
    {"BOOLEAN", NULL, "Nullable(UInt8)", "01"},
    {"INT", NULL, "Int32", "!"},
    {"INT", "-128", "LowCardinality(Nullable(Int8))", "0080"},
    {"INT", "128", "Int8", "!"},
    {"INT", "-129", "Int8", "!"},
    {"INT", "255", "UInt8", "ff"},
    {"INT", "-1", "UInt256", "!"},
    {"BIGINT", "-2", "Int256", "feffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"},
    {"DECIMAL(20, 0)", "18446744073709551615", "UInt64", "ffffffffffffffff"},
    {"DECIMAL(20, 0)", "18446744073709551616", "UInt64", "!"},
    {"DECIMAL(5, 3)", "-1.235", "Decimal(9, 2)", "~84ffffff"},
    {"DECIMAL(5, 3)", "1.230", "Decimal(9, 2)", "7b000000"},
    {"DECIMAL(5, 3)", "99.995", "Decimal(4, 2)", "!"},
    {"INT", "100", "Decimal(4, 2)", "!"},
    {"INT", "-1", "Decimal(76, 40)", "00000000009f0a4654405ba33c0ed69ce2ffffffffffffffffffffffffffffff"},
    {"DOUBLE", "0.1", "Float32", "~cdcccc3d"},
    {"DOUBLE", "1e300", "Float32", "!"},
    {"STRING", "ab", "FixedString(3)", "616200"},
    {"STRING", "abcd", "FixedString(3)", "!"},
    {"STRING", "a'x", "Enum8('b' = 1, 'a\\'x' = -2)", "fe"},
    {"STRING", "c", "Enum8('b' = 1)", "!"},
    {"STRING", "00010203-0405-0607-0809-0a0b0c0d0e0f", "UUID", "07060504030201000f0e0d0c0b0a0908"},
    {"STRING", "00010203-0405-0607-0809-0a0b0c0d0e0f0", "UUID", "!"},
    {"STRING", "10.0.0.1", "IPv4", "0100000a"},
    {"STRING", "10.0.0.1", "IPv6", "00000000000000000000ffff0a000001"},
    {"STRING", "::1", "IPv4", "!"},
    {"DATE", "1969-12-31", "Date", "!"},
    {"DATE", "2299-12-31", "Date32", "d1d60100"},
    {"DATE", "2300-01-01", "Date32", "!"},
    {"DATE", "1899-12-31", "Date32", "!"},
    {"TIME(0)", "00:00:05", "String", "0830303a30303a3035"},
    {"TIMESTAMP(3)", "1969-12-31 23:59:59.999", "DateTime64(0)", "~ffffffffffffffff"},
    {"TIMESTAMP(3)", "1969-12-31 23:59:59", "DateTime", "!"},
    {"TIMESTAMP(3)", "2263-01-01 00:00:00", "DateTime64(9)", "!"},
    {"TIMESTAMP(3)", "1970-01-01 01:00:01", "DateTime('Europe/Berlin')", "01000000"},
    {"TIMESTAMP(3)", "2026-03-29 02:30:00", "DateTime('Europe/Berlin')", "~9880c869"},
    {"ARRAY<INT>", NULL, "Array(Int32)", "~00"},
    {"ROW<a INT, b STRING>", NULL, "Tuple(a Int16, b Nullable(String))", "~000001"},
};

START_TEST(a_value_is_written_changed_or_refused)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf scratch = {0}, bytes = {0}, result = {0};
    struct weir_value value = {.is_null = cases[_i].value == NULL};
    struct weir_error err;
    ck_assert_int_eq(weir_type_parse(weir_slice_str(cases[_i].ours), &value.type, &err), WEIR_OK);
    ck_assert(value.is_null || weir_fmt_text_read(weir_slice_str(cases[_i].value), &scratch, &value) == NULL);
    struct weir_ch_type type = weir__ch_type_parse(weir_slice_str(cases[_i].theirs), &(struct weir_ch_server){.zone = "UTC"}, arena);
    ck_assert(weir__ch_type_takes(&type, value.type));
    const char *change = NULL;
    if (weir__row_binary_put(&bytes, &type, &value, &change) != NULL) {
        weir_buf_put_str(&result, "!");
    } else {
        weir_buf_put_str(&result, change != NULL ? "~" : "");
        weir__put_hex(&result, weir_buf_slice(&bytes), false);
    }
    weir_buf_put_u8(&result, 0);
    ck_assert_str_eq((const char *)result.data, cases[_i].result);
    weir_buf_fini(&result);
    weir_buf_fini(&bytes);
    weir_buf_fini(&scratch);
    weir_arena_destroy(arena);
}
END_TEST

Suite *row_binary_suite(void);

Suite *row_binary_suite(void)
{
    Suite *suite = suite_create("row_binary");
    TCase *tcase = tcase_create("row_binary");
    tcase_add_loop_test(tcase, a_value_is_written_changed_or_refused, 0, sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
