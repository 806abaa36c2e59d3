/*
 * The files of tests/data/sql are transcripts of one session each. A paragraph is a script, followed
 * by what planning it must give, on lines that begin with "--> ". A problem is written as
 * LINE 'the underlined text': MESSAGE. When a file differs, the test writes what it got to build/.
 */
#include "common/base/clock.h"
#include "jobmanager/sql/sql_plan.h"

#include "jobmanager/sql/function_test_kit.h"
#include "jobmanager/sql/session_private.h"
#include "tests/lib/short_lists.h"

#include <check.h>
#include <stdio.h>

#define MARK "--> "

static const char *const transcripts[] = {"syntax", "tables", "catalog", "settings", "jobs", "stored", "calls", "losses",
                                          "flink_options", "surprises", "functions", "functions_process", "functions_tables", "views"};

static struct weir_sql_plan *plan_request(struct weir_sql_request request)
{
    struct weir_config *defaults = weir_config_create();
    request.file_name = "job.sql";
    request.defaults = defaults;
    struct weir_sql_plan *plan = request.files != NULL ? function_kit_plan(request, defaults) : weir_sql_plan_create(&request);
    weir_config_destroy(defaults);
    return plan;
}

static struct weir_sql_plan *plan_of(struct weir_slice text, struct weir_slice session, uint32_t parallelism)
{
    return plan_request((struct weir_sql_request){.text = text, .session = session, .parallelism = parallelism});
}

static void put_problems(const struct weir_sql_problems *problems, const char *label, struct weir_buf *out)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        struct weir_expr_pos pos = problems->items[i].pos;
        weir_buf_put_fmt(out, MARK "%s%u '", label, pos.line);
        for (uint32_t at = 0, line = 1, column = 0; at < problems->text.len; at++) {
            uint8_t byte = problems->text.data[at];
            line += byte == '\n';
            column = byte == '\n' ? 0 : column + ((byte & 0xc0) != 0x80);
            if (line == pos.line && column >= pos.column && column < pos.column + pos.length) {
                weir_buf_put_u8(out, byte);
            }
        }
        char *message = weir_strdup(problems->items[i].message);
        weir_test_shorten_lists(message);
        weir_buf_put_fmt(out, "': %s\n", message);
        weir_free(message);
    }
}

static void put_row(const char *const *cells, uint32_t count, struct weir_buf *out)
{
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_str(out, i == 0 ? MARK : " | ");
        for (const char *c = cells[i] != NULL ? cells[i] : "-"; *c != '\0' && strcmp(c, "\n") != 0; c++) {
            weir_buf_put_fmt(out, "%c%s", *c, *c == '\n' ? MARK : "");
        }
    }
    weir_buf_put_str(out, "\n");
}

static void put_table(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_table_spec *table = op->u.io.table;
    weir_buf_put_fmt(out, MARK "  %s %s", op->tag == WEIR_OP_SOURCE ? "reads" : "writes", table->name);
    if (op->tag == WEIR_OP_SINK) {
        weir_schema_format(table->schema, out);
    }
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        weir_buf_put_fmt(out, " key=%s", weir_schema_field(table->schema, table->primary_key[i])->name);
    }
    for (uint32_t i = 0; i < table->noptions; i++) {
        const char *value = table->options[i].value;
        weir_buf_put_fmt(out, " %s=%s", table->options[i].key, strchr(value, '\n') == NULL ? value : "...");
    }
    if (table->has_watermark) {
        weir_buf_put_fmt(out, " watermark=max-%d", (int)table->watermark_delay_ms + 1);
    }
    weir_buf_put_str(out, table->on_error == WEIR_ON_ERROR_SKIP ? " skipping\n" : "\n");
}

