#include "taskmanager/exchange/key_tally.h"

#include "common/base/rand.h"
#include "common/data/rowkey.h"
#include "common/data/rows_test_kit.h"

#include <check.h>

enum { ROWS = 4096 };

#define HOT_HASH UINT64_C(0x9e3779b97f4a7c15)

/* In each batch, one row in `hot_one_in` has the hot key; 0: none has. */
static void add_batches(struct weir_key_tally *tally, int batches, uint32_t hot_one_in, uint32_t groups)
{
    uint64_t hashes[ROWS];
    struct weir_batch *rows = sample_batch(ROWS);
    struct weir_rand rand;
    weir_rand_init(&rand, groups);
    for (int batch = 0; batch < batches; batch++) {
        for (uint32_t row = 0; row < ROWS; row++) {
            hashes[row] = hot_one_in != 0 && row % hot_one_in == 1 ? HOT_HASH : weir_rand_below(&rand, UINT64_MAX);
        }
        weir_key_tally_add(tally, &(struct weir_hashed_rows){rows, (uint32_t[]){4}, 1, hashes}, groups);
    }
    weir_batch_unref(rows);
}

START_TEST(a_hot_key_is_found_among_few_or_many_groups)
{
    for (uint32_t groups = 128; groups <= 32768; groups *= 16) {
        struct weir_key_tally tally = {0};
        struct weir_key_group_share top[WEIR_SAMPLE_KEY_GROUPS_MAX];
        ck_assert_uint_eq(weir_key_tally_top(&tally, top), 0);
        add_batches(&tally, 200, 4, groups);
        ck_assert_uint_eq(weir_key_tally_top(&tally, top), WEIR_SAMPLE_KEY_GROUPS_MAX);
        ck_assert_uint_eq(top[0].key_group, weir_key_group(HOT_HASH, groups));
        ck_assert_float_eq_tol(top[0].share, 0.25F, 0.03F);
        ck_assert_float_eq_tol(weir_key_tally_hot_key(&tally, top[0], groups).share, 0.25F, 0.03F);
        ck_assert(top[1].share < 0.02F && top[1].share >= top[7].share);
    }
}
END_TEST

START_TEST(a_key_that_has_cooled_is_forgotten)
{
    struct weir_key_tally tally = {0};
    struct weir_key_group_share top[WEIR_SAMPLE_KEY_GROUPS_MAX];
    add_batches(&tally, 200, 2, 128);
    add_batches(&tally, 1200, 0, 128);
    ck_assert_uint_gt(weir_key_tally_top(&tally, top), 0);
    ck_assert_float_lt(top[0].share, 2.0F / 128);
    struct weir_hot_key_sample hot = weir_key_tally_hot_key(&tally, top[0], 128);
    ck_assert_str_eq(hot.text, "");
}
END_TEST

static struct weir_hot_key_sample find_key(const char *name, uint32_t nkeys)
{
    struct weir_batch_builder builder;
    sample_builder_init(&builder, (enum weir_type_id[]){WEIR_TYPE_VARCHAR, WEIR_TYPE_INT}, 2, 1);
    weir_column_builder_put_str(&builder.cols[0], 0, weir_slice_str(name));
    weir_column_builder_put_null(&builder.cols[1], 0);
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    weir_batch_builder_fini(&builder);
    struct weir_key_tally tally = {0};
    for (int i = 0; i < 20; i++) {
        weir_key_tally_add(&tally, &(struct weir_hashed_rows){batch, (uint32_t[]){0, 1}, nkeys, (uint64_t[]){HOT_HASH}}, 128);
    }
    weir_batch_unref(batch);
    return weir_key_tally_hot_key(&tally, (struct weir_key_group_share){weir_key_group(HOT_HASH, 128), 1}, 128);
}

START_TEST(a_hot_key_is_one_short_line_of_text)
{
    struct weir_hot_key_sample key = find_key("it's\n\x1b\xff", 2);
    ck_assert_str_eq(key.text, "('it''s  ?', NULL)");
    key = find_key("", 1);
    ck_assert_str_eq(key.text, "''");
    char name[1000] = {0};
    key = find_key(memset(name, 'x', sizeof(name) - 1), 1);
    ck_assert_str_eq(key.text + sizeof(key.text) - 5, "x...");
}
END_TEST

Suite *key_tally_suite(void);
Suite *key_tally_suite(void)
{
    Suite *suite = suite_create("key_tally");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_hot_key_is_found_among_few_or_many_groups);
    tcase_add_test(tc, a_key_that_has_cooled_is_forgotten);
    tcase_add_test(tc, a_hot_key_is_one_short_line_of_text);
    suite_add_tcase(suite, tc);
    return suite;
}
