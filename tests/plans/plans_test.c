/*
 * The planner, through SQL. Each case of a file *.plan is a script, a line `----`, what the script's
 * last EXPLAIN or its problems say, and an empty line. With WEIR_WRITE_PLANS set, the test writes
 * the present answers into the files, so that `git diff` shows what a change does to plans.
 */
#include "jobmanager/jobfile/jobfile.h"
#include "jobmanager/sql/sql_plan.h"

#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

static void append_file(const char *path, struct weir_buf *out)
{
    FILE *file = fopen(path, "rb");
    ck_assert_msg(file != NULL, "%s cannot be read", path);
    for (size_t got = 1; got > 0; out->len += got) {
        got = fread(weir_buf_reserve(out, 4096), 1, 4096, file);
    }
    ck_assert_int_eq(fclose(file), 0);
}

static const char *text_of(struct weir_buf *buf)
{
    *weir_buf_reserve(buf, 1) = '\0';
    return (const char *)buf->data;
}

/* Plans the script in a session that has run `tables`, and appends the answer. */
static void answer(struct weir_slice tables, struct weir_slice script, struct weir_buf *out)
{
    struct weir_config *config = weir_config_create();
    struct weir_sql_request request = {.text = script, .file_name = "sql", .session = tables, .defaults = config};
    struct weir_sql_plan *plan = weir_sql_plan_create(&request);
    for (uint32_t i = 0; i < plan->problems.count; i++) {
        const struct weir_sql_problem *problem = &plan->problems.items[i];
        weir_buf_put_fmt(out, "%u:%u: %s\n", problem->pos.line, problem->pos.column, problem->message);
    }
    if (plan->problems.count == 0) {
        weir_buf_put_str(out, plan->results[plan->nresults - 1].answer.cells[0]);
        weir_buf_put_str(out, out->data[out->len - 1] == '\n' ? "" : "\n");
    }
    weir_sql_plan_destroy(plan);
    weir_config_destroy(config);
}

/* Replaces `out` by the answer over tables.sql. */
static const char *ask(const char *script, struct weir_buf *out)
{
    struct weir_buf tables = {0};
    append_file("tests/plans/tables.sql", &tables);
    weir_buf_clear(out);
    answer(weir_buf_slice(&tables), weir_slice_str(script), out);
    weir_buf_fini(&tables);
    return text_of(out);
}

static void expect_file(const char *path, const char *actual)
{
    if (getenv("WEIR_WRITE_PLANS") != NULL) {
        FILE *file = fopen(path, "wb");
        ck_assert(file != NULL && fputs(actual, file) >= 0 && fclose(file) == 0);
    }
    struct weir_buf golden = {0};
    append_file(path, &golden);
    const char *expected = text_of(&golden);
    size_t same = 0;
    uint32_t line = 1;
    for (; actual[same] != '\0' && actual[same] == expected[same]; same++) {
        line += actual[same] == '\n';
    }
    ck_assert_msg(actual[same] == expected[same], "%s:%u differs; WEIR_WRITE_PLANS=1 writes it anew. It would go on:\n%.500s",
                  path, line, actual + same);
    weir_buf_fini(&golden);
}

static const char *const files[] = {
    "tests/plans/rules.plan",
    "tests/plans/time.plan",
    "tests/plans/enrichment.plan",
    "tests/plans/sinks.plan",
    "tests/plans/explain.plan",
};

START_TEST(scripts_have_their_golden_answers)
{
    struct weir_buf tables = {0};
    struct weir_buf golden = {0};
    struct weir_buf actual = {0};
    append_file("tests/plans/tables.sql", &tables);
    append_file(files[_i], &golden);
    for (const char *script = text_of(&golden); script != NULL;) {
        const char *end = strstr(script, "\n----\n");
        ck_assert_ptr_nonnull(end);
        weir_buf_put_fmt(&actual, "%s%.*s\n----\n", actual.len > 0 ? "\n" : "", (int)(end - script), script);
        answer(weir_buf_slice(&tables), weir_slice(script, (size_t)(end - script)), &actual);
        script = strstr(end, "\n\n");
        script = script != NULL ? script + 2 : NULL;
    }
    expect_file(files[_i], text_of(&actual));
    weir_buf_fini(&actual);
    weir_buf_fini(&golden);
    weir_buf_fini(&tables);
}
END_TEST

START_TEST(nexmark_has_its_golden_plans)
{
    static const int queries[] = {2, 3, 4, 5, 7, 8, 9, 11, 13, 14, 15, 18, 19};
    struct weir_buf tables = {0};
    struct weir_buf actual = {0};
    weir_buf_put_str(&tables, "SET 'parallelism.default' = '2';\n");
    append_file("tests/nexmark/events.sql", &tables);
    append_file("tests/nexmark/views.sql", &tables);
    for (char *folder; (folder = strstr(text_of(&tables), "$folder")) != NULL;) {
        *folder = '/';
    }
    for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
        char path[64];
        struct weir_buf script = {0};
        (void)snprintf(path, sizeof(path), "tests/nexmark/q%d.sql", queries[i]);
        weir_buf_put_str(&script, "EXPLAIN\n");
        append_file(path, &script);
        weir_buf_put_fmt(&actual, "%s-- %s\n", i > 0 ? "\n" : "", path);
        answer(weir_buf_slice(&tables), weir_buf_slice(&script), &actual);
        weir_buf_fini(&script);
    }
    expect_file("tests/plans/nexmark.plan", text_of(&actual));
    weir_buf_fini(&actual);
    weir_buf_fini(&tables);
}
END_TEST

