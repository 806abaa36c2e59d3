#include "taskmanager/connectors/files/spool.h"

#include "common/base/buf.h"
#include "common/fs/fs_sim.h"

#include <check.h>

START_TEST(piles_keep_their_order_with_any_memory)
{
    enum { PILES = 7, RECORDS = 700 };
    for (size_t memory_bytes = 1; memory_bytes <= 10000; memory_bytes *= 10) {
        struct weir_fs *fs = weir_fs_sim_create();
        struct weir_mem *mem = weir_mem_create("test", 0, NULL);
        struct weir_spool *spool = weir__spool_create(fs, "/spool", memory_bytes, mem);
        struct weir_error err;
        struct weir_fs_stat stat;
        for (uint32_t i = 0; i < RECORDS; i++) {
            ck_assert_int_eq(weir__spool_add(spool, weir_slice("pppppp", i % PILES), weir_slice(&i, sizeof(i)), &err), WEIR_OK);
        }
        uint32_t total = 0;
        for (const char *name; (name = weir__spool_next_pile(spool)) != NULL;) {
            size_t expected = strlen(name);
            for (struct weir_reader got = {0}; got.rest.len > 0 || weir__spool_read(spool, &got.rest, &err) == WEIR_OK; total++) {
                ck_assert_uint_eq(weir_read_u32(&got), expected);
                expected += PILES;
            }
        }
        ck_assert_uint_eq(total, RECORDS);
        weir__spool_destroy(spool);
        ck_assert_int_eq(weir_fs_stat(fs, "/spool", &stat, &err), WEIR_NOT_FOUND);
        weir_mem_destroy(mem);
        weir_fs_sim_destroy(fs);
    }
}
END_TEST

Suite *spool_suite(void);
Suite *spool_suite(void)
{
    Suite *suite = suite_create("spool");
    TCase *tc = tcase_create("spool");
    tcase_add_test(tc, piles_keep_their_order_with_any_memory);
    suite_add_tcase(suite, tc);
    return suite;
}
