#include "taskmanager/connectors/iceberg/table/iceberg_catalog_type.h"

#include <check.h>

START_TEST(glue_and_nessie_have_rest_endpoints)
{
    struct weir_arena *arena = weir_arena_create(0);
    ck_assert_str_eq(weir_iceberg_rest_uri(ICE_CATALOG_GLUE, NULL, "eu-west-1", NULL, arena),
                     "https://glue.eu-west-1.amazonaws.com/iceberg");
    ck_assert_str_eq(weir_iceberg_rest_uri(ICE_CATALOG_NESSIE, "http://n/api/v2/", NULL, "dev", arena), "http://n/iceberg/dev");
    ck_assert_str_eq(weir_iceberg_rest_uri(ICE_CATALOG_NESSIE, "http://n/iceberg", NULL, NULL, arena), "http://n/iceberg");
    ck_assert_str_eq(weir_iceberg_rest_uri(ICE_CATALOG_REST, "http://n/api/v2/", NULL, NULL, arena), "http://n/api/v2");
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_jdbc_option_is_one_parameter)
{
    struct weir_option options[] = {{.key = "uri", .value = "jdbc:mysql://h/lake?connectTimeout=3"},
                                    {.key = "jdbc.user", .value = "a+b&useSSL=%41"},
                                    {.key = "jdbc.requireSSL", .value = "true"}};
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jdbc_url url;
    struct weir_error err;
    ck_assert_int_eq(weir_iceberg_jdbc_url(&(struct weir_table_spec){.options = options, .noptions = 3}, NULL, arena, &url, &err), WEIR_OK);
    ck_assert_str_eq(url.user, options[1].value);
    ck_assert_int_eq(url.tls, WEIR_JDBC_TLS_REQUIRE);
    ck_assert_int_eq(url.connect_timeout_ms, 3);
    weir_arena_destroy(arena);
}
END_TEST

Suite *iceberg_catalog_type_suite(void);
Suite *iceberg_catalog_type_suite(void)
{
    Suite *suite = suite_create("iceberg_catalog_type");
    TCase *tcase = tcase_create("core");
    tcase_add_test(tcase, glue_and_nessie_have_rest_endpoints);
    tcase_add_test(tcase, a_jdbc_option_is_one_parameter);
    suite_add_tcase(suite, tcase);
    return suite;
}
