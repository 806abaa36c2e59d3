/* Plans two versions of a query, and asks common/layout what the second keeps of the first's state. */
#include "common/base/mem.h"
#include "common/layout/state_match.h"
#include "jobmanager/sql/sql_plan.h"

#include <check.h>

#define GROUPS(results) "SELECT k, " results " FROM t GROUP BY k"
#define WINDOWS(call, results) "SELECT k, " results " FROM TABLE(" call ") GROUP BY k, window_start, window_end"
#define TUMBLE(seconds) "TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '" seconds "' SECOND)"
#define CUMULATE "CUMULATE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' SECOND, INTERVAL '5' SECOND)"
#define OF_SUMS(results, rest) "SELECT " results " FROM (" GROUPS("SUM(a) x") ") " rest
#define LOOKED_UP(results) "SELECT t.k, " results " FROM t JOIN l FOR SYSTEM_TIME AS OF t.now ON t.a = l.id GROUP BY t.k"
#define TWO(first, second) "EXECUTE STATEMENT SET BEGIN " first "; " second "; END"
#define COUNT_INTO(sink, filter) "INSERT INTO " sink " SELECT k, COUNT(*) FROM t WHERE " filter " GROUP BY k"

static const struct {
    const char *saved, *changed;
    const char *fates; /* a letter for each state but those of sinks: kept, converted, new, lost */
    const char *says;  /* a part of the reasons */
} cases[] = {
    {GROUPS("SUM(a) x"), "SELECT SUM(a) + 1 AS y, k AS j FROM t WHERE b > 0 GROUP BY k", "kk", ""},
    {GROUPS("SUM(a), SUM(b)"), GROUPS("SUM(b), SUM(a)"), "kc", "reordered"},
    {GROUPS("SUM(a) x"), GROUPS("SUM(b) x"), "kc", "SUM(b) AS x is added and counts from now on; SUM(a) AS x is removed"},
    {GROUPS("SUM(a)"), GROUPS("SUM(a) FILTER (WHERE b > 0)"), "kc", "is added"},
    {GROUPS("COUNT(a)"), GROUPS("COUNT(DISTINCT a)"), "kc", "is added"},
    {GROUPS("SUM(r.x)"), GROUPS("SUM(r.x), COUNT(r) n"), "kc", "COUNT(r) AS n is added and counts from now on|"},
    {GROUPS("MAX(a)"), GROUPS("MAX(CAST(a AS BIGINT))"), "kc", "widens from INT to BIGINT"},
    {GROUPS("SUM(d)"), GROUPS("SUM(CAST(d AS DECIMAL(20, 2)))"), "kc", "widens"},
    {GROUPS("SUM(d) x"), GROUPS("SUM(CAST(d AS DECIMAL(20, 4))) x"), "kl", "was DECIMAL(9, 2) and is now DECIMAL(20, 4)"},
    {GROUPS("SUM(CAST(a AS BIGINT))"), GROUPS("SUM(a)"), "kl", "was BIGINT and is now INT"},
    {GROUPS("LAST_VALUE(a)"), GROUPS("LAST_VALUE(CAST(a AS BIGINT))"), "kl", "was INT and is now BIGINT"},
    {GROUPS("COUNT(DISTINCT a)"), GROUPS("COUNT(DISTINCT a), SUM(DISTINCT a)"), "kl", "shares its values"},
    {GROUPS("COUNT(*)"), "SELECT COUNT(*) FROM t GROUP BY CAST(k AS BIGINT)", "kl", "was INT and is now BIGINT"},
    {GROUPS("COUNT(*)"), "SELECT COUNT(*) FROM t GROUP BY a", "kl", "key 1 was `k` INT and is now `a` INT"},
    {GROUPS("COUNT(*)"), "SET 'table.exec.state.ttl' = '1 h';" GROUPS("COUNT(*)"), "kl", "TTL"},
    {GROUPS("COUNT(*)"), "SET 'pipeline.max-parallelism' = '64';" GROUPS("COUNT(*)"), "kl", "was 128 and is now 64"},
    {GROUPS("COUNT(*)"), "SELECT k FROM t", "kl", "no such operator"},
    {"SELECT k FROM t", GROUPS("COUNT(*)"), "kn", ""},
    {WINDOWS(TUMBLE("5"), "SUM(a)"), WINDOWS(TUMBLE("5"), "MIN(b), SUM(a)"), "kc", "MIN(b) is added"},
    {WINDOWS(TUMBLE("5"), "SUM(a)"), WINDOWS(TUMBLE("9"), "SUM(a)"), "kl", "9000 ms"},
    {WINDOWS(CUMULATE, "SUM(a)"), WINDOWS(CUMULATE, "MIN(b), SUM(a)"), "kl", "CUMULATE"},
    {"SELECT t.a FROM t JOIN u ON t.k = u.k", "SELECT t.a * 2 FROM t JOIN u ON t.k = u.k", "kkk", ""},
    {"SELECT t.a FROM t JOIN u ON t.k = u.k", "SELECT t.b FROM t JOIN u ON t.k = u.k", "kkl", "was `a` INT and is now `b` INT"},
    {"SELECT k FROM u", "SELECT k FROM u /*+ OPTIONS('path' = '/b') */", "l", "'path' was '/a' and is now '/b'"},
    {LOOKED_UP("SUM(y)"), LOOKED_UP("SUM(x), SUM(y)"), "kkc", "|SUM(x) is added and counts from now on|"},
    {LOOKED_UP("SUM(y)"), LOOKED_UP("SUM(b), SUM(y)"), "klc", "rows that may wait for an answer"},
    /* MATCH-3 */
    {OF_SUMS("SUM(x), MAX(x)", ""), OF_SUMS("MAX(x)", ""), "kkc", "is removed"},
    {OF_SUMS("MAX(x)", ""), OF_SUMS("SUM(x), MAX(x)", ""), "kll", "cannot be added over rows that are updated"},
    {OF_SUMS("SUM(x)", ""), OF_SUMS("SUM(x)", "WHERE x > 5"), "kll", "filters"},
    {OF_SUMS("x", ""), OF_SUMS("SUM(x)", ""), "kln", "starts with nothing"},
};

