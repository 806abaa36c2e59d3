#include "common/sql/sql_script.h"

#include <check.h>

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

static struct weir_arena *arena;
static struct weir_sql_problems problems;

static void setup(void)
{
    arena = weir_arena_create(0);
}

static void teardown(void)
{
    weir_arena_destroy(arena);
}

static struct weir_sql_statements parse(const char *text)
{
    problems = (struct weir_sql_problems){.arena = arena, .file = "job.sql", .text = weir_slice_str(text)};
    return weir_sql_script_parse(problems.text, arena, &problems);
}

static const struct weir_sql_statement *parse_one(const char *text)
{
    struct weir_sql_statements statements = parse(text);
    ck_assert_msg(problems.count == 0, "%.200s: %s", text, problems.items[0].message);
    ck_assert_uint_eq(statements.count, 1);
    return statements.items;
}

static const char *keep(struct weir_buf *text)
{
    const char *kept = weir_arena_strndup(arena, text->data, text->len);
    weir_buf_fini(text);
    return kept;
}

static const char *formatted(const struct weir_expr *expr)
{
    struct weir_buf text = {0};
    weir_expr_format(expr, &text);
    return keep(&text);
}

START_TEST(special_syntax_becomes_calls)
{
    static const char *const rows[][2] = {
        {"t.a.`from`[1].end", "t.a.`from`[1].`end`"},
        {"(1, 'a')", "ROW(1, 'a')"},
        {"overlay(s placing 'x' from 2 for 3)", "OVERLAY(s, 'x', 2, 3)"},
        {"s not similar to 'a%' escape '!'", "(NOT SIMILAR(s, 'a%', '!'))"},
        {"timestampadd(minutes, 1, t)", "TIMESTAMPADD(MINUTE, 1, t)"},
        {"ceiling(t to day)", "CEIL(t TO DAY)"},
        {"floor(t + interval '1' day to hour)", "FLOOR((t + INTERVAL '86400' SECOND) TO HOUR)"},
        {"interval '10 00:00:01.5' day(3) to second(1)", "INTERVAL '864001.500000' SECOND"},
        {"interval -'2-10' year to month", "INTERVAL -'34' MONTH"},
        {"interval '-1:30' hour to minute", "INTERVAL -'5400' SECOND"},
        {"position('a' in s from 2)", "LOCATE('a', s, 2)"},
        {"(a, b) overlaps (c, d)", "OVERLAPS(a, b, c, d)"},
        {"x between symmetric 2 and 1", "(((x >= 2) AND (x <= 1)) OR ((x >= 1) AND (x <= 2)))"},
        {"case x when 1, 2 then 'a' end", "CASE WHEN (x IN (1, 2)) THEN 'a' END"},
        {"left(s, 1) || right(s, 1)", "(LEFT(s, 1) || RIGHT(s, 1))"},
        {"array_agg(distinct x ignore nulls) // why", "ARRAY_AGG(DISTINCT x) FILTER (WHERE (x IS NOT NULL))"},
        {"lag(x respect nulls) over w", "LAG(x) OVER (...)"},
        {"x'4142'", "CAST('AB' AS BYTES)"},
        {"U&'\\00e9\\d83d\\de00\\+01f600\\\\'", "'é😀😀\\'"},
        {"s is not json array", "(NOT (s IS JSON ARRAY))"},
        {"json_exists(s, '$' unknown on error)", "JSON_EXISTS(s, '$', 'UNKNOWN')"},
        {"json_value(s, '$')", "JSON_VALUE(s, '$', CAST(NULL AS STRING), 'NULL', NULL, 'NULL', NULL)"},
        {"json_value(s, '$' returning int error on error default -1 on empty)",
         "JSON_VALUE(s, '$', CAST(NULL AS INT), 'DEFAULT', -1, 'ERROR', NULL)"},
        {"json_query(s, '$' with conditional array wrapper empty  object on empty)",
         "JSON_QUERY(s, '$', CAST(NULL AS STRING), 'CONDITIONAL', 'EMPTY OBJECT', 'NULL')"},
        {"json_object(key key value value, 'b': null absent on null)", "JSON_OBJECT_ABSENT_ON_NULL(key, value, 'b', NULL)"},
        {"json_array(1, null null on null)", "JSON_ARRAY_NULL_ON_NULL(1, NULL)"},
        {"cast(r as row<a int not null, -- why\n b array<string> 'text'>)", "CAST(r AS ROW<`a` INT, `b` ARRAY<STRING>>)"},
        {"a not in ((select 1)) or a < any (values 1)", "((NOT a IN (...)) OR a < SOME (...))"},
        {"a in ((select 1), 2) and not exists (table t)", "((a IN ((...), 2)) AND (NOT EXISTS (...)))"},
        {"1 /*+ a comment */ + count(all x)", "(1 + COUNT(x))"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const struct weir_sql_query *query = parse_one(weir_arena_fmt(arena, "SELECT %s", rows[i][0]))->query;
        ck_assert_str_eq(formatted(query->items.items[0].expr), rows[i][1]);
        ck_assert_ptr_null(query->items.items[0].alias.text);
    }
}
END_TEST

static const char *shape_of_query(const struct weir_sql_query *query);

static const char *shape_of_from(const struct weir_sql_from *from)
{
    static const char *const joins[] = {"inner", "left", "right", "full", "cross"};
    if (from->kind == WEIR_SQL_FROM_JOIN) {
        return weir_arena_fmt(arena, "(%s %s %s)", shape_of_from(from->left), joins[from->join], shape_of_from(from->right));
    }
    const char *shape = from->kind == WEIR_SQL_FROM_QUERY ? shape_of_query(from->query)
                        : from->kind == WEIR_SQL_FROM_UNNEST ? "unnest" : from->path.name;
    return from->alias.text == NULL ? shape : weir_arena_fmt(arena, "%s:%s", shape, from->alias.text);
}

static const char *shape_of_query(const struct weir_sql_query *query)
{
    static const char *const kinds[] = {"select", "values", "union", "intersect", "except"};
    const char *body = query->from != NULL ? shape_of_from(query->from) : kinds[query->kind];
    if (query->left != NULL) {
        body = weir_arena_fmt(arena, "%s %s%s %s", shape_of_query(query->left), body, query->all ? " all" : "",
                              shape_of_query(query->right));
    }
    return weir_arena_fmt(arena, "[%s%s%s%s]", query->ctes.count > 0 ? "with " : "", body, query->order.count > 0 ? " order" : "",
                          query->limit < 0 ? "" : weir_arena_fmt(arena, " %d+%d", (int)query->offset, (int)query->limit));
}

START_TEST(queries_nest_as_in_flink)
{
    static const char *const rows[][2] = {
        {"TABLE a UNION ALL TABLE b INTERSECT TABLE c EXCEPT TABLE d", "[[[a] union all [[b] intersect [c]]] except [d]]"},
        {"(TABLE a LIMIT 1) UNION TABLE b ORDER BY x LIMIT 2 OFFSET 3", "[[a 0+1] union [b] order 3+2]"},
        {"(SELECT * FROM a LIMIT 5) ORDER BY x", "[[a 0+5] order]"},
        {"SELECT * FROM a OFFSET 2 ROWS FETCH NEXT ROW ONLY", "[a 2+1]"},
        {"WITH w AS (VALUES 1) (WITH v (x) AS (TABLE w) TABLE v)", "[with [with v]]"},
        {"SELECT * FROM a, b x LEFT JOIN c ON TRUE RIGHT OUTER JOIN d USING (k)", "[(((a cross b:x) left c) right d)]"},
        {"SELECT * FROM a JOIN ((SELECT 1) q NATURAL FULL JOIN c) ON TRUE", "[(a inner ([select]:q full c))]"},
        {"SELECT * FROM (((VALUES (1, 2)))) v (x, y) CROSS JOIN UNNEST(x) WITH ORDINALITY AS u (e, i)",
         "[([values]:v cross unnest:u)]"},
        {"SELECT * FROM a LEFT JOIN b FOR SYSTEM_TIME AS OF a.t r ON TRUE", "[(a left b:r)]"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        ck_assert_str_eq(shape_of_query(parse_one(rows[i][0])->query), rows[i][1]);
    }
    struct weir_sql_list values = parse_one("VALUES 1, (1), (1, 2), ROW(1, 2), (ROW(1, 2)), ((1, 2))")->query->rows;
    for (uint32_t i = 0; i < values.count; i++) {
        ck_assert_uint_eq(values.items[i]->nargs, i == 2 || i == 3 ? 2 : 1);
    }
}
END_TEST

START_TEST(windows_and_hints_keep_their_parts)
{
    const struct weir_sql_query *query = parse_one(
        "SELECT /*+ state_ttl('s' = '1d'), BROADCAST(s) */ s.*, SUM(x) OVER (w RANGE INTERVAL '1' HOUR PRECEDING) total\n"
        "FROM TABLE(SESSION(data => TABLE t /*+ OPTIONS('k' = 'v') */ PARTITION BY (a, b), timecol => DESCRIPTOR(ts),\n"
        "                   gap => INTERVAL '5' MINUTES)) s\n"
        "GROUP BY GROUPING SETS ((a, b), ()), ROLLUP (c) WINDOW w AS (PARTITION BY a ORDER BY ts DESC NULLS LAST)")->query;
    ck_assert_str_eq(query->hints.items[0].name.text, "STATE_TTL");
    ck_assert_ptr_null(query->hints.items[1].options.items[0].value.text);
    ck_assert(query->items.items[0].star);
    const struct weir_sql_over *over = query->items.items[1].expr->over;
    ck_assert_str_eq(over->base.text, "w");
    ck_assert(over->frame == WEIR_SQL_FRAME_RANGE && over->upper.kind == WEIR_SQL_CURRENT_ROW);
    const struct weir_sql_arg *args = query->from->args.items;
    ck_assert_str_eq(args[0].table->hints.items[0].options.items[0].value.text, "v");
    ck_assert_uint_eq(args[0].partition.count, 2);
    ck_assert_str_eq(args[1].descriptor.items[0].text, "ts");
    ck_assert_str_eq(args[2].name.text, "GAP");
    ck_assert_str_eq(formatted(query->groups.items[0]), "GROUPING SETS(ROW(a, b), ROW())");
    const struct weir_sql_order *order = query->windows.items[0].order.items;
    ck_assert(order->descending && order->nulls == WEIR_SQL_NULLS_LAST);
}
END_TEST

/* The list is that of release 0.1.0, whose job files may use every other word as a name. */
START_TEST(job_files_reserve_no_new_word)
{
    const char *reserved = " AND OR NOT IS NULL TRUE FALSE UNKNOWN DISTINCT FROM IN LIKE CASE WHEN THEN ELSE END BETWEEN"
                           " ESCAPE AS FOR TO BOTH WHERE LEADING TRAILING CURRENT_TIMESTAMP LOCALTIMESTAMP CURRENT_DATE"
                           " CURRENT_TIME LOCALTIME CURRENT_ROW_TIMESTAMP ";
    for (uint32_t i = 0; weir_sql_keyword_at(i) != NULL; i++) {
        const char *word = weir_sql_keyword_at(i);
        ck_assert(i == 0 || strcmp(weir_sql_keyword_at(i - 1), word) < 0);
        if (strstr(reserved, weir_arena_fmt(arena, " %s ", word)) != NULL) {
            continue;
        }
        const char *text = "(%1$s) - 1 = %1$s OR SUM(%1$s - 1) BETWEEN %1$s - 1 AND %1$s OR x IN (%1$s)";
        const char *quoted = weir_arena_fmt(arena, text, weir_arena_fmt(arena, "`%s`", word));
        struct weir_expr *got = NULL, *expected = NULL;
        struct weir_error err = {0};
        ck_assert_msg(weir_expr_parse(weir_slice_str(weir_arena_fmt(arena, text, word)), arena, &got, &err) == WEIR_OK,
                      "%s: %s", word, err.text);
        ck_assert_int_eq(weir_expr_parse(weir_slice_str(quoted), arena, &expected, &err), WEIR_OK);
        ck_assert_str_eq(formatted(got), formatted(expected));
    }
}
END_TEST

START_TEST(free_keywords_are_names_in_scripts)
{
    static const char *const words[] = {"key", "value", "comment", "first", "date", "timestamp", "offset", "partition", "job",
                                        "watermark", "metadata", "rows", "json", "error", "view", "statement", "desc", "map"};
    for (size_t i = 0; i < COUNT_OF(words); i++) {
        const char *create = "CREATE TABLE %1$s (%1$s ROW<%1$s INT> COMMENT 'c')";
        const char *select = "SELECT %1$s, %1$s.%1$s %1$s FROM %1$s %1$s WHERE %1$s > 1 ORDER BY %1$s";
        ck_assert_str_eq(parse_one(weir_arena_fmt(arena, create, words[i]))->table.columns.items[0].name.text, words[i]);
        ck_assert_str_eq(parse_one(weir_arena_fmt(arena, select, words[i]))->query->from->alias.text, words[i]);
    }
}
END_TEST

START_TEST(statements_end_at_their_semicolon)
{
    static const char *const complete[] = {
        "; SELECT ';', `;` /* ; */ -- ;\n;",
        "EXECUTE STATEMENT SET BEGIN INSERT INTO a SELECT CASE WHEN t.end THEN 1 END; INSERT INTO b (x) (VALUES 1); END;",
        "begin statement set; insert into a partition (p = -1) values 1; end;",
    };
    size_t bytes = 0;
    for (size_t i = 0; i < COUNT_OF(complete); i++) {
        const char *text = weir_arena_fmt(arena, "%s SELECT 2;", complete[i]);
        ck_assert_int_eq(weir_sql_script_cut(weir_slice_str(text), &bytes), WEIR_SQL_CUT_COMPLETE);
        ck_assert_uint_eq(bytes, strlen(complete[i]));
        for (size_t len = 3; len < strlen(complete[i]); len++) {
            ck_assert_int_eq(weir_sql_script_cut(weir_slice(text, len), &bytes), WEIR_SQL_CUT_OPEN);
        }
        ck_assert_uint_eq(parse_one(complete[i])->inserts.count, i == 0 ? 0 : 3 - i);
    }
    ck_assert_int_eq(weir_sql_script_cut(weir_slice_str(" ;; -- nothing"), &bytes), WEIR_SQL_CUT_EMPTY);
    ck_assert_int_eq(weir_sql_script_cut((struct weir_slice){0}, &bytes), WEIR_SQL_CUT_EMPTY);
    ck_assert_str_eq(parse_one("\xef\xbb\xbfSHOW JOBS\r\n;\r\n")->text, "SHOW JOBS");
}
END_TEST

static const char *repeated(const char *text, uint32_t times)
{
    struct weir_buf all = {0};
    for (uint32_t i = 0; i < times; i++) {
        weir_buf_put_str(&all, text);
    }
    weir_buf_put_str(&all, " ");
    return keep(&all);
}

START_TEST(problems_show_their_line)
{
    struct weir_buf text = {0};
    (void)parse("SELECT 1;\r\n\tSELECT 'größe' + FROM t;\r\nSELECT '\xff';\r\nDROP\r\n");
    weir_sql_problems_format(&problems, &text);
    ck_assert_str_eq(keep(&text), "job.sql:2:19: expected an expression, found 'FROM'; if this reserved word is a name, write `FROM`\n"
                                  "    2 |  SELECT 'größe' + FROM t;\n"
                                  "      |                   ^~~~\n"
                                  "job.sql:3:9: the byte 0xff is not UTF-8; save the script as UTF-8\n"
                                  "    3 | SELECT '?';\n"
                                  "      |         ^\n"
                                  "job.sql:4:5: expected TABLE, CATALOG, DATABASE, TEMPORARY, VIEW, MODEL, FUNCTION, SYSTEM or MATERIALIZED, found the end of the text\n"
                                  "    4 | DROP\n"
                                  "      |     ^\n");

    (void)parse(weir_arena_fmt(arena, "SELECT %s# %s", repeated("a, ", 200), repeated("b, ", 200)));
    weir_sql_problems_format(&problems, &text);
    const char *line = strstr(keep(&text), "    1 | ...");
    ck_assert_uint_lt(strlen(line), 300);
    ck_assert_uint_eq(strcspn(line, "#"), strcspn(line, "^") - strcspn(line, "\n") - 1);

    (void)parse(repeated("wrong;", WEIR_SQL_PROBLEMS_MAX + 1));
    weir_sql_problems_format(&problems, &text);
    ck_assert_ptr_nonnull(strstr(keep(&text), "job.sql: there are more than these 50\n"));
}
END_TEST

START_TEST(sizes_are_limited)
{
    static const char *const rows[][5] = {
        {"", "(", "TABLE t", ")", "more than 2000 open parentheses"},
        {"TABLE t", " UNION TABLE t", "", "", "the query has more than 2500 levels of subqueries, joins and set operations"},
        {"SELECT * FROM t", ", t", "", "", "the query has more than 2500 levels of subqueries, joins and set operations"},
        {"SELECT a", ".a", "", "", "the expression is nested more than 2000 levels deep"},
        {"SELECT ", "a[", "1", "]", "the expression is nested too deeply"},
        {"", "SET;", "", "", "the script has more than 5000 statements"},
    };
    for (size_t i = 0; i < 2 * COUNT_OF(rows); i++) {
        const char *const *row = rows[i / 2];
        uint32_t times = i % 2 == 0 ? 100 : 6000;
        (void)parse(weir_arena_fmt(arena, "%s%s%s%s", row[0], repeated(row[1], times), row[2], repeated(row[3], times)));
        ck_assert_str_eq(problems.count == 0 ? "" : problems.items[0].message, i % 2 == 0 ? "" : row[4]);
    }
}
END_TEST

Suite *sql_script_suite(void);
Suite *sql_script_suite(void)
{
    Suite *suite = suite_create("sql_script");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, special_syntax_becomes_calls);
    tcase_add_test(tc, queries_nest_as_in_flink);
    tcase_add_test(tc, windows_and_hints_keep_their_parts);
    tcase_add_test(tc, job_files_reserve_no_new_word);
    tcase_add_test(tc, free_keywords_are_names_in_scripts);
    tcase_add_test(tc, statements_end_at_their_semicolon);
    tcase_add_test(tc, problems_show_their_line);
    tcase_add_test(tc, sizes_are_limited);
    suite_add_tcase(suite, tc);
    return suite;
}