static void put_result(const struct weir_sql_result *result, struct weir_buf *out)
{
    const struct weir_jobgraph *graph = result->graph;
    if (graph != NULL) {
        ck_assert((result->kind == WEIR_SQL_RESULT_SELECT) == (result->schema != NULL));
        weir_buf_put_fmt(out, MARK "job %s, parallelism %u%s%s\n", graph->name, graph->settings.parallelism,
                         result->wait ? ", awaited" : "", result->updating ? ", updating" : "");
    } else if (result->kind == WEIR_SQL_RESULT_ROWS) {
        put_row(result->answer.columns, result->answer.ncolumns, out);
    } else if (result->kind != WEIR_SQL_RESULT_DONE) {
        weir_buf_put_fmt(out, MARK "request %s\n", result->kind == WEIR_SQL_RESULT_STOP_JOB ? result->job_id : "jobs");
    }
    for (uint32_t row = 0; row < result->answer.nrows; row++) {
        put_row(result->answer.cells + row * result->answer.ncolumns, result->answer.ncolumns, out);
    }
    for (uint32_t v = 0; graph != NULL && v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            const struct weir_opspec *op = graph->vertices[v].ops[i];
            if (op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK) {
                put_table(op, out);
            }
        }
    }
}

static void store(struct weir_stored_catalog *catalog, struct weir_stored_change change, struct weir_buf *out)
{
    ck_assert(change.count == 0 || weir_stored_catalog_apply(catalog, change));
    for (uint32_t i = 0; i < change.count; i++) {
        const struct weir_stored_entry *entry = &change.entries[i];
        weir_buf_put_fmt(out, MARK "%s %s.%s\n", entry->kind == WEIR_STORED_DROP ? "drops" : "stores", entry->database, entry->name);
    }
}

static void run_paragraph(struct weir_buf *script, struct weir_buf *session, struct weir_stored_catalog *catalog,
                          bool has_code, struct weir_buf *out)
{
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){
        .text = weir_buf_slice(script), .session = weir_buf_slice(session), .catalog = catalog, .run_id = out->len,
        .files = has_code ? &function_kit_files : NULL});
    ck_assert(plan->problems.count == 0 || (plan->nresults == 0 && weir_slice_eq(plan->session, weir_buf_slice(session))));
    weir_buf_put_slice(out, weir_buf_slice(script));
    put_problems(&plan->problems, "", out);
    put_problems(&plan->notices, "notice ", out);
    for (uint32_t i = 0; i < plan->nresults; i++) {
        store(catalog, plan->results[i].change, out);
        put_result(&plan->results[i], out);
    }
    weir_buf_clear(script);
    weir_buf_clear(session);
    weir_buf_put_slice(session, plan->session);
    weir_sql_plan_destroy(plan);
}

START_TEST(transcript_is_repeated)
{
    char path[64], line[2048];
    (void)snprintf(path, sizeof(path), "tests/data/sql/%s.sql", transcripts[_i]);
    FILE *file = fopen(path, "r");
    ck_assert_ptr_nonnull(file);
    struct weir_buf expected = {0}, got = {0}, script = {0}, session = {0};
    struct weir_stored_catalog catalog = {0};
    while (fgets(line, sizeof(line), file) != NULL) {
        weir_buf_put_str(&expected, line);
        if (line[0] == '\n') {
            run_paragraph(&script, &session, &catalog, strstr(transcripts[_i], "functions") != NULL, &got);
            weir_buf_put_str(&got, line);
        } else if (strncmp(line, MARK, strlen(MARK)) != 0) {
            weir_buf_put_str(&script, line);
        }
    }
    (void)fclose(file);
    run_paragraph(&script, &session, &catalog, strstr(transcripts[_i], "functions") != NULL, &got);
    if (!weir_slice_eq(weir_buf_slice(&got), weir_buf_slice(&expected))) {
        (void)snprintf(line, sizeof(line), "build/%s.sql", transcripts[_i]);
        file = fopen(line, "w");
        ck_assert_msg(file != NULL && fwrite(got.data, got.len, 1, file) == 1 && fclose(file) == 0, "%s differs", path);
        ck_abort_msg("diff %s %s", path, line);
    }
    weir_stored_catalog_fini(&catalog);
    weir_buf_fini(&expected);
    weir_buf_fini(&got);
    weir_buf_fini(&script);
    weir_buf_fini(&session);
}
END_TEST

static void expect_problem(struct weir_sql_plan *plan, const char *message)
{
    ck_assert_uint_eq(plan->problems.count, 1);
    ck_assert_str_eq(plan->problems.items[0].message, message);
    weir_sql_plan_destroy(plan);
}

