#include "taskmanager/io/read_interval.h"

#include "common/base/level.h"
#include "jobmanager/sql/sql_plan.h"

#include <check.h>

#define KAFKA "'topic' = 't', 'properties.bootstrap.servers' = 'localhost:9092', 'value.format' = 'json'"
#define MINI_BATCH(latency) "SET 'table.exec.mini-batch.enabled' = 'true'; SET 'table.exec.mini-batch.allow-latency' = '" latency "';"
#define BOTH(first, second) "EXECUTE STATEMENT SET BEGIN INSERT INTO " first " TABLE t; INSERT INTO " second " TABLE t; END"

static const char tables[] =
    "CREATE TABLE t (k INT) WITH ('connector' = 'kafka', " KAFKA ", 'scan.startup.mode' = 'earliest-offset');"
    "CREATE TABLE prompt (k INT) WITH ('connector' = 'kafka', " KAFKA ");"
    "CREATE TABLE exact (k INT) WITH ('connector' = 'kafka', " KAFKA ", 'sink.delivery-guarantee' = 'exactly-once');"
    "CREATE TABLE buffered (k INT PRIMARY KEY NOT ENFORCED) WITH ('connector' = 'upsert-kafka', " KAFKA ", 'key.format' = 'json',"
    " 'sink.buffer-flush.interval' = '300 ms');"
    "SET 'execution.checkpointing.interval' = '1 s';";

static const struct {
    const char *script;
    int64_t interval_ms;
} cases[] = {
    {"INSERT INTO prompt TABLE t", 0},
    {"INSERT INTO exact TABLE t", 50},
    {"INSERT INTO buffered TABLE t", 30},
    {MINI_BATCH("1 s") "INSERT INTO prompt TABLE t", 100},
    {MINI_BATCH("1 h") "INSERT INTO exact TABLE t", 250},
    {BOTH("exact", "prompt"), 0},
    {BOTH("buffered", "exact"), 30},
    {"SET 'table.exec.source.idle-timeout' = '100 ms'; INSERT INTO exact TABLE t", 10},
    {"INSERT INTO exact SELECT * FROM t /*+ OPTIONS('scan.watermark.idle-timeout' = '200 ms') */", 20},
};

START_TEST(the_most_urgent_sink_decides) /* READINTERVAL-1 to READINTERVAL-3 */
{
    char *text = weir_strfmt("%s%s", tables, cases[_i].script);
    struct weir_config *defaults = weir_config_create();
    struct weir_sql_plan *plan = weir_sql_plan_create(
        &(struct weir_sql_request){.text = weir_slice_str(text), .file_name = "sql", .parallelism = 2, .defaults = defaults});
    if (plan->problems.count > 0) {
        ck_abort_msg("%s", plan->problems.items[0].message);
    }
    struct weir_jobgraph *graph = plan->results[plan->nresults - 1].graph;
    graph->settings.level = WEIR_LEVEL_0_14;
    ck_assert_int_eq(weir_read_interval_ms(graph, 0), 0);
    graph->settings.level = WEIR_LEVEL_0_15;
    ck_assert_int_eq(weir_read_interval_ms(graph, 0), cases[_i].interval_ms);

    const struct weir_vertex *last = &graph->vertices[graph->nvertices - 1];
    const struct weir_opspec *ops[] = {graph->vertices[0].ops[0], &(struct weir_opspec){.tag = WEIR_OP_HOSTED}, last->ops[last->nops - 1]};
    const struct weir_jobgraph hosted = {
        .settings = graph->settings, .vertices = &(struct weir_vertex){.ops = ops, .nops = 3}, .nvertices = 1};
    ck_assert_int_eq(weir_read_interval_ms(&hosted, 0), 0);
    weir_sql_plan_destroy(plan);
    weir_config_destroy(defaults);
    weir_free(text);
}
END_TEST

Suite *read_interval_suite(void);
Suite *read_interval_suite(void)
{
    Suite *suite = suite_create("read_interval");
    TCase *tcase = tcase_create("read_interval");
    tcase_add_loop_test(tcase, the_most_urgent_sink_decides, 0, (int)(sizeof(cases) / sizeof(cases[0])));
    suite_add_tcase(suite, tcase);
    return suite;
}
