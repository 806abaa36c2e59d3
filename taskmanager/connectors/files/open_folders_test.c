#include "taskmanager/connectors/files/open_folders.h"

#include "taskmanager/io/table_test_kit.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define COMMIT "sink.partition-commit."
#define EXTRACTOR "partition.time-extractor.timestamp-"
#define BY_CLOCK(...) LIST(COMMIT "policy.kind", "success-file", __VA_ARGS__)
#define BY_WATERMARK(...) BY_CLOCK(COMMIT "trigger", "partition-time", __VA_ARGS__)

enum { START_MS = 5000, HOUR_MS = 3600000 };

static const struct example {
    const char *const *options;
    const char *folder;
    int64_t due_ms;
    const char *error;
} examples[] = {
    {BY_CLOCK(COMMIT "delay", "1 h"), "d=a/dh=b/", START_MS + HOUR_MS, NULL},
    {BY_WATERMARK(COMMIT "delay", "1 h"), "d=1970-01-02/dh=b/", 25 * HOUR_MS + 1, NULL},
    {BY_WATERMARK(EXTRACTOR "pattern", "$d $dh:00"), "d=1970-01-01/dh=02%3A00/", 2 * HOUR_MS + 1, NULL},
    {BY_WATERMARK(EXTRACTOR "pattern", "$d$dh", EXTRACTOR "formatter", "yyyyMMddHH"), "d=19700102/dh=03/", 27 * HOUR_MS + 1, NULL},
    {BY_WATERMARK(COMMIT "watermark-time-zone", "GMT+08:00"), "d=1970-01-02/dh=b/", 16 * HOUR_MS + 1, NULL},
    {BY_WATERMARK(COMMIT "delay", "1 h"), "d=__DEFAULT_PARTITION__/dh=b/", INT64_MAX, NULL},
    {BY_WATERMARK(COMMIT "delay", "1 h"), "d=19700102/dh=b/", 0, "cannot read '19700102' as the time"},
    {BY_WATERMARK(EXTRACTOR "pattern", "$d $n"), "", 0, "expected a column of PARTITIONED BY at '$n'"},
    {BY_WATERMARK(COMMIT "watermark-time-zone", "Nowhere"), "", 0, "watermark-time-zone"},
    {BY_CLOCK(COMMIT "success-file.name", "../done"), "", 0, "expected the name of a file"},
};

static void count_file(void *count, char *path_take)
{
    ck_assert_str_eq(strrchr(path_take, '/'), "/_SUCCESS");
    ++*(int *)count;
    weir_free(path_take);
}

static struct weir_open_folders *restore(const struct weir_conn_ctx *ctx, struct weir_open_folders *folders)
{
    struct weir_error err;
    struct weir_buf state = {0};
    weir__open_folders_encode(folders, &state);
    weir__open_folders_destroy(folders);
    ck_assert_int_eq(weir__open_folders_create(ctx, &folders, &err), WEIR_OK);
    struct weir_reader cut = weir_reader(weir_slice(state.data, state.len - 1)), whole = weir_reader(weir_buf_slice(&state));
    ck_assert(!weir__open_folders_decode(folders, &cut));
    ck_assert(weir__open_folders_decode(folders, &whole));
    weir_buf_fini(&state);
    return folders;
}

START_TEST(a_folder_is_complete_once_and_on_time)
{
    const struct example *example = &examples[_i];
    struct conn_kit kit;
    struct weir_clock_virtual clock;
    conn_kit_init(&kit, "filesystem", LIST("d", "STRING", "dh", "STRING", "n", "INT"), example->options);
    weir_clock_virtual_init(&clock, 0, START_MS);
    kit.ctx.clock = (const struct weir_clock *)&clock;
    kit.table.partition_keys = (const uint32_t[]){0, 1};
    kit.table.npartition_keys = 2;
    struct weir_error err;
    struct weir_open_folders *folders = NULL;
    if (weir__open_folders_create(&kit.ctx, &folders, &err) != WEIR_OK ||
        weir__open_folders_add(folders, example->folder, &err) != WEIR_OK) {
        ck_assert_msg(example->error != NULL && strstr(err.text, example->error) != NULL, "%s", err.text);
    } else {
        ck_assert_ptr_null(example->error);
        folders = restore(&kit.ctx, folders);
        int files = 0;
        for (int look = 0; look < 3; look++) {
            int64_t watermark_ms = INT64_MIN;
            bool by_clock = weir_table_option(&kit.table, COMMIT "trigger") == NULL;
            int64_t now_ms = example->due_ms - (look == 0);
            if (by_clock) {
                clock.wall_ms_now = now_ms;
            } else {
                watermark_ms = now_ms;
            }
            weir__open_folders_complete(folders, watermark_ms, count_file, &files);
            ck_assert_int_eq(files, look > 0);
        }
    }
    weir__open_folders_destroy(folders);
    conn_kit_fini(&kit);
}
END_TEST

Suite *open_folders_suite(void);
Suite *open_folders_suite(void)
{
    Suite *suite = suite_create("open_folders");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, a_folder_is_complete_once_and_on_time, 0, sizeof(examples) / sizeof(examples[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