static const struct {
    const char *setting; /* what follows "pipeline.global-job-parameters" */
    bool is_refused;
} parameters[] = {
    {"' = 'password:hunter2", true},
    {"' =\n'a:1, password : hunter2", true},
    {"' = 'password:hunter2,password:${env:X}", true},
    {"' = 'db:jdbc:postgresql://h/db?password=hunter2", true},
    {"' = 'u:http://u:hunter2@h/", true},
    {".db' = 'jdbc:postgresql://h/db?user=u&password=hunter2", true},
    {".db' = 'jdbc:postgresql:db?password=hunter2", true},
    {".u' = 'http://u:hunter2@h/", true},
    {".token' = 'Bearer ${env:X}", false},
    {"' = 'password:${env:X},u:http://u:${file:/p}@h/?password=${env:X}", false},
    {".u' = 'http://u:${env:X}@h:80/?api_key=k", false},
    {".u' = 'http://token@h/", false},
};

START_TEST(refuse_literal_covers_every_form_of_a_parameter_and_shows_none)
{
    struct weir_config *defaults = weir_config_create();
    ck_assert_int_eq(weir_config_set_pair(defaults, "security.passwords.refuse-literal=true", &(struct weir_error){0}), WEIR_OK);
    struct weir_buf text = {0}, shown = {0};
    weir_buf_put_fmt(&text, "SET 'pipeline.global-job-parameters%s'; SELECT 1", parameters[_i].setting);
    struct weir_sql_plan *plan =
        weir_sql_plan_create(&(struct weir_sql_request){.text = weir_buf_slice(&text), .file_name = "job.sql", .defaults = defaults});
    ck_assert_uint_eq(plan->problems.count, parameters[_i].is_refused);
    weir_sql_problems_format(&plan->problems, &shown);
    weir_buf_put_u8(&shown, 0);
    ck_assert_int_eq(strstr((char *)shown.data, "refuse-literal forbids") != NULL, parameters[_i].is_refused);
    ck_assert_ptr_null(strstr((char *)shown.data, "hunter2"));
    weir_sql_plan_destroy(plan);
    weir_buf_fini(&shown);
    weir_buf_fini(&text);
    weir_config_destroy(defaults);
}
END_TEST

START_TEST(a_list_of_parameters_cannot_bypass_refuse_literal)
{
    struct weir_config *defaults = weir_config_create();
    ck_assert_int_eq(weir_config_set_pair(defaults, "security.passwords.refuse-literal=true", &(struct weir_error){0}), WEIR_OK);
    struct weir_sql_plan *plan = weir_sql_plan_create(&(struct weir_sql_request){
        .text = weir_slice_str("SET 'pipeline.global-job-parameters' = 'limit:5,db.password:x'; SELECT 1"), .file_name = "job.sql", .defaults = defaults});
    ck_assert_uint_eq(plan->problems.count, 1);
    ck_assert_str_eq(plan->problems.items[0].message,
                     "this list has a password written out, which security.passwords.refuse-literal forbids; set "
                     "'pipeline.global-job-parameters.db.password' to ${file:/path} or ${env:NAME}");
    weir_sql_plan_destroy(plan);
    weir_config_destroy(defaults);
}
END_TEST

