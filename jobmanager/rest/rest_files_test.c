#include "jobmanager/rest/rest_files.h"

#include <check.h>

START_TEST(the_console_is_in_the_program)
{
    static const char *const paths[] = {"/", "/console/look.css", "/console/app.js"};
    struct weir_rest_file file;
    size_t bytes = 0;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        ck_assert(weir_rest_file_find(paths[i], &file));
        ck_assert_str_eq(file.path, paths[i]);
        ck_assert_uint_gt(file.bytes.len, 0);
        ck_assert_uint_eq(file.bytes.data[file.bytes.len - 1], '\n'); /* the whole file */
        ck_assert_mem_eq(file.gzipped.data, "\x1f\x8b", 2);
        bytes += file.gzipped.len;
    }
    ck_assert_uint_lt(bytes, 60 << 10);
}
END_TEST

START_TEST(nothing_else_is)
{
    static const char *const paths[] = {"", "//", "/console", "/console/", "/index.html", "/console/../app.js", "/console/app.js/"};
    struct weir_rest_file file;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        ck_assert(!weir_rest_file_find(paths[i], &file));
    }
}
END_TEST

Suite *rest_files_suite(void);
Suite *rest_files_suite(void)
{
    Suite *suite = suite_create("rest_files");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, the_console_is_in_the_program);
    tcase_add_test(tc, nothing_else_is);
    suite_add_tcase(suite, tc);
    return suite;
}
