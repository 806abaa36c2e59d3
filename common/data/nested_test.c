#include "common/data/nested.h"

#include <check.h>
#include <math.h>

static struct weir_type parsed(const char *text)
{
    struct weir_type type;
    struct weir_error err;
    ck_assert_int_eq(weir_type_parse(weir_slice_str(text), &type, &err), WEIR_OK);
    return type;
}

static const uint8_t stored_row[] = {0xfe, 0xff, 'h', 'i', 2, 0, 0, 0, 2, 0, 0, 0x80, 4, 0, 0, 0};

START_TEST(the_stored_bytes_do_not_change)
{
    struct weir_nested_writer writer = {0};
    struct weir_slice bytes;
    weir_nested_add_value(&writer, &(struct weir_value){parsed("SMALLINT"), .u.i64 = -2});
    weir_nested_add_value(&writer, &(struct weir_value){parsed("INT"), .is_null = true});
    weir_nested_add_value(&writer, &(struct weir_value){parsed("STRING"), .u.str = weir_slice_str("hi")});
    ck_assert(weir_nested_finish(&writer, parsed("ROW<a SMALLINT, b INT, c STRING>"), &bytes));
    ck_assert(weir_slice_eq(bytes, weir_slice(stored_row, sizeof(stored_row))));
    weir_nested_writer_fini(&writer);
}
END_TEST

START_TEST(equal_maps_have_equal_bytes)
{
    const double entries[2][8] = {{1, 9, -0.0, (double)NAN, -5, 2, 1, 3}, {-5, 0, -5, 2, 1, 3, 0.0, -(double)NAN}};
    struct weir_nested_writer writers[2] = {0};
    struct weir_slice bytes[2];
    for (size_t map = 0; map < 2; map++) {
        for (size_t i = 0; i < 8; i++) {
            weir_nested_add_value(&writers[map], &(struct weir_value){parsed("DOUBLE"), .u.f64 = entries[map][i]});
        }
        ck_assert(weir_nested_finish(&writers[map], parsed("MAP<DOUBLE, DOUBLE>"), &bytes[map]));
    }
    ck_assert(weir_slice_eq(bytes[0], bytes[1]));
    ck_assert_uint_eq(weir_nested_open(bytes[0]).count, 6);
    weir_nested_writer_fini(&writers[0]);
    weir_nested_writer_fini(&writers[1]);
}
END_TEST

START_TEST(damaged_bytes_never_lead_outside)
{
    bool inside = true;
    for (size_t len = 1; len <= sizeof(stored_row); len++) {
        uint8_t *bytes = weir_malloc(len);
        for (size_t damage = 0; damage < len * 256; damage++) {
            memcpy(bytes, stored_row, len);
            bytes[damage / 256] = (uint8_t)damage;
            struct weir_nested nested = weir_nested_open(weir_slice(bytes, len));
            for (uint32_t i = 0; i <= nested.count; i++) {
                struct weir_item item = weir_nested_item(&nested, i);
                inside &= item.is_null || (item.bytes.data >= bytes && item.bytes.data + item.bytes.len <= bytes + len);
                inside &= weir_item_value(item, weir_type_of(WEIR_TYPE_INT)).is_null == (item.bytes.len != 4);
            }
        }
        weir_free(bytes);
    }
    ck_assert(inside);
}
END_TEST

START_TEST(a_value_beyond_the_limit_is_refused_and_the_writer_goes_on)
{
    struct weir_nested_writer writer = {0};
    struct weir_slice bytes;
    uint8_t *large = weir_calloc(WEIR_RECORD_BYTES_MAX, 1);
    weir_nested_add(&writer, (struct weir_item){.bytes = weir_slice(large, WEIR_RECORD_BYTES_MAX - 3)});
    ck_assert(!weir_nested_finish(&writer, parsed("ARRAY<BYTES>"), &bytes));
    ck_assert(weir_nested_finish(&writer, parsed("ARRAY<BYTES>"), &bytes));
    ck_assert_uint_eq(bytes.len, 0);
    weir_free(large);
    weir_nested_writer_fini(&writer);
}
END_TEST

START_TEST(many_numbers_are_sorted_as_they_compare)
{
    enum { COUNT = 600 };
    static const char *const arrays[] = {"ARRAY<TINYINT>", "ARRAY<INT>", "ARRAY<BIGINT>", "ARRAY<FLOAT>", "ARRAY<DOUBLE>"};
    static const uint64_t special[] = {0, UINT64_C(1) << 63, UINT64_C(1) << 31, UINT64_MAX, INT64_MAX};
    struct weir_type array = parsed(arrays[_i]), type = weir_nested_item_type(array, 0);
    struct weir_nested_writer writer = {0};
    uint32_t indices[COUNT];
    for (uint32_t i = 0; i < COUNT; i++) {
        uint64_t bits = i < 20 ? special[i % 5] : i % 400 * UINT64_C(0x9e3779b97f4a7c15);
        weir_nested_add(&writer, (struct weir_item){.bytes = weir_slice(&bits, weir_type_width(type.id))});
        indices[i] = i;
    }
    struct weir_slice bytes;
    ck_assert(weir_nested_finish(&writer, array, &bytes));
    struct weir_nested nested = weir_nested_open(bytes);
    weir_nested_sort(&nested, type, indices, COUNT);
    bool ascends = true;
    for (uint32_t i = 1; i < COUNT; i++) {
        int order = weir_item_compare(weir_nested_item(&nested, indices[i - 1]), weir_nested_item(&nested, indices[i]), type);
        ascends &= order < 0 || (order == 0 && indices[i - 1] < indices[i]);
    }
    ck_assert(ascends);
    weir_nested_writer_fini(&writer);
}
END_TEST

Suite *nested_suite(void);
Suite *nested_suite(void)
{
    Suite *suite = suite_create("nested");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, the_stored_bytes_do_not_change);
    tcase_add_test(tc, equal_maps_have_equal_bytes);
    tcase_add_test(tc, damaged_bytes_never_lead_outside);
    tcase_add_test(tc, a_value_beyond_the_limit_is_refused_and_the_writer_goes_on);
    tcase_add_loop_test(tc, many_numbers_are_sorted_as_they_compare, 0, 5);
    suite_add_tcase(suite, tc);
    return suite;
}
