#include "taskmanager/connectors/files/follow_test_kit.h"

static void begin(struct follow_kit *kit, const char *pattern)
{
    follow_kit_init(kit, "/in", LIST("source.monitor-interval", "1 s", "source.path.regex-pattern", pattern));
    ck_assert_int_eq(follow_kit_submit(kit), WEIR_NOT_FOUND);
    ck_assert_int_eq(weir_fs_mkdirs(kit->fs, "/in/all", &kit->err), WEIR_OK);
    ck_assert_int_eq(follow_kit_submit(kit), WEIR_OK);
    follow_kit_expect(kit, 500, "");
}

START_TEST(chosen_files_are_read_when_they_have_settled) /* FOLDER-1, FOLDER-4 */
{
    struct follow_kit kit;
    begin(&kit, ".*\\.txt|/in/all");
    follow_kit_append(&kit, "/in/a.txt", "1\n2");
    follow_kit_append(&kit, "/in/a.txt.tmp", "no");
    follow_kit_append(&kit, "/in/_b.txt", "no");
    follow_kit_expect(&kit, 1000, "");
    follow_kit_append(&kit, "/in/a.txt", "2");
    follow_kit_put_packed(&kit, "/in/all/b.zst", "3\n");
    follow_kit_expect(&kit, 1000, "");
    follow_kit_expect(&kit, 1000, "1;22;3;");
    ck_assert_uint_eq(kit.rows_held, 2);
    follow_kit_crash(&kit);
    follow_kit_expect(&kit, 3000, "");
    follow_kit_fini(&kit);
}
END_TEST

START_TEST(files_grow_move_change_and_go) /* FOLDER-2, FOLDER-3 */
{
    struct follow_kit kit;
    begin(&kit, ".*");
    size_t empty_len = kit.position.len;
    follow_kit_append(&kit, "/in/a", "1\n");
    follow_kit_append(&kit, "/in/b", "2\n");
    follow_kit_expect(&kit, 2000, "1;2;");
    follow_kit_crash(&kit);
    follow_kit_move(&kit, "/in/b", "/in/c");
    follow_kit_move(&kit, "/in/a", "/in/b");
    follow_kit_append(&kit, "/in/a", "1\n");
    follow_kit_append(&kit, "/in/b", "3\n");
    follow_kit_expect(&kit, 2000, "1;3;");
    follow_kit_put(&kit, "/in/c", WEIR_FS_CREATE, weir_slice_str("44\n"));
    follow_kit_expect(&kit, 2000, "44;");
    follow_kit_move(&kit, "/in/a", NULL);
    follow_kit_move(&kit, "/in/b", NULL);
    follow_kit_move(&kit, "/in/c", NULL);
    follow_kit_expect(&kit, 2000, "");
    ck_assert_uint_eq(kit.position.len, empty_len);
    ck_assert_uint_eq(kit.files_lost, 0);
    follow_kit_fini(&kit);
}
END_TEST

START_TEST(a_checkpoint_at_any_step_is_exact)
{
    struct weir_buf text = {0}, expected = {0};
    for (int i = 0; i < WEIR_BATCH_ROWS_MAX + 10; i++) {
        weir_buf_put_fmt(&text, "%s%d", i > 0 ? "\n" : "", i);
    }
    for (int i = 0; i < 2 * (WEIR_BATCH_ROWS_MAX + 10); i++) {
        weir_buf_put_fmt(&expected, "%d;", i % (WEIR_BATCH_ROWS_MAX + 10));
    }
    weir_buf_put_u8(&text, 0);
    for (int steps = 0; steps < 12; steps++) {
        struct follow_kit kit;
        begin(&kit, ".*");
        follow_kit_append(&kit, "/in/a", (const char *)text.data);
        follow_kit_put_packed(&kit, "/in/b.zst", (const char *)text.data);
        follow_kit_run(&kit, 1000);
        follow_kit_pass(&kit, 1000);
        for (int i = 0; i < steps; i++) {
            (void)follow_kit_poll(&kit);
        }
        follow_kit_checkpoint(&kit);
        follow_kit_crash(&kit);
        follow_kit_run(&kit, 2000);
        ck_assert_msg(weir_slice_eq(weir_buf_slice(&kit.lines), weir_buf_slice(&expected)), "after %d steps", steps);
        follow_kit_fini(&kit);
    }
    weir_buf_fini(&text);
    weir_buf_fini(&expected);
}
END_TEST

Suite *folder_follower_suite(void);
Suite *folder_follower_suite(void)
{
    Suite *suite = suite_create("folder_follower");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, chosen_files_are_read_when_they_have_settled);
    tcase_add_test(tc, files_grow_move_change_and_go);
    tcase_add_test(tc, a_checkpoint_at_any_step_is_exact);
    suite_add_tcase(suite, tc);
    return suite;
}
