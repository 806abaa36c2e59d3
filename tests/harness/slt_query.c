#include "tests/harness/slt_query.h"

#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/plan/table_size.h"
#include "jobmanager/plan/plan.h"
#include "proto/plan_codec.h"
#include "tests/harness/harness.h"

#include <stdlib.h>

enum { CHECKPOINTS_PER_RUN = 4, BATCHES_PER_CHECKPOINT = 5, DIFFERENCES_SHOWN_MAX = 12 };

struct mode {
    const char *name;
    const char *settings;
    uint32_t parallelism;
    struct weir_harness_options options;
    bool reorders; /* rows may reach an operator in another order than the sources have them */
};

static const struct mode modes[] = {
    {"plain", "", 1, {0}, false},
    {"rows", "", 1, {.batch_rows = 1}, false},
    {"restore", "", 1, {.crash_every = 1}, false},
    {"crash", "", 2, {.crash_every = 1}, true},
    {"rescale", "", 3, {.crash_every = 2, .rescale = true}, true},
    {"batch", "SET 'execution.runtime-mode' = 'batch';", 2, {0}, true},
};

struct check {
    const struct weir_slt_session *session;
    const struct weir_slt_record *record;
    struct weir_arena *arena;
    struct weir_buf *report;
    uint64_t source_rows; /* of a run without crashes */
    uint32_t runs;
};

/* Any word of the script may be a column of the table, so each gets a number of distinct values. */
static void put_random_values(struct weir_slice script, uint64_t seed, struct weir_buf *size)
{
    enum { SCANNED_BYTES_MAX = 2000 };
    struct weir_arena *arena = weir_arena_create(0);
    char *rest = weir_arena_strndup(arena, script.data, script.len < SCANNED_BYTES_MAX ? script.len : SCANNED_BYTES_MAX);
    for (char *word; (word = strsep(&rest, " \n.,()`")) != NULL;) {
        if (*word >= 'a') {
            weir_table_size_put_values(size, word, (double)(1U << weir_hash_slice(weir_slice_str(word), seed) % 6));
        }
    }
    weir_arena_destroy(arena);
}

/* Tables get sizes by chance, so that batch mode joins them in many orders. */
static struct weir_sql_plan *plan_with_sizes(struct weir_sql_request request, uint64_t seed)
{
    struct weir_answers answers = {.tells_sizes = true};
    request.answers = &answers;
    struct weir_sql_plan *plan = weir_sql_plan_create(&request);
    for (bool has_answered = true; has_answered;) {
        has_answered = false;
        for (const struct weir_sql_question *asked = plan->questions.items; asked != NULL && asked < plan->questions.items + plan->questions.count; asked++) {
            if (asked->kind == WEIR_QUESTION_SIZE) {
                struct weir_buf size = {0};
                weir_table_size_put_rows(&size, (double)(1U << weir_hash_slice(asked->bytes, weir_hash_slice(request.text, seed)) % 24));
                put_random_values(request.text, weir_hash_slice(asked->bytes, seed), &size);
                weir_answers_add(&answers, asked->bytes, WEIR_ANSWER_GIVEN, weir_buf_slice(&size));
                weir_buf_fini(&size);
                has_answered = true;
            }
        }
        if (has_answered) {
            weir_sql_plan_destroy(plan);
            plan = weir_sql_plan_create(&request);
        }
    }
    weir_answers_fini(&answers);
    return plan;
}

struct weir_sql_plan *weir_slt_plan_create(const struct weir_slt_session *session, const char *settings,
                                           struct weir_slice script, uint32_t parallelism)
{
    static const char limit[] = "'pipeline.max-parallelism'";
    if (session->wide != 0 && parallelism > 1 && memmem(script.data, script.len, limit, sizeof(limit) - 1) == NULL) {
        parallelism = session->wide;
    }
    struct weir_buf text = {0};
    weir_buf_put_slice(&text, weir_buf_slice(&session->text));
    weir_buf_put_str(&text, settings);
    const struct weir_sql_request request = {
        .text = script, .file_name = "sql", .session = weir_buf_slice(&text), .parallelism = parallelism, .defaults = session->config,
        .earlier = session->earlier};
    struct weir_sql_plan *plan = session->twins != WEIR_TWINS_NONE ? weir_twins_plan_create(request, session->twins)
                                                                   : plan_with_sizes(request, session->seed);
    weir_buf_fini(&text);
    return plan;
}

bool weir_slt_calls_twins(const struct weir_slt_session *session, const struct weir_slt_record *record)
{
    if (strcmp(record->kind, "query") != 0 || weir_slt_has(record, "no-twins")) {
        return false;
    }
    struct weir_sql_plan *plan = weir_slt_plan_create(session, "", record->body, 1);
    const struct weir_jobgraph *graph = plan->problems.count == 0 && plan->nresults > 0 ? plan->results[plan->nresults - 1].graph : NULL;
    bool calls = graph != NULL && graph->nuser_calls > 0;
    weir_sql_plan_destroy(plan);
    return calls;
}

