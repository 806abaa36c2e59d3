/*
 * Random rows go into files of one partition each, and those into a manifest and a list. What is decoded
 * again must be the same, and pruning by it must keep each file that has a row within a random range.
 */
#include "taskmanager/connectors/iceberg/ice_prune.h"

#include "common/base/rand.h"
#include "taskmanager/connectors/iceberg/ice_bounds.h"
#include "taskmanager/connectors/iceberg/ice_test_kit.h"

#include <check.h>

enum { ROWS = 12, ROUNDS = 40, RANGES = 8 };

struct round {
    struct weir_rand rand;
    struct ice_table *table;
    struct ice_binding binding;
    struct weir_batch *batch;
    const struct weir_slice *tuples;
    struct ice_manifests list;
    struct ice_entries entries;
    uint32_t pruned_files, pruned_manifests;
};

static struct weir_value random_value(struct round *round, struct weir_type type)
{
    static const char *const letters[] = {"a", "b", "\xc3\xa9", "\xed\x9f\xbf", "\xf4\x8f\xbf\xbf"};
    static const int64_t units[] = {1, 1, 30, 3600000000, 86400000000, 31 * 86400000000};
    struct weir_value value = {.type = type, .is_null = weir_rand_below(&round->rand, 12) == 0};
    bool is_timestamp = type.id == WEIR_TYPE_TIMESTAMP || type.id == WEIR_TYPE_TIMESTAMP_LTZ;
    int64_t number = ((int64_t)weir_rand_below(&round->rand, 40) - 20) * units[weir_rand_below(&round->rand, is_timestamp ? 6 : 3)];
    number -= (int64_t)weir_rand_below(&round->rand, 2);
    if (weir_type_is_string(type.id)) {
        const char *text = "";
        for (uint64_t count = weir_rand_below(&round->rand, 5); count > 0; count--) {
            text = weir_arena_fmt(round->table->arena, "%s%s", text, letters[weir_rand_below(&round->rand, 5)]);
        }
        value.u.str = weir_slice_str(text);
    } else if (type.id == WEIR_TYPE_DECIMAL) {
        value.u.decimal = number;
    } else {
        value.u.i64 = number;
    }
    return value;
}

static void make_rows(struct round *round)
{
    struct weir_batch_builder builder;
    struct weir_error err;
    weir_batch_builder_init(&builder, round->binding.columns, ROWS, NULL);
    for (uint64_t rows = 1 + weir_rand_below(&round->rand, ROWS); builder.nrows < rows; builder.nrows++) {
        struct weir_value value = random_value(round, builder.cols[1].type);
        weir_value_put(&value, &builder.cols[1], builder.nrows);
    }
    round->batch = weir_batch_builder_finish(&builder);
    weir_batch_builder_fini(&builder);
    ck_assert_int_eq(weir__ice_partitions_of(round->table->spec, &round->binding, round->batch, round->table->arena, &round->tuples, &err),
                     WEIR_OK);
}

/* Entry i has all rows of the partition of row i. */
static struct ice_entry entry_for(struct round *round, uint32_t row, const char *metrics)
{
    uint16_t rows[ROWS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < round->batch->nrows; i++) {
        rows[count] = (uint16_t)i;
        count += weir_slice_eq(round->tuples[i], round->tuples[row]);
    }
    struct ice_entry entry = {ICE_ADDED, ICE_INHERITED, ICE_INHERITED, ICE_INHERITED,
                              .file = {.path = "f", .format = "PARQUET", .partition = round->tuples[row], .rows = count}};
    struct ice_bounds *bounds =
        weir__ice_bounds_create(&round->binding, (struct ice_pairs){&(struct ice_pair){"write.metadata.metrics.default", metrics}, 1});
    for (uint32_t i = 0; i < count; i++) {
        struct weir_batch *one = weir_batch_gather(round->batch, rows + i, count - i > 2 ? 3 : 1);
        i += one->nrows - 1;
        weir__ice_bounds_add(bounds, one);
        weir_batch_unref(one);
    }
    weir__ice_bounds_finish(bounds, round->table->arena, &entry.file);
    weir__ice_bounds_destroy(bounds);
    return entry;
}