static unsigned long agg_uid(const char *script)
{
    struct weir_buf out = {0};
    const char *state = strstr(ask(script, &out), "state agg-");
    ck_assert_msg(state != NULL, "%s", text_of(&out));
    unsigned long uid = strtoul(state + strlen("state agg-"), NULL, 16);
    weir_buf_fini(&out);
    return uid;
}

START_TEST(state_is_named_by_what_its_keys_mean)
{
    unsigned long uid = agg_uid("EXPLAIN SELECT address.city, COUNT(*) FROM customers GROUP BY address.city");
    ck_assert_uint_eq(uid, agg_uid("EXPLAIN SELECT MAX(id), town FROM (SELECT id, address.city AS town FROM customers "
                                   "WHERE name <> '') GROUP BY town"));
    ck_assert_uint_eq(uid, agg_uid("SET 'parallelism.default' = '1'; SET 'table.optimizer.rules-off' = 'fields, prune, fuse';"
                                   "EXPLAIN SELECT address.city, COUNT(*) FROM customers GROUP BY address.city"));
    ck_assert_uint_ne(uid, agg_uid("EXPLAIN SELECT name AS city, COUNT(*) FROM customers GROUP BY name"));
    ck_assert_uint_ne(uid, agg_uid("EXPLAIN SELECT COUNT(*) FROM customers GROUP BY UPPER(address.city)"));
}
END_TEST

START_TEST(explain_json_is_json)
{
    struct weir_buf out = {0};
    json_t *plan = json_loads(ask("EXPLAIN JSON SELECT `a\"b`, COUNT(*) FROM (SELECT note || '\\\n' AS `a\"b` FROM orders) "
                                  "GROUP BY `a\"b`", &out), 0, NULL);
    ck_assert_msg(plan != NULL, "%s", text_of(&out));
    ck_assert_str_eq(json_string_value(json_object_get(json_array_get(json_object_get(plan, "nodes"), 0), "type")), "SOURCE");
    json_decref(plan);
    weir_buf_fini(&out);
}
END_TEST

static const char *const as_job_files[] = {
    "EXPLAIN YAML INSERT INTO appended SELECT order_id % 7, COUNT(*) FROM TABLE(HOP(TABLE shipments, DESCRIPTOR(ts), "
    "INTERVAL '1' SECOND, INTERVAL '5' SECOND)) WHERE carrier LIKE '\"%' GROUP BY order_id % 7, window_start, window_end",
    "EXPLAIN YAML INSERT INTO upserted SELECT COALESCE(id, 0), COUNT(address.geo.lat) FROM customers GROUP BY COALESCE(id, 0)",
    "EXPLAIN YAML INSERT INTO appended SELECT id, 1 FROM customers UNION ALL SELECT id, 1 FROM customers",
};

START_TEST(explain_yaml_is_a_job_file)
{
    struct weir_buf out = {0};
    struct weir_config *config = weir_config_create();
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_jobfile_plan(weir_slice_str(ask(as_job_files[_i], &out)), "job.yaml", 0, config, &graph, &err);
    ck_assert_msg(rc == WEIR_OK, "%s\n%s", err.text, text_of(&out));
    weir_jobgraph_destroy(graph);
    weir_config_destroy(config);
    weir_buf_fini(&out);
}
END_TEST

START_TEST(an_expression_that_doubles_in_each_subquery_stays_small)
{
    struct weir_buf script = {0};
    struct weir_buf out = {0};
    weir_buf_put_str(&script, "EXPLAIN WITH v0 AS (SELECT amount AS x FROM orders)");
    for (int i = 1; i <= 60; i++) {
        weir_buf_put_fmt(&script, ", v%d AS (SELECT x + x AS x FROM v%d)", i, i - 1);
    }
    weir_buf_put_str(&script, " SELECT x FROM v60 WHERE x > 0");
    ck_assert_msg(strncmp(ask(text_of(&script), &out), "SINK", 4) == 0, "%.500s", text_of(&out));
    ck_assert_uint_lt(out.len, 20000);
    weir_buf_fini(&out);
    weir_buf_fini(&script);
}
END_TEST

Suite *plans_suite(void);
Suite *plans_suite(void)
{
    Suite *suite = suite_create("plans");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, scripts_have_their_golden_answers, 0, sizeof(files) / sizeof(files[0]));
    tcase_add_test(tc, nexmark_has_its_golden_plans);
    tcase_add_test(tc, state_is_named_by_what_its_keys_mean);
    tcase_add_test(tc, explain_json_is_json);
    tcase_add_loop_test(tc, explain_yaml_is_a_job_file, 0, sizeof(as_job_files) / sizeof(as_job_files[0]));
    tcase_add_test(tc, an_expression_that_doubles_in_each_subquery_stays_small);
    suite_add_tcase(suite, tc);
    return suite;
}
