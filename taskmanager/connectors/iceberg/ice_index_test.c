/* The index, and the sorter and the runs below it, against plain arrays. */
#include "taskmanager/connectors/iceberg/ice_index.h"

#include "common/base/rand.h"
#include "common/fs/fs_sim.h"
#include "taskmanager/connectors/iceberg/ice_sorter.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

enum { KEYS = 700, KEY_BYTES_MAX = 200, FILES = 40, ROWS_MAX = 600, RECORDS = 6000 };

static struct world {
    struct ice_scratch scratch;
    struct weir_rand rand;
    struct weir_error err;
    struct ice_index *index;
    char key[KEY_BYTES_MAX];
    bool is_live[FILES];
    uint32_t rows[FILES], keys[FILES][ROWS_MAX];
    uint32_t wanted, hits;
} world;

static void set_up(void)
{
    memset(&world, 0, sizeof(world));
    world.scratch = (struct ice_scratch){
        .fs = weir_fs_sim_create(), .folder = "/tmp", .mem = weir_mem_create("test", 1 << 30, NULL), .buffer_bytes_max = 4 << 10};
}

static void tear_down(void)
{
    struct weir_fs_names names = {0};
    weir__ice_index_destroy(world.index);
    if (weir_fs_names_read(world.scratch.fs, "/tmp", &names, &world.err) == WEIR_OK) {
        ck_assert_uint_eq(names.len, 0);
    }
    weir_fs_names_fini(&names);
    weir_mem_destroy(world.scratch.mem); /* it asserts that nothing is charged */
    weir_fs_sim_destroy(world.scratch.fs);
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)weir_rand_below(&world.rand, bound);
}

/* Keys ascend with their numbers. Many begin alike, some are long, and the first is empty. */
static struct weir_slice key_of(uint32_t number)
{
    int bytes =
        snprintf(world.key, sizeof(world.key), "%03u-the-same-middle-%u%*s", number / 10, number % 10, number % 7 == 0 ? 150 : 0, "");
    return weir_slice(world.key, number == 0 ? 0 : (size_t)bytes);
}

static void expect_record(struct ice_sorter *sorter, uint32_t key, uint32_t value)
{
    struct ice_record record;
    ck_assert_int_eq(weir__ice_sorter_next(sorter, &record, &world.err), WEIR_OK);
    ck_assert(weir_slice_eq(record.key, key_of(key)) && weir_slice_eq(record.value, weir_slice(&value, sizeof(value))));
}

START_TEST(a_sorter_keeps_the_order_of_ties_or_only_the_last)
{
    enum ice_ties ties = _i % 2 == 0 ? ICE_KEEP_ALL : ICE_KEEP_LAST;
    uint32_t keys[RECORDS];
    struct ice_record record;
    weir_rand_init(&world.rand, (uint64_t)_i);
    world.scratch.buffer_bytes_max = _i < 2 ? 4 << 20 : _i < 4 ? 64 << 10 : 600; /* no run, a few, and merges of merges */
    struct ice_sorter *sorter = weir__ice_sorter_create(&world.scratch, ties);
    for (uint32_t i = 0; i < RECORDS; i++) {
        keys[i] = i < RECORDS / 2 ? below(KEYS) : (i / 3) % KEYS; /* the second half mostly comes in order */
        ck_assert(weir__ice_sorter_add(sorter, (struct ice_record){key_of(keys[i]), weir_slice(&i, sizeof(i))}, &world.err) == WEIR_OK);
    }
    for (uint32_t pass = 0; pass < 2; pass++) {
        ck_assert_int_eq(weir__ice_sorter_rewind(sorter, &world.err), WEIR_OK);
        for (uint32_t key = 0; key < KEYS; key++) {
            uint32_t last = RECORDS;
            for (uint32_t i = 0; i < RECORDS; i++) {
                last = keys[i] == key ? i : last;
                if (keys[i] == key && ties == ICE_KEEP_ALL) {
                    expect_record(sorter, key, i);
                }
            }
            if (last < RECORDS && ties == ICE_KEEP_LAST) {
                expect_record(sorter, key, last);
            }
        }
        ck_assert_int_eq(weir__ice_sorter_next(sorter, &record, &world.err), WEIR_END);
    }
    weir__ice_sorter_destroy(sorter);
}
END_TEST

static uint32_t number_of(const char *path)
{
    return (uint32_t)strtoul(path, NULL, 10);
}

static bool is_live(void *ctx, const char *path)
{
    (void)ctx;
    return world.is_live[number_of(path)];
}

