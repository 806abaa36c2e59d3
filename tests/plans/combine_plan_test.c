#include "taskmanager/task/combine_plan.h"

#include "jobmanager/sql/sql_plan.h"
#include "proto/plan_codec.h"
#include "taskmanager/operators/changelog/combine.h"

#include <check.h>

#define KEYED " (k INT, n INT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = "
#define ENABLED "SET 'table.exec.mini-batch.enabled' = 'true';"
#define MINI_BATCH ENABLED "SET 'table.exec.mini-batch.allow-latency' = '5 s';"
#define TTL "SET 'table.exec.state.ttl' = '4 s';"
#define BUFFERED(interval) "INSERT INTO topic /*+ OPTIONS('sink.buffer-flush.interval' = '" interval "') */ "
#define SUMS "SELECT k, SUM(n) FROM t GROUP BY k"
#define JOINED "SELECT t.k, latest.n FROM earliest t JOIN latest ON t.n = latest.k"

static const char tables[] =
    "CREATE TABLE t (k INT NOT NULL, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH ('connector' = 'datagen');"
    "CREATE VIEW latest AS SELECT * FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;"
    "CREATE VIEW earliest AS SELECT * FROM t QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME()) = 1;"
    "CREATE TABLE p (k INT, n INT) WITH ('connector' = 'print');"
    "CREATE TABLE topic" KEYED "'upsert-kafka', 'topic' = 't', 'properties.bootstrap.servers' = 'localhost:9092', 'key.format' = 'json',"
    " 'value.format' = 'json');"
    "CREATE TABLE changes" KEYED "'kafka', 'topic' = 'c', 'properties.bootstrap.servers' = 'localhost:9092', 'format' = 'debezium-json');"
    "CREATE TABLE db" KEYED "'jdbc', 'url' = 'jdbc:postgresql://localhost/d', 'table-name' = 't', 'sink.buffer-flush.interval' = '2 s');"
    "CREATE TABLE lake" KEYED "'iceberg', 'catalog-type' = 'hadoop', 'warehouse' = '/w');"
    "CREATE TABLE expiring" KEYED "'redis', 'url' = 'redis://localhost', 'ttl' = '2 s');"
    "SET 'execution.checkpointing.interval' = '1 s';";

/* A buffer is its hold and its interval. "=" means that it keeps unchanged rows, and "-" deletes. "?" marks an optional one. */
static const struct {
    const char *script, *buffers;
    bool drops_unchanged;
    uint32_t level;
} cases[] = {
    {"INSERT INTO p SELECT k, n + 1 FROM t", "", false, 0},
    {"INSERT INTO p " JOINED, "behind ", true, 0},
    {ENABLED "INSERT INTO p " JOINED, "behind ", true, 0},
    {ENABLED "SET 'table.exec.mini-batch.allow-latency' = 'soon'; INSERT INTO p " JOINED, "behind ", true, 0},
    {MINI_BATCH "INSERT INTO topic " JOINED, "mini5000 mini5000 ", true, 0},
    {MINI_BATCH "INSERT INTO topic " JOINED, "behind= ", false, WEIR_LEVEL_0_14},
    {MINI_BATCH TTL "INSERT INTO topic " JOINED, "mini2000=- mini5000- ", false, 0},
    {"INSERT INTO expiring " JOINED, "behind= renews ", false, 0},
    {MINI_BATCH "INSERT INTO expiring " SUMS, "mini1000= ", false, 0},
    {MINI_BATCH "SET 'table.exec.sink.repair' = 'false'; INSERT INTO topic " SUMS, "mini5000=- ", false, 0},
    {MINI_BATCH "SET 'table.exec.emit.every-update' = 'true'; INSERT INTO lake " JOINED, "", false, 0},
    {MINI_BATCH "INSERT INTO p SELECT t.k, l.n FROM t JOIN latest FOR SYSTEM_TIME AS OF t.ts AS l ON t.n = l.k", "", false, 0},
    {"INSERT INTO topic SELECT k, SUM(n) + RAND_INTEGER(2) FROM t GROUP BY k", "behind= ", false, 0},
    {"INSERT INTO lake " JOINED, "barrier barrier ", true, 0},
    {TTL "INSERT INTO lake " JOINED, "behind=- barrier- ", false, 0},
    {BUFFERED("3 s") "SELECT k, n FROM t", "interval3000=- ", false, 0},
    {BUFFERED("3 s") "SELECT k, n FROM t", "", false, WEIR_LEVEL_0_14},
    {"INSERT INTO db " SUMS, "behind ", true, WEIR_LEVEL_0_15},
    {"INSERT INTO db " SUMS, "behind ", true, WEIR_LEVEL_0_14},
    {MINI_BATCH "INSERT INTO db " JOINED, "", true, WEIR_LEVEL_0_15},
    {MINI_BATCH "INSERT INTO db SELECT k, n FROM latest", "", false, WEIR_LEVEL_0_15},
    {"INSERT INTO db SELECT k, n FROM t", "", false, WEIR_LEVEL_0_15},
    {MINI_BATCH "INSERT INTO db SELECT * FROM topic WHERE n > 0", "", true, WEIR_LEVEL_0_15},
    {BUFFERED("soon") "SELECT k, n FROM t", "", false, 0},
    {MINI_BATCH "INSERT INTO p SELECT * FROM topic /*+ OPTIONS('sink.buffer-flush.interval' = '1 s') */ WHERE n > 0", "mini5000=- ", true,
     0},
    {MINI_BATCH "INSERT INTO changes SELECT * FROM topic WHERE n > 0", "", true, 0},
    {MINI_BATCH "INSERT INTO p SELECT k, n FROM t LIMIT 3", "", false, 0},
    {MINI_BATCH "INSERT INTO topic SELECT n, k FROM latest", "mini5000= mini5000 ", false, 0},
    {MINI_BATCH "SET 'table.exec.sink.upsert-materialize' = 'none'; INSERT INTO topic SELECT n, k FROM latest", "", false, 0},
    {MINI_BATCH "INSERT INTO p SELECT k, (SELECT k FROM latest WHERE n = 1) FROM t", "mini5000 ", true, 0},
    {"INSERT INTO lake SELECT * FROM changes /*+ OPTIONS('properties.group.id' = 'g') */", "barrier=- ", false, 0},
    {MINI_BATCH BUFFERED("3 s") JOINED, "mini5000 mini5000 ", true, 0},
    {MINI_BATCH BUFFERED("6 s") JOINED, "mini5000 mini5000 interval6000=- ", true, 0},
    {MINI_BATCH "INSERT INTO p SELECT n, SUM(k) FROM topic GROUP BY n", "mini5000? mini5000 ", true, 0},
    {MINI_BATCH "INSERT INTO p SELECT t.k, t.n FROM topic JOIN t ON topic.n = t.k", "mini5000 ", true, 0},
    {BUFFERED("0") "SELECT k, n FROM t", "", false, 0},
};

