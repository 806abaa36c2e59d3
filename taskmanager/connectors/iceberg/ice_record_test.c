#include "taskmanager/connectors/iceberg/ice_record.h"

#include "common/base/rand.h"

#include <check.h>

enum { BYTES_MAX = 300, ROUNDS = 20000 };

static int sign_of(int order)
{
    return (order > 0) - (order < 0);
}

START_TEST(records_compare_as_their_bytes_and_are_read_back)
{
    struct weir_buf bytes = {0};
    struct weir_rand rand;
    weir_rand_init(&rand, 1);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        uint8_t one[BYTES_MAX], other[BYTES_MAX];
        size_t len = weir_rand_below(&rand, round % 8 == 0 ? BYTES_MAX : 20);
        for (size_t i = 0; i < BYTES_MAX; i++) {
            one[i] = other[i] = (uint8_t)weir_rand_below(&rand, 256);
        }
        for (uint64_t changes = weir_rand_below(&rand, 3); changes > 0; changes--) {
            other[weir_rand_below(&rand, len + 1)] = (uint8_t)weir_rand_below(&rand, 256);
        }
        const struct ice_record record = {weir_slice(one, len), weir_slice(other, round % 3 == 0 ? weir_rand_below(&rand, 20) : len)};
        weir_buf_fini(&bytes); /* so that every record has to grow the buffer */
        weir__ice_record_put(&bytes, record);
        struct weir_reader reader = weir_reader(weir_buf_slice(&bytes));
        struct ice_record found = weir__ice_record_next(&reader);
        bool is_same =
            !reader.failed && reader.rest.len == 0 && weir_slice_eq(found.key, record.key) && weir_slice_eq(found.value, record.value);
        if (!is_same || sign_of(weir__ice_key_compare(record.key, record.value)) != sign_of(weir_slice_cmp(record.key, record.value))) {
            ck_abort_msg("round %u", round);
        }
    }
    weir_buf_fini(&bytes);
}
END_TEST

Suite *ice_record_suite(void);
Suite *ice_record_suite(void)
{
    Suite *suite = suite_create("ice_record");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, records_compare_as_their_bytes_and_are_read_back);
    suite_add_tcase(suite, tc);
    return suite;
}