START_TEST(wrong_requests_are_refused)
{
    struct weir_slice none = {0};
    expect_problem(plan_of(none, weir_slice_str("SELECT 1"), 0), "the session is not valid: expected only SET, CREATE and USE");
    expect_problem(plan_of(none, weir_slice_str("SET 'a"), 0), "the session is not valid: this string has no closing quote");
    expect_problem(plan_of(weir_slice_str("SET pipeline.name = \xff"), none, 0),
                   "the byte 0xff is not UTF-8; save the script as UTF-8");
    expect_problem(plan_of(none, none, 40000), "parallelism 40000; expected 1 to 32768");
    expect_problem(plan_of(weir_slice_str("\xff\xfeS"), none, 0), "the script begins as UTF-16 and is damaged; save it as UTF-8");
    struct weir_buf text = {0};
    for (int i = 0; i < WEIR_SQL_OBJECTS_MAX; i++) {
        weir_buf_put_fmt(&text, "CREATE DATABASE d%d;", i);
    }
    expect_problem(plan_of(weir_buf_slice(&text), none, 0), "a session can have at most 2000 tables, views and databases");
    weir_buf_clear(&text);
    weir_buf_put_fmt(&text, "CREATE TABLE t (a INT COMMENT '%*s');", WEIR_JOB_FILE_BYTES_MAX / 16, "");
    for (int i = 0; i < 16; i++) {
        weir_buf_put_fmt(&text, "CREATE TABLE t%d LIKE t;", i);
    }
    expect_problem(plan_of(weir_buf_slice(&text), none, 0), "the session's definitions have more than 4194304 bytes; drop some");
    weir_buf_fini(&text);
}
END_TEST

START_TEST(a_stored_definition_that_is_not_valid_can_be_dropped)
{
    struct weir_stored_entry entry = {
        .kind = WEIR_STORED_TABLE, .database = WEIR_DEFAULT_DATABASE, .name = "t", .text = "CREATE TABLE t (a INT, a INT)"};
    struct weir_stored_catalog catalog = {.entries = &entry, .count = 1};
    struct weir_sql_request request = {.text = weir_slice_str("USE CATALOG cluster; DESC t"), .catalog = &catalog};
    expect_problem(plan_request(request),
                   "the stored definition of `t` is not valid; drop or replace it: the table already has a column `a`");
    request.text = weir_slice_str("DROP TABLE cluster.default_database.t");
    struct weir_sql_plan *plan = plan_request(request);
    ck_assert(plan->nresults == 1 && plan->results[0].change.count == 1);
    weir_sql_plan_destroy(plan);
}
END_TEST

START_TEST(a_reader_may_only_query_views)
{
    struct weir_sql_request request = {.text = weir_slice_str("CREATE DATABASE d"), .reads_only_views = true};
    expect_problem(plan_request(request), "only queries of materialized views are allowed here; this statement needs an operator");
    request.text = weir_slice_str("SELECT * FROM '/data/orders.csv'");
    expect_problem(plan_request(request), "only materialized views can be read here");
}
END_TEST

START_TEST(functions_have_their_limits)
{
    struct weir_stored_entry entry = {.kind = WEIR_STORED_FUNCTION, .database = WEIR_DEFAULT_DATABASE, .name = "f()", .text = "CREATE"};
    struct weir_stored_catalog catalog = {.entries = &entry, .count = 1};
    expect_problem(plan_request((struct weir_sql_request){.text = weir_slice_str("USE CATALOG cluster; SELECT f()"), .catalog = &catalog}),
                   "the stored definition of `f` is not valid; drop or replace it");
    expect_problem(plan_request((struct weir_sql_request){.text = weir_slice_str("CREATE FUNCTION f() RETURN 1"), .level = 5}),
                   "functions can be defined only when all daemons have release 0.6.0; upgrade the cluster");
    const char *on_flink_1 = "SET 'functions.java.flink' = '1.20'; CREATE FUNCTION f AS 'F' USING JAR '/lib/money.jar'; SELECT f()";
    expect_problem(plan_request((struct weir_sql_request){.text = weir_slice_str(on_flink_1), .files = &function_kit_files, .level = WEIR_LEVEL_0_13}),
                   "functions.java.flink and serialized functions need Weir 0.14.0; finish upgrading the cluster");
    struct weir_buf text = {0};
    weir_buf_put_str(&text, "CREATE FUNCTION f AS 'F' USING JAR '/lib/money.jar'");
    for (int i = 0; i < WEIR_FUNCTION_FILES_MAX; i++) {
        weir_buf_put_fmt(&text, ", JAR '" FUNCTION_KIT_URI("1", "%d.jar") "'", i);
    }
    weir_buf_put_str(&text, "; SELECT f()");
    expect_problem(plan_request((struct weir_sql_request){.text = weir_buf_slice(&text), .files = &function_kit_files}),
                   "`f` has more than 1024 files; pack them into an archive");
    weir_buf_fini(&text);
}
END_TEST

