#include "jobmanager/rest/rest_rights.h"

#include "jobmanager/rest/rest_request.h"

#include <check.h>

START_TEST(no_command_of_the_table_is_a_viewers)
{
    int open = 0;
    for (const struct weir_rest_route *route = weir_rest_routes; route->method != NULL; route++) {
        struct weir_rest_rights rights = weir_rest_rights_of(route->method, route->pattern);
        open += rights.is_open;
        ck_assert_msg(rights.needs_operator || rights.is_open || strcmp(route->method, "GET") == 0 || strcmp(route->pattern, "/sql/check") == 0,
                      "%s %s", route->method, route->pattern);
    }
    ck_assert_int_eq(open, 1);
}
END_TEST

START_TEST(data_is_for_operators)
{
    static const char *const data[] = {"/sql/results/:id", "/state", "/state/rows", "/taskmanagers/:id/stdout", "/new/:id/records",
                                       "/jobmanager/log", "/taskmanagers/:id/logs/:file"};
    static const char *const other[] = {"/jobs/:jobid/status", "/jobs/:state", "/jobs/:jobid/execution-result", "/dashboards/:name/panels/:number"};
    for (size_t i = 0; i < sizeof(data) / sizeof(data[0]); i++) {
        ck_assert_msg(weir_rest_rights_of("GET", data[i]).needs_operator, "%s", data[i]);
    }
    for (size_t i = 0; i < sizeof(other) / sizeof(other[0]); i++) {
        ck_assert_msg(!weir_rest_rights_of("GET", other[i]).needs_operator, "%s", other[i]);
    }
}
END_TEST

Suite *rest_rights_suite(void);
Suite *rest_rights_suite(void)
{
    Suite *suite = suite_create("rest_rights");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, no_command_of_the_table_is_a_viewers);
    tcase_add_test(tc, data_is_for_operators);
    suite_add_tcase(suite, tc);
    return suite;
}
