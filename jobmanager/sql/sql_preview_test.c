#include "jobmanager/sql/sql_plan.h"

#include "common/base/level.h"
#include "common/plan/preview.h"

#include <check.h>

#define KAFKA(format)                                                                                                  \
    "CREATE TABLE t (n INT) WITH ('connector' = 'kafka', 'topic' = 't', 'properties.group.id' = 'g',"                  \
    "'properties.bootstrap.servers' = '127.0.0.1:1', 'format' = '" format "'); SELECT n FROM t"

static struct weir_sql_plan *preview_last(const char *text, uint32_t level)
{
    struct weir_config *defaults = weir_config_create();
    const struct weir_sql_preview preview = {.from_last = true, .user = "anna", .level = level};
    struct weir_sql_plan *plan = weir_sql_plan_create(
        &(struct weir_sql_request){.text = weir_slice_str(text), .file_name = "sql", .defaults = defaults, .preview = &preview});
    weir_config_destroy(defaults);
    return plan;
}

static const struct {
    const char *text;
    uint32_t level;
    const char *problem, *notice;
} cases[] = {
    {"CREATE TABLE t (n INT) WITH ('connector' = 'mqtt', 'url' = 'mqtt://127.0.0.1:1', 'topic' = 't', 'format' = 'json');"
     "SELECT n FROM t", WEIR_LEVEL_0_4,
     .problem = "a preview cannot read `t` (connector mqtt): it would open a session at the broker, which may take messages "
                "from a job; try the query on a copy of some records in a file or a Kafka topic"},
    {KAFKA("json"), WEIR_LEVEL_0_3,
     .problem = "the last records of `t` can be previewed once all daemons have release 0.4.0; preview from now on"},
    {KAFKA("debezium-json"), WEIR_LEVEL_0_4,
     .notice = "the preview lacks the earlier changes of `t`, so its rows may differ from a job's"},
    {"CREATE TABLE t (n INT) WITH ('connector' = 'kinesis', 'stream.arn' = 'arn:aws:kinesis:eu-west-1:000000000000:stream/s',"
     "'aws.region' = 'eu-west-1', 'format' = 'json'); SELECT n FROM t", WEIR_LEVEL_0_4,
     .notice = "`t` is read from now on, since Kinesis cannot count records back"},
    {"CREATE TABLE t (s STRING) WITH ('connector' = 'blackhole'); INSERT INTO t SELECT record FROM job$late", WEIR_LEVEL_0_4,
     .notice = "this INSERT has no preview, since it reads what its job drops"},
    {"STOP JOB 'a'", WEIR_LEVEL_0_4, .notice = "a preview stops no job"},
    {"SHOW JOBS; SHOW JOBS", WEIR_LEVEL_0_4, .problem = "a preview can list the jobs only once"},
    {"SELECT 1; SELECT 2; SELECT 3; SELECT 4; SELECT 5; SELECT 6", WEIR_LEVEL_0_4,
     .problem = "at most 5 queries can be previewed at once; leave some out"},
};

START_TEST(what_a_preview_refuses_or_does_differently_is_said)
{
    struct weir_sql_plan *plan = preview_last(cases[_i].text, cases[_i].level);
    ck_assert_pstr_eq(plan->problems.count > 0 ? plan->problems.items[0].message : NULL, cases[_i].problem);
    ck_assert_pstr_eq(plan->notices.count > 0 ? plan->notices.items[0].message : NULL, cases[_i].notice);
    weir_sql_plan_destroy(plan);
}
END_TEST

/* (PREVIEW-1) */
START_TEST(the_graph_names_its_person_and_no_group)
{
    struct weir_sql_plan *plan = preview_last(KAFKA("json"), WEIR_LEVEL_0_4);
    const struct weir_jobgraph *graph = plan->results[1].graph;
    ck_assert_pstr_eq(weir_preview_user(graph), "anna");
    ck_assert_ptr_null(weir_connector_source_group(graph->vertices[0].ops[0]->u.io.table));
    weir_sql_plan_destroy(plan);

    plan = preview_last("SELECT 1", WEIR_LEVEL_0_3);
    ck_assert_uint_eq(plan->nresults, 1);
    ck_assert_ptr_null(weir_preview_user(plan->results[0].graph));
    weir_sql_plan_destroy(plan);
}
END_TEST

Suite *sql_preview_suite(void);
Suite *sql_preview_suite(void)
{
    Suite *suite = suite_create("sql_preview");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, what_a_preview_refuses_or_does_differently_is_said, 0, sizeof(cases) / sizeof(cases[0]));
    tcase_add_test(tc, the_graph_names_its_person_and_no_group);
    suite_add_tcase(suite, tc);
    return suite;
}
