#include "taskmanager/connectors/jdbc/jdbc_value.h"

#include <check.h>

START_TEST(a_text_is_read_and_written_again_or_refused)
{
    static const struct {
        const char *type;
        enum weir_jdbc_kind kind;
        const char *read, *written;
    } cases[] = {
        {"BOOLEAN", WEIR_JDBC_BOOLEAN, "f", "0"},
        {"BOOLEAN", WEIR_JDBC_INTEGER, "002", "1"},
        {"INT", WEIR_JDBC_DECIMAL, "1.5", NULL},
        {"DECIMAL(5, 1)", WEIR_JDBC_DECIMAL, "NaN", NULL},
        {"TIMESTAMP_LTZ(3)", WEIR_JDBC_TIMESTAMP, "2026-01-02 03:04:05.678999+00", "2026-01-02 03:04:05.678"},
        {"TIMESTAMP_LTZ(3)", WEIR_JDBC_TIMESTAMP, "2026-01-02 03:04:05+09", NULL},
        {"TIMESTAMP", WEIR_JDBC_TIMESTAMP, "infinity", NULL},
        {"DATE", WEIR_JDBC_DATE, "0044-03-15 BC", NULL},
        {"TIME", WEIR_JDBC_TIME, "838:59:59", NULL},
        {"BYTES", WEIR_JDBC_BYTEA, "\\x0", NULL},
        {"ARRAY<BYTES>", WEIR_JDBC_BYTEA, "{\"\\\\x00ff\",NULL}", "{\"\\\\x00ff\",NULL}"},
        {"ARRAY<STRING>", WEIR_JDBC_TEXT, "{\"\",a,\"NULL\",\"}\\\"\"}", "{\"\",\"a\",\"NULL\",\"}\\\"\"}"},
        {"ARRAY<INT>", WEIR_JDBC_INTEGER, "[0:1]={1,2}", "{\"1\",\"2\"}"},
        {"ARRAY<ARRAY<INT>>", WEIR_JDBC_INTEGER, "{}", "{}"},
        {"ARRAY<ARRAY<INT>>", WEIR_JDBC_INTEGER, "{1}", NULL},
        {"ARRAY<STRING>", WEIR_JDBC_TEXT, "{{a}}", NULL},
        {"ARRAY<STRING>", WEIR_JDBC_TEXT, "{\"a\\", NULL},
    };
    struct weir_buf scratch = {0}, out = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_value value = {0};
        struct weir_error err;
        ck_assert_int_eq(weir_type_parse(weir_slice_str(cases[i].type), &value.type, &err), WEIR_OK);
        const char *expected = weir__jdbc_value_read(weir_slice_str(cases[i].read), cases[i].kind, &scratch, &value);
        ck_assert_msg((expected == NULL) == (cases[i].written != NULL), "%s", cases[i].read);
        if (cases[i].written != NULL) {
            weir_buf_clear(&out);
            weir__jdbc_value_write(&value, cases[i].kind, &out);
            ck_assert_msg(weir_slice_eq_str(weir_buf_slice(&out), cases[i].written), "%.*s", WEIR_SLICE_ARG(out));
        }
    }
    weir_buf_fini(&scratch);
    weir_buf_fini(&out);
}
END_TEST

Suite *jdbc_value_suite(void);
Suite *jdbc_value_suite(void)
{
    Suite *suite = suite_create("jdbc_value");
    TCase *tcase = tcase_create("all");
    tcase_add_test(tcase, a_text_is_read_and_written_again_or_refused);
    suite_add_tcase(suite, tcase);
    return suite;
}