static enum weir_rc check_hit(void *ctx, struct ice_hit hit, struct weir_error *err)
{
    (void)ctx, (void)err;
    uint32_t file = number_of(weir__ice_index_path(world.index, hit.file));
    ck_assert(world.is_live[file] && hit.position < world.rows[file] && world.keys[file][hit.position] == world.wanted);
    world.hits++;
    return WEIR_OK;
}

static void add_missing_files(void)
{
    for (uint32_t file = 0; file < FILES; file++) {
        char path[16];
        (void)snprintf(path, sizeof(path), "%u", file);
        if (!world.is_live[file] || weir__ice_index_has(world.index, path)) {
            continue;
        }
        weir__ice_index_begin_file(world.index, path);
        enum weir_rc rc = WEIR_OK;
        for (uint32_t row = 0; rc == WEIR_OK && row < world.rows[file]; row++) {
            rc = weir__ice_index_add(world.index, key_of(world.keys[file][row]), row, &world.err);
        }
        ck_assert_int_eq(rc, WEIR_OK);
    }
}

/* Returns the rows of the live files. */
static uint64_t check_search(void)
{
    uint32_t counts[KEYS] = {0};
    uint64_t rows = 0;
    for (uint32_t file = 0; file < FILES; file++) {
        for (uint32_t row = 0; world.is_live[file] && row < world.rows[file]; row++, rows++) {
            counts[world.keys[file][row]]++;
        }
    }
    uint32_t stride = 1 + below(150);
    for (world.wanted = below(2) * below(stride); world.wanted < KEYS; world.wanted += 1 + below(stride)) {
        world.hits = 0;
        ck_assert(weir__ice_index_find(world.index, key_of(world.wanted), check_hit, NULL, &world.err) == WEIR_OK);
        ck_assert_uint_eq(world.hits, counts[world.wanted]);
    }
    weir__ice_index_end_search(world.index);
    return rows;
}

START_TEST(the_index_finds_the_rows_of_files_that_come_leave_and_return)
{
    weir_rand_init(&world.rand, (uint64_t)_i);
    world.index = weir__ice_index_create(&world.scratch);
    for (uint32_t file = 0; file < FILES; file++) {
        uint32_t spread = file % 5 == 0 ? 2 : KEYS; /* the rows of one key fill several blocks */
        world.rows[file] = below(ROWS_MAX);
        for (uint32_t row = 0; row < world.rows[file]; row++) {
            world.keys[file][row] = (file * 7 + below(spread)) % KEYS;
        }
    }
    for (uint32_t round = 0; round < 40; round++) {
        for (uint32_t flips = below(5); flips > 0; flips--) {
            world.is_live[below(FILES)] ^= true;
        }
        weir__ice_index_retain(world.index, is_live, NULL);
        if (below(4) == 0) {
            add_missing_files();
            weir__ice_index_abandon(world.index);
        }
        add_missing_files();
        ck_assert_int_eq(weir__ice_index_keep(world.index, &world.err), WEIR_OK);
        uint64_t rows = check_search();
        ck_assert_uint_le(weir__ice_index_entries(world.index), 2 * rows + 1);
    }
}
END_TEST

START_TEST(the_index_of_a_large_table_takes_little_memory)
{
    enum { ROWS = 200000 };
    world.scratch.buffer_bytes_max = 256 << 10;
    world.index = weir__ice_index_create(&world.scratch);
    weir__ice_index_begin_file(world.index, "0");
    uint64_t most_bytes = 0;
    enum weir_rc rc = WEIR_OK;
    for (uint64_t row = 0; rc == WEIR_OK && row < ROWS; row++) {
        uint64_t key = row * 0x9e3779b97f4a7c15U;
        rc = weir__ice_index_add(world.index, weir_slice(&key, sizeof(key)), (int64_t)row, &world.err);
        most_bytes = weir_mem_used(world.scratch.mem) > most_bytes ? weir_mem_used(world.scratch.mem) : most_bytes;
    }
    ck_assert_int_eq(rc, WEIR_OK);
    ck_assert_int_eq(weir__ice_index_keep(world.index, &world.err), WEIR_OK);
    ck_assert_uint_le(most_bytes, 300 << 10);
    ck_assert_uint_le(weir_mem_used(world.scratch.mem), ROWS / 8);
}
END_TEST

Suite *ice_index_suite(void);
Suite *ice_index_suite(void)
{
    Suite *suite = suite_create("ice_index");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_checked_fixture(tc, set_up, tear_down);
    tcase_add_loop_test(tc, a_sorter_keeps_the_order_of_ties_or_only_the_last, 0, 6);
    tcase_add_loop_test(tc, the_index_finds_the_rows_of_files_that_come_leave_and_return, 0, 4);
    tcase_add_test(tc, the_index_of_a_large_table_takes_little_memory);
    suite_add_tcase(suite, tc);
    return suite;
}
