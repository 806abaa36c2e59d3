#include "taskmanager/connectors/iceberg/ice_upkeep.h"

#include "common/base/rand.h"

#include <check.h>

enum { TARGET_BYTES = 1 << 20, ROW_BYTES = 10, FILES_MAX = 2000, SNAPSHOTS = 40 };

/* UPKEEP-1: a file comes with each commit, and the chosen ones are merged. */
START_TEST(small_files_stay_few_and_a_row_is_rewritten_rarely)
{
    static struct ice_candidate files[FILES_MAX];
    struct weir_rand rand;
    weir_rand_init(&rand, (uint64_t)_i);
    size_t count = 0;
    int64_t added_bytes = 0, rewritten_bytes = 0;
    for (uint32_t commit = 0; commit < 3000; commit++) {
        int64_t rows = 1 + (int64_t)weir_rand_below(&rand, (uint64_t)1 << (4 + 4 * _i));
        files[count++] = (struct ice_candidate){.bytes = rows * ROW_BYTES, .rows = rows};
        added_bytes += rows * ROW_BYTES;
        for (size_t chosen; (chosen = weir__ice_choose_rewrite(files, count, TARGET_BYTES)) > 0;) {
            struct ice_candidate merged = {0};
            for (size_t i = 0; i < chosen; i++) {
                merged.bytes += files[i].bytes;
                merged.rows += files[i].rows;
            }
            ck_assert(chosen > 1 && merged.bytes <= TARGET_BYTES);
            rewritten_bytes += merged.bytes;
            memmove(files + 1, files + chosen, (count - chosen) * sizeof(*files));
            files[0] = merged;
            count -= chosen - 1;
        }
        ck_assert_uint_le(count, 16 + (size_t)(3 * added_bytes / TARGET_BYTES));
    }
    ck_assert_int_le(rewritten_bytes, 10 * added_bytes);
}
END_TEST

START_TEST(a_file_is_rewritten_when_many_of_its_rows_are_deleted)
{
    struct ice_candidate files[] = {{4 * TARGET_BYTES, 10000, 2999, "not yet"},
                                    {4 * TARGET_BYTES, 10000, 3000, "worn"},
                                    {100, 10, 9, "too few"},
                                    {5 * TARGET_BYTES, 10000, 3000, "next"}};
    ck_assert_uint_eq(weir__ice_choose_rewrite(files, 4, TARGET_BYTES), 1);
    ck_assert_str_eq(files[0].file, "worn");
}
END_TEST

/* Snapshot n has the id, the sequence number and the time n. */
struct history {
    struct ice_snapshot snapshots[SNAPSHOTS];
    struct ice_ref refs[3];
    struct ice_pair properties[2];
    struct ice_table table;
};

static void make_line(struct history *history, uint32_t count, const char *age_ms)
{
    *history = (struct history){.refs = {{.name = ICE_MAIN_BRANCH, .snapshot_id = count}},
                                .properties = {{"history.expire.max-snapshot-age-ms", age_ms}}};
    for (int64_t id = 1; id <= count; id++) {
        history->snapshots[id - 1] =
            (struct ice_snapshot){.id = id, .parent_id = id > 1 ? id - 1 : ICE_NO_SNAPSHOT, .sequence = id, .timestamp_ms = id};
    }
    history->table = (struct ice_table){
        .snapshots = history->snapshots, .nsnapshots = count, .refs = history->refs, .nrefs = 1, .properties = {history->properties, 1}};
}

static void expect_expiry(const struct history *history, int64_t now_ms, const char *expected)
{
    struct weir_arena *arena = weir_arena_create(0);
    const int64_t *ids = NULL;
    const char *text = "";
    uint32_t count = weir__ice_choose_expiry(&history->table, now_ms, arena, &ids);
    for (uint32_t i = 0; i < count; i++) {
        text = weir_arena_fmt(arena, "%s%lld ", text, (long long)ids[i]);
    }
    ck_assert_str_eq(text, expected);
    weir_arena_destroy(arena);
}