static void write_and_read(struct round *round, const char *metrics)
{
    struct weir_arena *arena = round->table->arena;
    struct ice_entry written[ROWS];
    struct ice_manifest manifest = {.path = "m", .snapshot_id = 77, .sequence = 5};
    struct weir_buf bytes = {0}, list = {0};
    struct weir_error err;
    for (uint32_t row = 0; row < round->batch->nrows; row++) {
        written[row] = entry_for(round, row, metrics);
    }
    ck_assert_int_eq(
        weir__ice_manifest_encode(round->table, (struct ice_entries){written, round->batch->nrows}, arena, &manifest, &bytes, &err),
        WEIR_OK);
    ck_assert_int_eq(weir__ice_list_encode(&(struct ice_snapshot){.id = 77}, (struct ice_manifests){&manifest, 1}, &list, &err), WEIR_OK);
    ck_assert_int_eq(weir__ice_list_decode(weir_buf_slice(&list), NULL, arena, &round->list, &err), WEIR_OK);
    struct weir_slice cut = weir_slice(bytes.data, weir_rand_below(&round->rand, bytes.len));
    ck_assert_int_eq(weir__ice_manifest_decode(cut, round->list.items, NULL, arena, &round->entries, &err), WEIR_CORRUPT);
    ck_assert_int_eq(weir__ice_manifest_decode(weir_buf_slice(&bytes), round->list.items, NULL, arena, &round->entries, &err), WEIR_OK);
    ck_assert_uint_eq(round->entries.count, round->batch->nrows);
    for (uint32_t row = 0; row < round->batch->nrows; row++) {
        const struct ice_entry *read = &round->entries.items[row];
        ck_assert(read->snapshot_id == 77 && read->sequence == 5 && read->file_sequence == 5 && read->file.rows == written[row].file.rows);
        ck_assert(weir_slice_eq(read->file.partition, round->tuples[row]) && read->file.nstatistics == written[row].file.nstatistics);
    }
    weir_buf_fini(&bytes);
    weir_buf_fini(&list);
}

static bool is_at_most(const struct weir_value *a, const struct weir_value *b)
{
    return weir_type_is_string(a->type.id)   ? weir_slice_cmp(a->u.str, b->u.str) <= 0
           : a->type.id == WEIR_TYPE_DECIMAL ? a->u.decimal <= b->u.decimal
                                             : a->u.i64 <= b->u.i64;
}

/* A bound that is NULL leaves its side open. If both are, only NULL is wanted. */
static void prune(struct round *round)
{
    struct weir_value least = random_value(round, round->binding.bound[1].type);
    struct weir_value greatest = weir_rand_below(&round->rand, 2) == 0 ? least : random_value(round, least.type);
    bool wants_null = least.is_null && greatest.is_null;
    const struct ice_pruner pruner = {
        round->table,
        {{&round->binding.bound[1], {wants_null, !wants_null, weir_range_bound_of(&least), weir_range_bound_of(&greatest)}}},
        1};
    bool keeps_manifest = weir__ice_may_need_manifest(&pruner, round->list.items);
    round->pruned_manifests += !keeps_manifest;
    for (uint32_t row = 0; row < round->batch->nrows; row++) {
        struct weir_value value = weir_value_get(&round->batch->cols[1], row);
        bool is_needed = value.is_null || wants_null
                             ? value.is_null && wants_null
                             : (least.is_null || is_at_most(&least, &value)) && (greatest.is_null || is_at_most(&value, &greatest));
        bool keeps_file = weir__ice_may_need_file(&pruner, &round->entries.items[row].file);
        ck_assert(!is_needed || (keeps_manifest && keeps_file));
        round->pruned_files += !keeps_file;
    }
}

START_TEST(pruning_keeps_every_needed_row_and_leaves_out_others)
{
    static const char *const cases[][3] = {
        {"INT", "c", "none"},
        {"INT", "truncate(7, c)", "none"},
        {"BIGINT", "bucket(5, c)", "none"},
        {"DECIMAL(20, 2)", "truncate(50, c), bucket(3, c)", "none"},
        {"DATE", "month(c)", "none"},
        {"DATE", "year(c), bucket(2, c)", "none"},
        {"TIMESTAMP(6)", "hour(c)", "none"},
        {"TIMESTAMP(6)", "day(c)", "none"},
        {"TIMESTAMP_LTZ(6)", "month(c)", "none"},
        {"STRING", "truncate(2, c)", "none"},
        {"BYTES", "truncate(3, c)", "none"},
        {"STRING", "bucket(4, c)", "truncate(2)"},
        {"BYTES", "bucket(4, c)", "truncate(1)"},
        {"SMALLINT", "bucket(4, c)", "full"},
        {"DECIMAL(9, 2)", "bucket(4, c)", "full"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text = weir_strfmt("k INT, c %s", cases[i][0]);
        struct weir_schema *columns = ice_kit_columns(text);
        struct round round = {.table = ice_kit_table(text, cases[i][1])};
        struct weir_error err;
        weir_rand_init(&round.rand, i);
        ck_assert_int_eq(weir__ice_bind(round.table->schema, columns, ICE_WRITING, round.table->arena, &round.binding, &err), WEIR_OK);
        for (int count = 0; count < ROUNDS; count++) {
            make_rows(&round);
            write_and_read(&round, cases[i][2]);
            for (int k = 0; k < RANGES; k++) {
                prune(&round);
            }
            weir_batch_unref(round.batch);
        }
        ck_assert_msg(round.pruned_files > 2 * ROUNDS * RANGES && round.pruned_manifests > 0, "%s by %s: %u files", cases[i][0],
                      cases[i][1], round.pruned_files);
        weir__ice_table_destroy(round.table);
        weir_schema_unref(columns);
        weir_free(text);
    }
}
END_TEST

Suite *ice_prune_suite(void);
Suite *ice_prune_suite(void)
{
    Suite *suite = suite_create("ice_prune");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, pruning_keeps_every_needed_row_and_leaves_out_others);
    suite_add_tcase(suite, tc);
    return suite;
}