/* --- running ---------------------------------------------------------------------------------- */

static struct weir_lines answer_lines(const struct weir_sql_answer *answer, struct weir_arena *arena)
{
    struct weir_buf text = {0};
    for (size_t i = 0; i < (size_t)answer->nrows * answer->ncolumns; i++) {
        const char *cell = answer->cells[i] == NULL ? "NULL" : answer->cells[i];
        weir_buf_put_fmt(&text, "%s%s", *cell == '\0' ? "(empty)" : cell, (i + 1) % answer->ncolumns == 0 ? "\n" : " | ");
    }
    struct weir_lines lines = {.items = weir_arena_alloc(arena, text.len * sizeof(*lines.items))};
    char *rest = weir_arena_strndup(arena, text.data, text.len);
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (*line != '\0') {
            lines.items[lines.count++] = line;
        }
    }
    weir_buf_fini(&text);
    return lines;
}

static struct weir_harness_options options_of(struct check *check, const struct mode *mode)
{
    struct weir_harness_options options = mode->options;
    options.seed = weir_hash_slice(check->record->body, check->session->seed) + check->runs++;
    if (options.crash_every > 0) {
        options.checkpoint_rows = check->source_rows / CHECKPOINTS_PER_RUN / options.crash_every + 1;
        options.batch_rows = (uint32_t)(options.checkpoint_rows / BATCHES_PER_CHECKPOINT + 1);
    }
    if (weir_slt_has(check->record, "rowwise") || weir_slt_has(check->record, "changes")) {
        options.batch_rows = 1;
    }
    return options;
}

/* Runs the graph as a TaskManager would get it: through the codec. */
static struct weir_lines run_graph(struct check *check, const struct mode *mode, struct weir_jobgraph *planned)
{
    struct weir_buf bytes = {0};
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    struct weir_change_log changes = {.arena = check->arena};
    struct weir_harness_options options = options_of(check, mode);
    struct weir_harness_counts counts = {0};
    planned->settings.level = WEIR_LEVEL_NEWEST;
    weir_plan_encode(planned, &bytes);
    if (weir_plan_decode(weir_buf_slice(&bytes), &graph, &err) != WEIR_OK ||
        weir_harness_run(graph, check->session->fs, &options, &changes, &counts, &err) != WEIR_OK) {
        weir_buf_put_fmt(check->report, "%s\n", err.text);
    } else if (options.crash_every == 1 && counts.restores == 0) {
        weir_buf_put_str(check->report, "the job was never restored\n");
    } else if (options.crash_every == 0) {
        check->source_rows = counts.source_rows;
    }
    if (weir_slt_has(check->record, "strict")) {
        weir_change_log_check_order(&changes, mode->parallelism == 1, check->report);
    }
    bool folded = !weir_slt_has(check->record, "changes");
    struct weir_lines lines = folded ? weir_change_log_fold(&changes) : weir_change_log_lines(&changes);
    weir_change_log_fini(&changes);
    weir_jobgraph_destroy(graph);
    weir_buf_fini(&bytes);
    return lines;
}

/* The rows of the script's last statement. */
static struct weir_lines run_script(struct check *check, const struct mode *mode)
{
    struct weir_lines lines = {0};
    struct weir_sql_plan *plan = weir_slt_plan_create(check->session, mode->settings, check->record->body, mode->parallelism);
    weir_sql_problems_format(&plan->problems, check->report);
    if (plan->nresults > 0) {
        const struct weir_sql_result *last = &plan->results[plan->nresults - 1];
        lines = last->graph != NULL ? run_graph(check, mode, last->graph) : answer_lines(&last->answer, check->arena);
    }
    weir_sql_plan_destroy(plan);
    return lines;
}

/* A hash of the graph that the mode gives; 0 if there is none. */
static uint64_t graph_hash(const struct check *check, const struct mode *mode)
{
    struct weir_buf bytes = {0};
    struct weir_sql_plan *plan = weir_slt_plan_create(check->session, mode->settings, check->record->body, mode->parallelism);
    if (plan->nresults > 0 && plan->results[plan->nresults - 1].graph != NULL) {
        weir_plan_encode(plan->results[plan->nresults - 1].graph, &bytes);
    }
    uint64_t hash = bytes.len == 0 ? 0 : weir_hash_slice(weir_buf_slice(&bytes), 0);
    weir_sql_plan_destroy(plan);
    weir_buf_fini(&bytes);
    return hash;
}

/* --- comparing -------------------------------------------------------------------------------- */