START_TEST(a_job_gets_its_parameters_and_names_its_code)
{
    const char *script = "SET 'pipeline.global-job-parameters' = 'a: 1, ''b:\"x,y\"'',url:http://h'; SET 'pipeline.global-job-parameters.a' = '2';"
                         "CREATE FUNCTION f AS 'scalar||INT' LANGUAGE PYTHON USING FILE 'risk.py'; SELECT f(1), f(1), f('a')";
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script), .files = &function_kit_files});
    ck_assert_uint_eq(plan->problems.count, 0);
    const struct weir_jobgraph *graph = plan->results[plan->nresults - 1].graph;
    struct weir_buf text = {0};
    for (uint32_t i = 0; i < graph->settings.nparameters; i++) {
        weir_buf_put_fmt(&text, "%s=%s|", graph->settings.parameters[i].key, graph->settings.parameters[i].value);
    }
    ck_assert_msg(weir_slice_eq(weir_buf_slice(&text), weir_slice_str("a=2|b=x,y|url=http://h|")), "%.*s", WEIR_SLICE_ARG(weir_buf_slice(&text)));
    ck_assert(graph->nuser_calls == 2 && graph->ncode_hashes == 1 && weir_jobgraph_level(graph) == WEIR_LEVEL_0_6);
    weir_buf_fini(&text);
    weir_sql_plan_destroy(plan);
}
END_TEST

/* Stands still for some readings, and then jumps past the limit. */
struct jumping_clock {
    struct weir_clock clock;
    int *readings_left;
};

static int64_t read_jumping_clock(const struct weir_clock *clock)
{
    return (*((const struct jumping_clock *)clock)->readings_left)-- > 0 ? 0 : (WEIR_SQL_PLANNING_MS_MAX + 1) * 1000000LL;
}

START_TEST(planning_can_run_out_of_time_at_any_point)
{
    const char *script = "CREATE TABLE t (a INT, ts AS NOW(), WATERMARK FOR ts AS ts - INTERVAL '1' DAY) WITH ('connector' = 'datagen');"
                         "CREATE VIEW v AS SELECT * FROM t WHERE a IN (SELECT MAX(a) FROM t);"
                         "SELECT COUNT(*) FROM v LEFT JOIN (VALUES 1) u (b) ON a = b GROUP BY a + 1 UNION SELECT 1 FROM job$late";
    for (int readings = 1;; readings++) {
        int left = readings;
        struct jumping_clock clock = {{.mono_ns = read_jumping_clock}, &left};
        struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script), .clock = &clock.clock});
        if (left == 0) {
            ck_assert(plan->nresults == 3 && readings > 50);
            weir_sql_plan_destroy(plan);
            return;
        }
        expect_problem(plan, "planning the script up to here took more than 5 s; split it, or simplify this statement");
    }
}
END_TEST

START_TEST(settings_reach_a_graph_that_outlives_its_plan)
{
    const char *script = "SET 'parallelism.default' = '2'; SET 'restart-strategy' = 'FixedDelay';"
                         "SET execution.checkpointing.interval=10s; SET 'execution.savepoint.path' = '/old';"
                         "CREATE TABLE t WITH ('connector' = 'print') AS SELECT 1 a";
    struct weir_buf utf16 = {0};
    weir_buf_put_u16(&utf16, 0xfeff);
    for (const char *c = script; *c != '\0'; c++) {
        weir_buf_put_u16(&utf16, (uint16_t)*c);
    }
    struct weir_sql_plan *plan = plan_of(weir_buf_slice(&utf16), (struct weir_slice){0}, 3);
    weir_buf_fini(&utf16);
    ck_assert_uint_eq(plan->nresults, 5);
    ck_assert_str_eq(plan->results[4].graph->settings.start.dir, "/old");
    struct weir_jobgraph *graph = plan->results[4].graph;
    plan->results[4].graph = NULL;
    weir_sql_plan_destroy(plan);
    struct weir_error err;
    ck_assert_int_eq(weir_jobgraph_check(graph, &err), WEIR_OK);
    ck_assert_uint_eq(graph->settings.parallelism, 3);
    ck_assert_int_eq(graph->settings.checkpoint_interval_ms, 10000);
    ck_assert_int_eq(graph->settings.restart.type, WEIR_RESTART_FIXED_DELAY);
    weir_jobgraph_destroy(graph);
}
END_TEST

