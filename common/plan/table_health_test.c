#include "common/plan/table_health.h"

#include <check.h>

static const struct {
    const char *first, *second, *merged;
} remarks[] = {
    {"", "90% from cache", "90% from cache"},
    {"95% from cache", "90% from cache", "95% from cache"},
    {"read by weir", "", "read by weir"},
    {"read by weir", "read by weir", "read by weir"},
    {"read by weir", "read by librdkafka: why", "read by weir; read by librdkafka: why"},
    {"read by weir", "read by weir; read by librdkafka: why", "read by weir; read by librdkafka: why"},
    {"read by librdkafka: why; read by weir", "read by weir", "read by librdkafka: why; read by weir"},
};

START_TEST(a_merge_keeps_the_first_remark_and_every_reader)
{
    struct weir_table_health health = {.clients = 1};
    struct weir_table_health other = {.clients = 2};
    WEIR_HEALTH_SET(health.remark, remarks[_i].first);
    WEIR_HEALTH_SET(other.remark, remarks[_i].second);
    ck_assert(weir_table_health_merge(&health, &other));
    ck_assert_str_eq(health.remark, remarks[_i].merged);
    ck_assert_uint_eq(health.clients, 3);
}
END_TEST

Suite *table_health_suite(void);
Suite *table_health_suite(void)
{
    Suite *suite = suite_create("table_health");
    TCase *tc = tcase_create("merge");
    tcase_add_loop_test(tc, a_merge_keeps_the_first_remark_and_every_reader, 0, sizeof(remarks) / sizeof(remarks[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