static int compare_lines(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void sort_lines(struct weir_lines lines)
{
    if (lines.count > 1) {
        qsort(lines.items, lines.count, sizeof(*lines.items), compare_lines);
    }
}

static void sort_unless_ordered(const struct weir_slt_record *record, struct weir_lines lines)
{
    if (!weir_slt_has(record, "ordered") && !weir_slt_has(record, "changes")) {
        sort_lines(lines);
    }
}

static void report_differences(struct weir_lines expected, struct weir_lines got, struct weir_buf *report)
{
    size_t differences = 0;
    for (size_t e = 0, g = 0; e < expected.count || g < got.count;) {
        int order = e == expected.count ? 1 : g == got.count ? -1 : strcmp(expected.items[e], got.items[g]);
        if (order != 0 && differences++ < DIFFERENCES_SHOWN_MAX) {
            weir_buf_put_fmt(report, "  %s %s\n", order < 0 ? "expected" : "got     ", order < 0 ? expected.items[e] : got.items[g]);
        }
        e += order <= 0;
        g += order >= 0;
    }
    if (differences > DIFFERENCES_SHOWN_MAX) {
        weir_buf_put_fmt(report, "  %zu differences; expected %zu rows, got %zu\n", differences, expected.count, got.count);
    }
}

void weir_slt_compare_rows(struct weir_lines expected, struct weir_lines got, struct weir_buf *report)
{
    sort_lines(expected);
    sort_lines(got);
    report_differences(expected, got, report);
}

/* Does nothing once a mode has failed. */
static void check_mode(struct check *check, const struct mode *mode)
{
    if (check->report->len > 0) {
        return;
    }
    struct weir_lines got = run_script(check, mode);
    if (check->report->len == 0) {
        sort_unless_ordered(check->record, got);
        report_differences(check->record->expected, got, check->report);
    }
    if (check->report->len > 0) {
        weir_buf_put_fmt(check->report, "  in mode %s, parallelism %u %s\n", mode->name, mode->parallelism, mode->settings);
    }
    weir_arena_reset(check->arena);
}

static bool wants(const struct check *check, const char *mode)
{
    return !weir_slt_has(check->record, weir_arena_fmt(check->arena, "no-%s", mode));
}

static void check_rules(struct check *check, uint32_t parallelism)
{
    struct mode mode = {.name = "rules", .settings = "", .parallelism = parallelism};
    uint64_t with_all = graph_hash(check, &mode);
    for (uint32_t i = 0; weir_plan_optional_rule(i) != NULL; i++) {
        mode.settings = weir_arena_fmt(check->arena, "SET 'table.optimizer.rules-off' = '%s';", weir_plan_optional_rule(i));
        if (graph_hash(check, &mode) != with_all) {
            check_mode(check, &mode);
        }
    }
}

/* The split changes the intermediate updates of a query, but not its result. Large cases, which skip
 * the mode `restore`, run only in the first mode. */
static void check_split_distinct(struct check *check)
{
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        struct mode mode = modes[i];
        if (wants(check, mode.name) && (i == 0 || wants(check, "restore"))) {
            uint64_t unsplit = graph_hash(check, &mode);
            mode.settings = weir_arena_fmt(check->arena, "%s SET 'table.optimizer.distinct-agg.split.enabled' = 'true';", mode.settings);
            if (graph_hash(check, &mode) == unsplit) {
                return;
            }
            check_mode(check, &mode);
        }
    }
}

void weir_slt_check_query(const struct weir_slt_session *session, struct weir_slt_record *record, struct weir_buf *report)
{
    struct check check = {.session = session, .record = record, .arena = weir_arena_create(0), .report = report};
    bool serial = weir_slt_has(record, "rowwise") || weir_slt_has(record, "changes");
    sort_unless_ordered(record, record->expected);
    check_mode(&check, &modes[0]);
    bool more = check.runs > 0 && !weir_slt_has(record, "once");
    for (size_t i = 1; more && i < sizeof(modes) / sizeof(modes[0]); i++) {
        if (wants(&check, modes[i].name) && (modes[i].reorders ? !serial : session->wide == 0)) {
            check_mode(&check, &modes[i]);
        }
    }
    if (more && session->wide == 0 && wants(&check, "rules")) {
        check_rules(&check, serial ? 1 : 2);
    }
    if (more && !serial && session->wide == 0 && wants(&check, "rules")) {
        check_split_distinct(&check);
    }
    weir_arena_destroy(check.arena);
}

void weir_slt_check_error(const struct weir_slt_session *session, struct weir_slt_record *record, struct weir_buf *report)
{
    struct weir_buf message = {0};
    struct check check = {.session = session, .record = record, .arena = weir_arena_create(0), .report = &message};
    (void)run_script(&check, &modes[0]);
    weir_buf_put_u8(&message, 0);
    const char *text = (const char *)message.data;
    if (record->expected.count == 0) {
        weir_buf_put_str(report, "  the record names no message\n");
    }
    for (size_t i = 0; i < record->expected.count; i++) {
        if (strstr(text, record->expected.items[i]) == NULL) {
            weir_buf_put_fmt(report, "  expected %s\n", record->expected.items[i]);
        }
    }
    if (report->len > 0) {
        weir_buf_put_fmt(report, "  got      %s", *text == '\0' ? "no error\n" : text);
    }
    weir_buf_fini(&message);
    weir_arena_destroy(check.arena);
}