START_TEST(explain_answers_with_text_and_starts_nothing)
{
    const char *script = "EXPLAIN PLAN FOR SELECT 1; EXPLAIN JSON SELECT 1; EXPLAIN CHANGELOG_MODE, JSON_EXECUTION_PLAN SELECT 1;"
                         "EXPLAIN STATEMENT SET BEGIN INSERT INTO target SELECT 1; END";
    const char *session = "CREATE TABLE target (a INT) WITH ('connector' = 'print')";
    struct weir_sql_plan *plan = plan_of(weir_slice_str(script), weir_slice_str(session), 0);
    ck_assert_uint_eq(plan->nresults, 4);
    const char *texts[4];
    for (int i = 0; i < 4; i++) {
        ck_assert(plan->results[i].graph == NULL && plan->results[i].answer.verbatim);
        texts[i] = plan->results[i].answer.cells[0];
    }
    ck_assert_int_eq(texts[1][0], '{');
    ck_assert(strstr(texts[2], texts[0]) != NULL && strstr(texts[2], texts[1]) != NULL);
    ck_assert_ptr_nonnull(strstr(texts[3], "target"));
    weir_sql_plan_destroy(plan);
}
END_TEST

START_TEST(checkpoint_retention_needs_a_completed_upgrade)
{
    const char *script = "CREATE TABLE target (a INT) WITH ('connector' = 'print');"
                         "SET 'execution.checkpointing.externalized-checkpoint-retention' = 'retain_on_cancellation'; INSERT INTO target SELECT 1";
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script), .level = (uint32_t)_i});
    ck_assert_int_eq(plan->results[plan->nresults - 1].graph->settings.retains_on_cancel, _i == WEIR_LEVEL_0_10);
    ck_assert_uint_eq(plan->notices.count, _i == WEIR_LEVEL_0_9);
    if (_i == WEIR_LEVEL_0_9) {
        ck_assert_str_eq(plan->notices.items[0].message,
                         "execution.checkpointing.externalized-checkpoint-retention has no effect until the cluster's upgrade to 0.10.0 is "
                         "complete: cancelling this job deletes its checkpoints; use `weir stop` to keep its state");
    }
    weir_sql_plan_destroy(plan);
}
END_TEST

START_TEST(a_keyed_changelog_that_may_be_unordered_is_a_notice)
{
    char *script = weir_strfmt("CREATE TABLE t (id INT, k INT) WITH ('connector' = 'kafka', 'topic' = 't', 'value.format' = 'debezium-json',"
                               " 'properties.bootstrap.servers' = 'localhost:9092', 'scan.startup.mode' = 'earliest-offset',"
                               " 'key.format' = 'json', 'key.fields' = 'id');"
                               "CREATE TABLE o %s WITH ('topic' = 'o') LIKE t; INSERT INTO o SELECT a.* FROM t a %s",
                               _i == 2 ? "(PRIMARY KEY (id) NOT ENFORCED)" : "", _i > 0 ? "JOIN t b ON a.k = b.id" : "");
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script)});
    ck_assert_msg(plan->problems.count == 0, "%s", plan->problems.items[0].message);
    int found = 0;
    for (uint32_t i = 0; i < plan->notices.count; i++) {
        found += strstr(plan->notices.items[i].message, "before the delete of its old row") != NULL;
    }
    ck_assert_int_eq(found, _i == 1);
    weir_sql_plan_destroy(plan);
    weir_free(script);
}
END_TEST

