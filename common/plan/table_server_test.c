#include "common/plan/table_server.h"

#include <check.h>

START_TEST(servers_are_named_and_plain_text_is_noticed)
{
    static const struct {
        const char *url, *server;
        bool exposes;
    } cases[] = {
        {"jdbc:postgresql://db1:5432/shop", "db1:5432", true},
        {"jdbc:postgresql://db1/shop?sslmode=prefer", "db1", true},
        {"jdbc:mysql://db1/shop?sslMode=VERIFY_IDENTITY", "db1", false},
        {"amqp://ann:${file:/run/a@b}@broker:5672/x", "broker:5672", true},
        {"http://127.example:9200;http://other", "127.example:9200", true},
        {"rediss://cache", "cache", false},
        {"redis://localhost:1", "localhost:1", false},
        {"http://[::1]:80/", "[::1]:80", false},
        {"127.0.0.1:9042", "127.0.0.1:9042", false},
        {"${file:/run/url}", "${file:/run/url}", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_option options[] = {{.key = "url", .value = cases[i].url}, {.key = "password", .value = "${env:P}"}};
        struct weir_table_spec table = {.connector = "jdbc", .options = options, .noptions = 2};
        ck_assert_msg(weir_slice_eq_str(weir_table_server(&table), cases[i].server), "%s", cases[i].url);
        ck_assert_msg(weir_table_exposes_secret(&table) == cases[i].exposes, "%s", cases[i].url);
    }
}
END_TEST

Suite *table_server_suite(void);
Suite *table_server_suite(void)
{
    Suite *suite = suite_create("table_server");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, servers_are_named_and_plain_text_is_noticed);
    suite_add_tcase(suite, tc);
    return suite;
}
