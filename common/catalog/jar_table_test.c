#include "common/catalog/jar_table.h"

#include <check.h>

enum { OPTIONS_MAX = 3 };

struct example {
    const char *pairs[OPTIONS_MAX][2];
    int expected;
};

static struct weir_sql_options options_of(const struct example *example, struct weir_sql_option *items)
{
    struct weir_sql_options options = {.items = items};
    for (; options.count < OPTIONS_MAX && example->pairs[options.count][0] != NULL; options.count++) {
        const char *const *pair = example->pairs[options.count];
        items[options.count] = (struct weir_sql_option){.key.text = pair[0], .value.text = pair[1]};
    }
    return options;
}

static const struct example needs[] = {
    {{{"connector", "kafka"}, {"format", "json"}}, WEIR_JAR_UNUSED},
    {{{"connector", "jdbc"}, {"url", "jdbc:postgresql://db/shop"}}, WEIR_JAR_UNUSED},
    {{{"connector", "jdbc"}, {"url", "${file:/run/url}"}}, WEIR_JAR_UNUSED},
    {{{"connector", "filesystem"}, {"path", "s3://bucket/key"}, {"format", "csv"}}, WEIR_JAR_UNUSED},
    {{{"connector", "paimon"}, {WEIR_OPTION_HOSTED, "false"}}, WEIR_JAR_UNUSED},
    {{{"connector", "paimon"}}, WEIR_JAR_LACKED},
    {{{"connector", "kafka"}, {"value.format", "ogg-xml"}}, WEIR_JAR_LACKED},
    {{{"connector", "jdbc"}, {"url", "jdbc:derby://db/shop"}}, WEIR_JAR_LACKED},
    {{{"connector", "filesystem"}, {"path", "hdfs://node/data"}, {"format", "csv"}}, WEIR_JAR_LACKED},
    {{{"connector", "kafka"}, {WEIR_OPTION_HOSTED, "TRUE"}}, WEIR_JAR_ASKED},
};

START_TEST(built_in_connectors_take_precedence)
{
    struct weir_sql_option items[OPTIONS_MAX];
    ck_assert_int_eq(weir_jar_table_need(options_of(&needs[_i], items)), needs[_i].expected);
}
END_TEST

/* Each expects a number of problems. */
static const struct example refusals[] = {
    {{{"url", "jdbc:oracle:thin:scott/tiger@db:1521/shop"}}, 1},
    {{{"url", "jdbc:oracle:thin:scott/${env:WORD}@db:1521/shop"}}, 0},
    {{{"url", "jdbc:oracle:thin:@//db:1521/shop"}}, 0},
    {{{"pulsar.client.authParams", "token:word"}}, 1},
    {{{WEIR_JAR_MARK_ENDS, ""}}, 1},
};

START_TEST(passwords_that_would_stay_in_a_plan_and_marks_are_refused)
{
    struct weir_sql_problems problems = {.arena = weir_arena_create(0)};
    struct weir_sql_option items[OPTIONS_MAX];
    struct weir_table_spec table = {0};
    weir_jar_table_take_options(&table, options_of(&refusals[_i], items), &problems);
    ck_assert(weir_jar_table_is_hosted(&table));
    ck_assert_int_eq(problems.reported, refusals[_i].expected);
    weir_arena_destroy(problems.arena);
}
END_TEST

Suite *jar_table_suite(void);
Suite *jar_table_suite(void)
{
    Suite *suite = suite_create("jar_table");
    TCase *tcase = tcase_create("all");
    tcase_add_loop_test(tcase, built_in_connectors_take_precedence, 0, sizeof(needs) / sizeof(needs[0]));
    tcase_add_loop_test(tcase, passwords_that_would_stay_in_a_plan_and_marks_are_refused, 0, sizeof(refusals) / sizeof(refusals[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
