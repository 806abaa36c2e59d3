#include "taskmanager/state/spare_blocks.h"

#include "common/base/rand.h"
#include "tests/lib/hot_assert.h"

#include <check.h>
#include <string.h>

enum { BLOCKS = 200, STEPS = 20000, LIMIT_BYTES_MAX = 8 << 10 };

struct block {
    uint8_t *data;
    size_t bytes;
};

START_TEST(blocks_keep_their_bytes_and_the_limit_holds)
{
    struct weir_spare_blocks spares = {0};
    struct block blocks[BLOCKS] = {0};
    struct weir_rand rand;
    weir_rand_init(&rand, 1);
    size_t limit = 0;
    for (size_t step = 0; step < STEPS + BLOCKS; step++) {
        size_t index = step < STEPS ? weir_rand_below(&rand, BLOCKS) : step - STEPS;
        struct block *block = &blocks[index];
        if (block->data != NULL) {
            WEIR_HOT_ASSERT(block->data[0] == index && memcmp(block->data, block->data + 1, block->bytes - 1) == 0);
            weir_spare_blocks_free(&spares, block->data, block->bytes);
            block->data = NULL;
        } else if (step < STEPS) {
            block->bytes = 1 + weir_rand_below(&rand, WEIR_SPARE_BLOCK_BYTES_MAX + 20);
            block->data = memset(weir_spare_blocks_alloc(&spares, block->bytes), (int)index, block->bytes);
        }
        if (step % 500 == 0) {
            limit = weir_rand_below(&rand, LIMIT_BYTES_MAX);
            weir_spare_blocks_limit(&spares, limit);
        }
        WEIR_HOT_ASSERT(spares.bytes <= limit);
    }
    weir_spare_blocks_limit(&spares, 0);
    ck_assert_uint_eq(spares.bytes, 0);
}
END_TEST

START_TEST(a_freed_block_serves_any_size_of_its_class)
{
    struct weir_spare_blocks spares = {0};
    weir_spare_blocks_limit(&spares, 64);
    void *block = weir_spare_blocks_alloc(&spares, 41);
    weir_spare_blocks_free(&spares, block, 41);
    ck_assert_uint_eq(spares.bytes, 64);
    ck_assert_ptr_eq(weir_spare_blocks_alloc(&spares, 56), block);
    ck_assert_uint_eq(spares.bytes, 0);
    weir_spare_blocks_free(&spares, memset(block, 1, 56), 56);
    weir_spare_blocks_limit(&spares, 0);
}
END_TEST

Suite *spare_blocks_suite(void);
Suite *spare_blocks_suite(void)
{
    Suite *suite = suite_create("spare_blocks");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, blocks_keep_their_bytes_and_the_limit_holds);
    tcase_add_test(tc, a_freed_block_serves_any_size_of_its_class);
    suite_add_tcase(suite, tc);
    return suite;
}
