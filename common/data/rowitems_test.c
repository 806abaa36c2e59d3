#include "common/data/rowitems.h"

#include "common/data/rowbytes.h"
#include "common/data/rowkey.h"
#include "common/data/rows_test_kit.h"

static void list_widths(const struct weir_batch *batch, uint8_t widths[SAMPLE_COLUMNS])
{
    for (uint32_t c = 0; c < SAMPLE_COLUMNS; c++) {
        widths[c] = weir_rowitems_width(weir_value_get(&batch->cols[c], 0).type.id);
    }
}

START_TEST(rows_have_the_bytes_of_rowbytes)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_batch *batch = sample_batch(100);
    const struct weir_slice *rows = weir_rowbytes_encode(batch, NULL, batch->nrows, arena);
    uint8_t widths[SAMPLE_COLUMNS];
    list_widths(batch, widths);
    struct weir_buf built = {0};
    for (uint32_t i = 0; i < batch->nrows; i++) {
        struct weir_item items[SAMPLE_COLUMNS];
        ck_assert(!weir_rowitems_split(widths, SAMPLE_COLUMNS, weir_slice(rows[i].data, rows[i].len - 1), items));
        ck_assert(weir_rowitems_split(widths, SAMPLE_COLUMNS, rows[i], items));
        struct weir_rowitems_writer writer = weir_rowitems_begin(widths, SAMPLE_COLUMNS, &built);
        for (uint32_t c = 0; c < SAMPLE_COLUMNS; c++) {
            ck_assert(weir_item_eq(items[c], weir_rowbytes_item(batch->schema, rows[i], c)));
            weir_rowitems_add(&writer, items[c]);
        }
        ck_assert(weir_slice_eq(weir_buf_slice(&built), rows[i]));
    }
    weir_buf_fini(&built);
    weir_batch_unref(batch);
    weir_arena_destroy(arena);
}
END_TEST

/* Reals are left out, since rowkey makes them canonical. They are refused as keys. */
START_TEST(keys_have_the_bytes_of_rowkey)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_batch *batch = sample_batch(100);
    const struct weir_slice *rows = weir_rowbytes_encode(batch, NULL, batch->nrows, arena);
    uint8_t widths[SAMPLE_COLUMNS];
    list_widths(batch, widths);
    struct weir_buf built = {0};
    for (uint32_t c = 0; c < SAMPLE_COLUMNS; c++) {
        enum weir_type_id id = weir_value_get(&batch->cols[c], 0).type.id;
        const struct weir_slice *keys = weir_rowkeys_encode(batch, &c, 1, arena);
        for (uint32_t i = 0; id != WEIR_TYPE_FLOAT && id != WEIR_TYPE_DOUBLE && i < batch->nrows; i++) {
            struct weir_item item = weir_rowbytes_item(batch->schema, rows[i], c);
            weir_buf_clear(&built);
            weir_rowitems_put_key(widths[c], item, &built);
            ck_assert(weir_slice_eq(weir_buf_slice(&built), keys[i]));
            struct weir_reader reader = weir_reader(keys[i]);
            ck_assert(weir_item_eq(weir_rowitems_read_key(widths[c], &reader), item) && !reader.failed);
        }
    }
    weir_buf_fini(&built);
    weir_batch_unref(batch);
    weir_arena_destroy(arena);
}
END_TEST

Suite *rowitems_suite(void);
Suite *rowitems_suite(void)
{
    Suite *suite = suite_create("rowitems");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, rows_have_the_bytes_of_rowbytes);
    tcase_add_test(tc, keys_have_the_bytes_of_rowkey);
    suite_add_tcase(suite, tc);
    return suite;
}
