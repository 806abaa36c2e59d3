#include "common/store/flink_savepoint.h"

#include "common/fs/fs_sim.h"

#include <check.h>

static struct weir_fs *create_folders(void)
{
    static const char *const files[][2] = {
        {"/flink/_metadata", "I`g-rest"}, {"/flink/state", "0123456789"}, {"/other/_metadata", "I`"}, {"/other/state", "secret"}};
    struct weir_fs *fs = weir_fs_sim_create();
    struct weir_error err;
    ck_assert_int_eq(weir_fs_mkdirs(fs, "/flink", &err), WEIR_OK);
    ck_assert_int_eq(weir_fs_mkdirs(fs, "/other", &err), WEIR_OK);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        ck_assert_int_eq(weir_fs_write_atomic(fs, files[i][0], weir_slice_str(files[i][1]), &err), WEIR_OK);
    }
    return fs;
}

START_TEST(pieces_end_with_their_file)
{
    struct weir_flink_savepoint savepoint = {.fs = create_folders(), .dir = "/flink"};
    struct weir_buf out = {0};
    struct weir_error err;
    ck_assert_int_eq(weir_flink_savepoint_read(&savepoint, "state", 2, 3, &out, &err), WEIR_OK);
    ck_assert_int_eq(weir_flink_savepoint_read(&savepoint, "_metadata", 4, 100, &out, &err), WEIR_OK);
    ck_assert_int_eq(weir_flink_savepoint_read(&savepoint, "state", UINT64_MAX, 100, &out, &err), WEIR_OK);
    ck_assert(weir_slice_eq_str(weir_buf_slice(&out), "234rest"));
    ck_assert_uint_eq(savepoint.file_bytes, 10);
    ck_assert_int_eq(weir_flink_savepoint_read(&savepoint, "missing", 0, 0, &out, &err), WEIR_NOT_FOUND);
    weir_buf_fini(&out);
    weir_flink_savepoint_fini(&savepoint);
    weir_fs_sim_destroy(savepoint.fs);
}
END_TEST

/* (FLINK-SAVEPOINT-1) */
START_TEST(no_other_folder_is_read)
{
    struct weir_flink_savepoint flink = {.fs = create_folders(), .dir = "/flink"};
    struct weir_flink_savepoint other = {.fs = flink.fs, .dir = "/other"};
    struct weir_buf out = {0};
    struct weir_error err;
    ck_assert_int_eq(weir_flink_savepoint_read(&other, "state", 0, 9, &out, &err), WEIR_NOT_FOUND);
    ck_assert_int_eq(weir_flink_savepoint_read(&flink, "../other/state", 0, 9, &out, &err), WEIR_INVALID);
    ck_assert_int_eq(weir_flink_savepoint_read(&flink, "state", 0, WEIR_FLINK_PIECE_BYTES_MAX + 1, &out, &err), WEIR_INVALID);
    ck_assert_uint_eq(out.len, 0);
    weir_fs_sim_destroy(flink.fs);
}
END_TEST

Suite *flink_savepoint_suite(void);
Suite *flink_savepoint_suite(void)
{
    Suite *suite = suite_create("flink_savepoint");
    TCase *tc = tcase_create("flink_savepoint");
    tcase_add_test(tc, pieces_end_with_their_file);
    tcase_add_test(tc, no_other_folder_is_read);
    suite_add_tcase(suite, tc);
    return suite;
}