START_TEST(autoscaler_settings_without_effect_are_notices)
{
    const char *script = "SET 'job.autoscaler.enabled' = 'true'; SET 'job.autoscaler.scaling.enabled' = 'maybe'; SELECT 1";
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script), .level = WEIR_LEVEL_0_10});
    ck_assert_uint_eq(plan->problems.count, 0);
    ck_assert_uint_eq(plan->notices.count, 2);
    ck_assert_str_eq(plan->notices.items[0].message,
                     "job.autoscaler.enabled has no effect until the cluster's upgrade to 0.11.0 is complete; release the job again after that");
    ck_assert_str_eq(plan->notices.items[1].message, "this value has no effect: job.autoscaler.scaling.enabled: \"maybe\" is neither true nor false");
    weir_sql_plan_destroy(plan);
}
END_TEST

START_TEST(contradictory_autoscaler_bounds_are_notices)
{
    const char *script = "SET 'job.autoscaler.enabled' = 'true'; SET 'job.autoscaler.vertex.min-parallelism' = '8';"
                         "SET 'job.autoscaler.vertex.max-parallelism' = '4'; SET 'job.autoscaler.utilization.max' = '0.5';"
                         "SET 'job.autoscaler.utilization.min' = '0.2'; SELECT 1";
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script)});
    ck_assert_uint_eq(plan->problems.count, 0);
    ck_assert_uint_eq(plan->notices.count, 2);
    ck_assert_str_eq(plan->notices.items[0].message,
                     "job.autoscaler.vertex.min-parallelism contradicts job.autoscaler.vertex.max-parallelism, which is used instead");
    ck_assert_str_eq(plan->notices.items[1].message,
                     "job.autoscaler.utilization.max contradicts job.autoscaler.utilization.target, which is used instead");
    weir_sql_plan_destroy(plan);
}
END_TEST

START_TEST(an_invalid_checkpoint_retention_is_a_notice)
{
    const char *script = "SET 'execution.checkpointing.externalized-checkpoint-retention' = 'keep'; SELECT 1";
    struct weir_sql_plan *plan = plan_request((struct weir_sql_request){.text = weir_slice_str(script)});
    ck_assert_msg(plan->problems.count == 0, "%s", plan->problems.items[0].message);
    ck_assert_uint_eq(plan->notices.count, 1);
    ck_assert_str_eq(plan->notices.items[0].message,
                     "execution.checkpointing.externalized-checkpoint-retention has no effect with this value; expected one of "
                     "DELETE_ON_CANCELLATION, RETAIN_ON_CANCELLATION, NO_EXTERNALIZED_CHECKPOINTS");
    weir_sql_plan_destroy(plan);
}
END_TEST

Suite *sql_plan_suite(void);
Suite *sql_plan_suite(void)
{
    Suite *suite = suite_create("sql_plan");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, transcript_is_repeated, 0, sizeof(transcripts) / sizeof(transcripts[0]));
    tcase_add_test(tc, wrong_requests_are_refused);
    tcase_add_test(tc, a_list_of_parameters_cannot_bypass_refuse_literal);
    tcase_add_loop_test(tc, refuse_literal_covers_every_form_of_a_parameter_and_shows_none, 0, sizeof(parameters) / sizeof(parameters[0]));
    tcase_add_test(tc, a_stored_definition_that_is_not_valid_can_be_dropped);
    tcase_add_test(tc, planning_can_run_out_of_time_at_any_point);
    tcase_add_test(tc, a_reader_may_only_query_views);
    tcase_add_test(tc, functions_have_their_limits);
    tcase_add_test(tc, a_job_gets_its_parameters_and_names_its_code);
    tcase_add_test(tc, settings_reach_a_graph_that_outlives_its_plan);
    tcase_add_test(tc, explain_answers_with_text_and_starts_nothing);
    tcase_add_loop_test(tc, checkpoint_retention_needs_a_completed_upgrade, WEIR_LEVEL_0_9, WEIR_LEVEL_0_10 + 1);
    tcase_add_loop_test(tc, a_keyed_changelog_that_may_be_unordered_is_a_notice, 0, 3);
    tcase_add_test(tc, autoscaler_settings_without_effect_are_notices);
    tcase_add_test(tc, contradictory_autoscaler_bounds_are_notices);
    tcase_add_test(tc, an_invalid_checkpoint_retention_is_a_notice);
    suite_add_tcase(suite, tc);
    return suite;
}
