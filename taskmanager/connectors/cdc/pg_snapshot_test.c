#include "taskmanager/connectors/cdc/pg_snapshot.h"

#include <check.h>

START_TEST(a_snapshot_sees_the_transactions_that_had_ended)
{
    struct weir_pg_snapshot snapshot = {0};
    ck_assert(weir__pg_snapshot_read(&snapshot, weir_slice_str("10:20:10,14,15")));
    for (uint32_t xid = 5; xid < 25; xid++) {
        ck_assert(weir__pg_snapshot_sees(&snapshot, xid) == (xid < 20 && xid != 10 && xid != 14 && xid != 15));
    }
    ck_assert(weir__pg_snapshot_read(&snapshot, weir_slice_str("20:20:")));
    ck_assert(weir__pg_snapshot_sees(&snapshot, 14) && !weir__pg_snapshot_sees(&snapshot, 20));
    weir__pg_snapshot_fini(&snapshot);
}
END_TEST

START_TEST(ids_wrap_around)
{
    struct weir_pg_snapshot snapshot = {0};
    ck_assert(weir__pg_snapshot_read(&snapshot, weir_slice_str("8589934590:8589934597:8589934590,8589934595")));
    ck_assert(weir__pg_snapshot_sees(&snapshot, UINT32_MAX) && weir__pg_snapshot_sees(&snapshot, 4));
    ck_assert(!weir__pg_snapshot_sees(&snapshot, UINT32_MAX - 1) && !weir__pg_snapshot_sees(&snapshot, 3));
    ck_assert(!weir__pg_snapshot_sees(&snapshot, 5));
    ck_assert(weir__pg_snapshot_read(&snapshot, weir_slice_str("4294967295:4294967295:")));
    ck_assert(!weir__pg_snapshot_sees(&snapshot, 3));
    weir__pg_snapshot_fini(&snapshot);
}
END_TEST

START_TEST(other_texts_are_refused)
{
    static const char *const texts[] = {"", "10", "10:", "10:x:", "10:20:a", "10:20:11,,12"};
    struct weir_pg_snapshot snapshot = {0};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        ck_assert_msg(!weir__pg_snapshot_read(&snapshot, weir_slice_str(texts[i])), "%s", texts[i]);
    }
    weir__pg_snapshot_fini(&snapshot);
}
END_TEST

Suite *pg_snapshot_suite(void);

Suite *pg_snapshot_suite(void)
{
    Suite *suite = suite_create("pg_snapshot");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, a_snapshot_sees_the_transactions_that_had_ended);
    tcase_add_test(tcase, ids_wrap_around);
    tcase_add_test(tcase, other_texts_are_refused);
    suite_add_tcase(suite, tcase);
    return suite;
}