START_TEST(snapshots_expire_by_the_limits_of_table_and_refs)
{
    struct history history;
    make_line(&history, 8, "10");
    expect_expiry(&history, 11, "");
    expect_expiry(&history, 14, "1 2 3 ");
    expect_expiry(&history, 100, "1 2 3 4 5 6 7 ");
    history.refs[history.table.nrefs++] = (struct ice_ref){.name = "tag", .snapshot_id = 2, .is_tag = true};
    history.refs[history.table.nrefs++] = (struct ice_ref){.name = "branch", .snapshot_id = 5, .snapshots_min = 2};
    expect_expiry(&history, 100, "1 3 6 7 ");
    history.properties[history.table.properties.count++] = (struct ice_pair){"history.expire.min-snapshots-to-keep", "2"};
    expect_expiry(&history, 100, "1 3 6 ");
    history.refs[0].snapshot_age_ms_max = 97;
    expect_expiry(&history, 100, "1 ");
    history.properties[1] = (struct ice_pair){"gc.enabled", "false"};
    expect_expiry(&history, 100, "");
    make_line(&history, 40, "10");
    expect_expiry(&history, 14, "");
    expect_expiry(&history, 15, "1 2 3 4 ");
    history.table.last_sequence = 2005; /* UPKEEP-4 */
    expect_expiry(&history, 14, "");
    history.table.properties.count = 0;
    expect_expiry(&history, 14, "1 2 3 4 5 ");
}
END_TEST

/* In a random tree each snapshot adds a file and drops some of its parent's. Any may expire, in several passes. */
START_TEST(the_guards_have_every_file_that_expired_snapshots_share_with_others)
{
    struct weir_rand rand;
    weir_rand_init(&rand, (uint64_t)_i);
    for (uint32_t tree = 0; tree < 200; tree++) {
        struct history history;
        uint64_t files[SNAPSHOTS + 1] = {0};
        make_line(&history, SNAPSHOTS, "1");
        for (uint64_t id = 1; id <= SNAPSHOTS; id++) {
            uint64_t parent = weir_rand_below(&rand, 5) == 0 ? weir_rand_below(&rand, id) : id - 1;
            history.snapshots[id - 1].parent_id = parent == 0 ? ICE_NO_SNAPSHOT : (int64_t)parent;
            files[id] = (files[parent] & ~((uint64_t)1 << weir_rand_below(&rand, id))) | (uint64_t)1 << id;
        }
        while (history.table.nsnapshots > 5) {
            uint64_t expired = 0, needed = 0, guarded = 0;
            int64_t newest = 0;
            uint32_t left = 0;
            for (uint32_t i = 0; i < history.table.nsnapshots; i++) {
                if (weir_rand_below(&rand, 8) == 0) {
                    newest = history.snapshots[i].id;
                    expired |= files[newest];
                } else {
                    history.snapshots[left++] = history.snapshots[i];
                }
            }
            history.table.nsnapshots = left;
            for (uint32_t i = 0; i < left; i++) {
                needed |= files[history.snapshots[i].id];
                guarded |= weir__ice_guards_files(&history.table, &history.snapshots[i], newest) ? files[history.snapshots[i].id] : 0;
            }
            ck_assert((expired & needed) == (expired & guarded));
        }
    }
}
END_TEST

Suite *ice_upkeep_suite(void);
Suite *ice_upkeep_suite(void)
{
    Suite *suite = suite_create("ice_upkeep");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, small_files_stay_few_and_a_row_is_rewritten_rarely, 0, 3);
    tcase_add_test(tc, a_file_is_rewritten_when_many_of_its_rows_are_deleted);
    tcase_add_test(tc, snapshots_expire_by_the_limits_of_table_and_refs);
    tcase_add_test(tc, the_guards_have_every_file_that_expired_snapshots_share_with_others);
    suite_add_tcase(suite, tc);
    return suite;
}