static struct weir_sql_plan *plan_of(const char *statement, uint32_t parallelism)
{
    char *text = weir_strfmt("CREATE TABLE t (k INT, a INT, b INT, d DECIMAL(9, 2), r ROW<x INT, y INT>, ts TIMESTAMP(3),"
                             "  now AS PROCTIME(), WATERMARK FOR ts AS ts)"
                             "  WITH ('connector' = 'filesystem', 'path' = '/t', 'format' = 'json');"
                             "CREATE TABLE u (k INT) WITH ('connector' = 'filesystem', 'path' = '/a', 'format' = 'json');"
                             "CREATE TABLE l (id INT, x INT, y INT)"
                             "  WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1/db', 'table-name' = 'l');"
                             "CREATE TABLE p (k INT, n BIGINT) WITH ('connector' = 'print');"
                             "CREATE TABLE q (k INT, n BIGINT) WITH ('connector' = 'print'); %s", statement);
    struct weir_config *defaults = weir_config_create();
    struct weir_sql_plan *plan = weir_sql_plan_create(&(struct weir_sql_request){
        .text = weir_slice_str(text), .file_name = "job.sql", .parallelism = parallelism, .defaults = defaults});
    ck_assert_msg(plan->problems.count == 0, "%s", plan->problems.items[0].message);
    weir_config_destroy(defaults);
    weir_free(text);
    return plan;
}

static struct weir_state_match match_plans(const struct weir_sql_plan *saved, const struct weir_sql_plan *changed)
{
    const struct weir_jobgraph *graph = changed->results[changed->nresults - 1].graph;
    return weir_state_match(saved->results[saved->nresults - 1].graph, graph, graph->arena);
}

static void check_fates(struct weir_state_match match, const char *expected, const char *says)
{
    struct weir_buf fates = {0}, reasons = {0};
    for (uint32_t i = 0; i < match.count; i++) {
        const struct weir_state_fate *fate = &match.items[i];
        if (fate->node == NULL || fate->node->op->tag != WEIR_OP_SINK) {
            weir_buf_put_u8(&fates, (uint8_t)"kcnl"[fate->fate]);
            weir_buf_put_fmt(&reasons, "%s|", fate->why == NULL ? "" : fate->why);
        }
    }
    weir_buf_put_u8(&fates, 0);
    weir_buf_put_u8(&reasons, 0);
    ck_assert_msg(strcmp((char *)fates.data, expected) == 0 && strstr((char *)reasons.data, says) != NULL, "%s: %s",
                  (char *)fates.data, (char *)reasons.data);
    struct weir_error err;
    ck_assert_int_eq(weir_state_match_check(match, &err), strchr(expected, 'l') == NULL ? WEIR_OK : WEIR_INVALID);
    weir_buf_fini(&reasons);
    weir_buf_fini(&fates);
}

START_TEST(a_change_has_the_same_fates_at_every_parallelism)
{
    for (uint32_t both = 0; both < 4; both++) {
        struct weir_sql_plan *saved = plan_of(cases[_i].saved, 1 + both % 2), *changed = plan_of(cases[_i].changed, 1 + both / 2);
        check_fates(match_plans(saved, changed), cases[_i].fates, cases[_i].says);
        weir_sql_plan_destroy(changed);
        weir_sql_plan_destroy(saved);
    }
}
END_TEST

START_TEST(operators_with_equal_keys_find_their_own_states_when_they_swap_places)
{
    static const char *const swapped[] = {
        TWO(COUNT_INTO("q", "a = 2"), COUNT_INTO("p", "a = 1")),
        TWO(COUNT_INTO("q", "a = 2 AND b > 0"), COUNT_INTO("p", "a = 1 AND b > 0")),
        TWO(COUNT_INTO("p", "a = 2"), COUNT_INTO("q", "a = 1")),
    };
    struct weir_sql_plan *saved = plan_of(TWO(COUNT_INTO("p", "a = 1"), COUNT_INTO("q", "a = 2")), 2);
    struct weir_sql_plan *changed = plan_of(swapped[_i], 2);
    struct weir_state_match match = match_plans(saved, changed);
    check_fates(match, "kkk", "");
    for (uint32_t i = 0; i < match.count; i++) {
        const struct weir_opspec *op = match.items[i].node->op;
        ck_assert_int_eq(strcmp(op->uid, match.items[i].saved->op->uid) != 0, op->tag == WEIR_OP_GROUP_AGG);
    }
    weir_sql_plan_destroy(changed);
    weir_sql_plan_destroy(saved);
}
END_TEST

Suite *sql_plan_versions_suite(void);
Suite *sql_plan_versions_suite(void)
{
    Suite *suite = suite_create("sql_plan_versions");
    TCase *tcase = tcase_create("sql_plan_versions");
    tcase_add_loop_test(tcase, a_change_has_the_same_fates_at_every_parallelism, 0, (int)(sizeof(cases) / sizeof(cases[0])));
    tcase_add_loop_test(tcase, operators_with_equal_keys_find_their_own_states_when_they_swap_places, 0, 3);
    suite_add_tcase(suite, tcase);
    return suite;
}