/* Returns true if any COMBINE drops unchanged updates. */
static bool describe(const struct weir_jobgraph *graph, struct weir_buf *out)
{
    static const char *const holds[] = {"", "behind", "barrier", "interval", "mini"};
    bool drops = false;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *const *ops = weir_combine_plan(graph, v, true, graph->arena);
        for (uint32_t i = 0; i <= graph->vertices[v].nops; i++) {
            const struct weir_combine_spec *spec = ops[i] != NULL ? ops[i]->u.own : NULL;
            drops = drops || (spec != NULL && spec->drops_unchanged);
            if (spec != NULL && spec->hold != WEIR_HOLD_NEVER) {
                weir_buf_put_fmt(out, "%s%.0d%s%s%s ", holds[spec->hold], (int)spec->interval_ms, spec->netting.keeps_unchanged ? "=" : "",
                                 spec->netting.keeps_deletes ? "-" : "", spec->is_optional ? "?" : "");
            }
        }
        weir_buf_put_str(out, weir_combine_plan_renews_rows(graph, v, graph->arena) ? "renews " : "");
    }
    weir_buf_put_u8(out, 0);
    return drops;
}

START_TEST(updates_are_combined_where_nothing_downstream_needs_them)
{
    char *text = weir_strfmt("%s%s", tables, cases[_i].script);
    struct weir_config *defaults = weir_config_create();
    struct weir_sql_plan *plan = weir_sql_plan_create(&(struct weir_sql_request){
        .text = weir_slice_str(text), .file_name = "sql", .parallelism = 2, .defaults = defaults, .level = cases[_i].level});
    if (plan->problems.count > 0) {
        ck_abort_msg("%s", plan->problems.items[0].message);
    }
    struct weir_buf bytes = {0}, buffers = {0};
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    plan->results[plan->nresults - 1].graph->settings.level = cases[_i].level;
    weir_plan_encode(plan->results[plan->nresults - 1].graph, &bytes);
    ck_assert_int_eq(weir_plan_decode(weir_buf_slice(&bytes), &graph, &err), WEIR_OK);
    ck_assert_int_eq(describe(graph, &buffers), cases[_i].drops_unchanged);
    ck_assert_str_eq((const char *)buffers.data, cases[_i].buffers);
    weir_jobgraph_destroy(graph);
    weir_buf_fini(&buffers);
    weir_buf_fini(&bytes);
    weir_sql_plan_destroy(plan);
    weir_config_destroy(defaults);
    weir_free(text);
}
END_TEST

Suite *combine_plan_suite(void);
Suite *combine_plan_suite(void)
{
    Suite *suite = suite_create("combine_plan");
    TCase *tcase = tcase_create("combine_plan");
    tcase_add_loop_test(tcase, updates_are_combined_where_nothing_downstream_needs_them, 0, (int)(sizeof(cases) / sizeof(cases[0])));
    suite_add_tcase(suite, tcase);
    return suite;
}
