#include "taskmanager/connectors/iceberg/ice_inspect.h"

#include "taskmanager/connectors/iceberg/ice_test_kit.h"

#include <check.h>

START_TEST(a_read_continues_in_a_newer_version)
{
    static const struct ice_snapshot snapshots[] = {
        {.id = 1, .timestamp_ms = 30}, {.id = 2, .timestamp_ms = 20}, {.id = 3, .timestamp_ms = 20}, {.id = 4, .timestamp_ms = 10}};
    struct ice_table table = {.snapshots = snapshots, .nsnapshots = 4};
    struct weir_schema *columns = ice_kit_columns("snapshot_id BIGINT");
    struct weir_buf position = {0};
    struct weir_error err;
    int64_t digits = 0;
    for (enum weir_rc rc = WEIR_OK; rc == WEIR_OK; table.nsnapshots = 3) { /* the oldest expires after the first batch */
        struct weir_batch_builder builder;
        weir_batch_builder_init(&builder, columns, 2, NULL);
        rc = weir__ice_inspect_read("snapshots", &table, &position, &builder, &err);
        struct weir_batch *batch = weir_batch_builder_finish(&builder);
        for (uint32_t i = 0; i < batch->nrows; i++) {
            digits = digits * 10 + weir_value_get(&batch->cols[0], i).u.i64;
        }
        weir_batch_unref(batch);
        weir_batch_builder_fini(&builder);
    }
    ck_assert_int_eq(digits, 4231);
    static const uint8_t stored[17] = {[0] = 1, [1] = 30, [9] = 1}; /* as 0.12.0 writes it */
    ck_assert(weir_slice_eq(weir_buf_slice(&position), weir_slice(stored, sizeof(stored))));
    weir_buf_fini(&position);
    weir_schema_unref(columns);
}
END_TEST

START_TEST(declared_columns_must_fit)
{
    static const char *const wrong[] = {"is_current_ancestor BOOLEAN", "snapshot_id INT", "summary MAP<STRING, INT>"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct weir_schema *columns = ice_kit_columns(wrong[i]);
        struct weir_error err;
        ck_assert_int_eq(weir__ice_inspect_check("snapshots", columns, &err), WEIR_INVALID);
        weir_schema_unref(columns);
    }
}
END_TEST

Suite *ice_inspect_suite(void);
Suite *ice_inspect_suite(void)
{
    Suite *suite = suite_create("ice_inspect");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, a_read_continues_in_a_newer_version);
    tcase_add_test(tcase, declared_columns_must_fit);
    suite_add_tcase(suite, tcase);
    return suite;
}
