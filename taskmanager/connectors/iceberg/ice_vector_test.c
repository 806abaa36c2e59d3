#include "taskmanager/connectors/iceberg/ice_vector.h"

#include "common/base/big_endian.h"

#include <check.h>
#include <zlib.h>

static void sum_on_position(void *sum, int64_t position)
{
    *(int64_t *)sum += position;
}

/* The first bitmap has an array and a container of bits. The second one, for positions from 2^32 on, has a run. */
static struct weir_buf make_vector(void)
{
    static const uint16_t first[] = {12346, 0, 2, 0, 0, 1, 3, 4159, 0, 0, 0, 0, 5, 9}, second[] = {12347, 0}, run[] = {0, 2, 1, 10, 2};
    struct weir_buf body = {0}, blob = {0};
    weir_be_put(&body, 4, 0xd1d33964);
    weir_buf_put_u64(&body, 2);
    weir_buf_put_u32(&body, 0);
    weir_buf_put(&body, first, sizeof(first));
    for (int word = 0; word < 1024; word++) {
        weir_buf_put_u64(&body, word < 65 ? UINT64_MAX : 0);
    }
    weir_buf_put_u32(&body, 1);
    weir_buf_put(&body, second, sizeof(second));
    weir_buf_put_u8(&body, 1);
    weir_buf_put(&body, run, sizeof(run));
    weir_be_put_bytes(&blob, 4, weir_buf_slice(&body));
    weir_be_put(&blob, 4, crc32_z(0, body.data, body.len));
    weir_buf_fini(&body);
    return blob;
}

START_TEST(each_kind_of_container_is_read_and_damage_is_noticed)
{
    enum { BITS = 4160, COUNT = 2 + BITS + 3 };
    struct weir_buf blob = make_vector();
    int64_t sum = 0;
    ck_assert(weir__ice_vector_decode(weir_buf_slice(&blob), COUNT, sum_on_position, &sum));
    ck_assert_int_eq(sum, 5 + 9 + BITS * (3LL << 16) + BITS * (BITS - 1) / 2 + 3 * (1LL << 32) + 10 + 11 + 12);
    ck_assert(!weir__ice_vector_decode(weir_buf_slice(&blob), COUNT - 1, sum_on_position, &sum));
    ck_assert(!weir__ice_vector_decode(weir_buf_slice(&blob), COUNT + 1, sum_on_position, &sum));
    ck_assert(!weir__ice_vector_decode(weir_slice(blob.data, blob.len - 1), COUNT, sum_on_position, &sum));
    blob.data[44] ^= 1;
    ck_assert(!weir__ice_vector_decode(weir_buf_slice(&blob), COUNT, sum_on_position, &sum));
    weir_buf_fini(&blob);
}
END_TEST

Suite *ice_vector_suite(void);
Suite *ice_vector_suite(void)
{
    Suite *suite = suite_create("ice_vector");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, each_kind_of_container_is_read_and_damage_is_noticed);
    suite_add_tcase(suite, tc);
    return suite;
}
