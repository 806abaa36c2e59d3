#include "client/embedded/local_check.h"

#include "client/command_line.h"
#include "client/commands.h"
#include "client/embedded/local_hosts.h"
#include "client/flink/flink_launch.h"
#include "client/sql/script_files.h"
#include "client/submission.h"
#include "common/base/level.h"
#include "common/base/local_mode.h"
#include "common/base/mem.h"
#include "common/base/source_map.h"
#include "common/catalog/guarantee.h"
#include "common/fs/fs_local.h"
#include "jobmanager/api/jm_api.h"
#include "jobmanager/jobfile/jobfile.h"
#include "jobmanager/rest/sql/rest_script_json.h"
#include "jobmanager/sql/sql_plan.h"
#include "proto/question_codec.h"
#include "taskmanager/daemon/tm_questions.h"

#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

struct check {
    const struct weir_options *options;
    struct weir_config *config;
    struct weir_local_hosts *hosts;
    struct weir_buf session;     /* what the files without a query have defined so far */
    const char *broken_file;     /* the first of those that has problems, or NULL */
    bool is_flink_program;       /* the current file is one, so its code has already run here */
    bool is_python_program;      /* likewise */
    struct weir_answers answers; /* to the planner's questions about the current file */
};

/* What was found in one file. */
struct findings {
    const char *file;
    struct weir_buf text;        /* for people: whole lines */
    json_t *problems, *warnings; /* for --json */
    json_t *steps;               /* that a Flink program has reported */
    json_t *guarantees;          /* of the sinks whose rows come from a user's function, or go to one */
    bool has_more;               /* than these problems */
};

static void add_place(json_t *list, struct weir_expr_pos pos, const char *text)
{
    (void)json_array_append_new(list, json_pack("{s:i, s:i, s:o}", "line", (int)pos.line, "column", (int)pos.column, "text",
                                                weir_json_string_of(weir_slice_str(text))));
}

/* Adds lines that begin with the file's name and their place, if they have one. */
static void add_lines(struct findings *findings, json_t *list, struct weir_slice lines)
{
    char *copy = weir_strndup(lines.len > 0 ? (const char *)lines.data : "", lines.len);
    char *rest = copy;
    for (const char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        if (line[0] == '\0') {
            continue;
        }
        weir_buf_put_fmt(&findings->text, "%s%s\n", list == findings->warnings ? "warning: " : "", line);
        uint32_t numbers[2] = {0, 0};
        size_t len = strlen(findings->file);
        bool is_placed = strncmp(line, findings->file, len) == 0 && line[len] == ':';
        line += is_placed ? len + 1 : 0;
        for (size_t i = 0; is_placed && i < 2 && line[0] >= '0' && line[0] <= '9'; i++) {
            char *end = NULL;
            numbers[i] = (uint32_t)strtoul(line, &end, 10);
            line = end + (*end == ':');
        }
        add_place(list, (struct weir_expr_pos){.line = numbers[0], .column = numbers[1]}, line + strspn(line, " "));
    }
    weir_free(copy);
}

/* A graph may be too large for the cluster log. */
static enum weir_rc check_graph(struct weir_jobgraph *graph, struct weir_error *err)
{
    struct weir_buf encoded = {0};
    enum weir_rc rc = weir_jm_graph_encode(graph, WEIR_LEVEL_NEWEST, &encoded, err);
    weir_buf_fini(&encoded);
    return rc;
}

static void check_job_file(const struct check *check, struct weir_slice text, struct findings *findings)
{
    struct weir_buf warnings = {0};
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_jobfile_plan_and_warn(text, findings->file, weir_options_number(check->options, &weir_flag_parallelism),
                                                 check->config, 0, &warnings, &graph, &err);
    add_lines(findings, findings->warnings, weir_buf_slice(&warnings));
    if (rc != WEIR_OK || check_graph(graph, &err) != WEIR_OK) {
        add_lines(findings, findings->problems, weir_slice_str(err.text));
        findings->has_more = strlen(err.text) + 1 == sizeof(err.text);
    }
    weir_jobgraph_destroy(graph);
    weir_buf_fini(&warnings);
}

static int compare_problems(const void *left, const void *right)
{
    const struct weir_sql_problem *a = left;
    const struct weir_sql_problem *b = right;
    if (a->pos.line != b->pos.line) {
        return a->pos.line < b->pos.line ? -1 : 1;
    }
    if (a->pos.column != b->pos.column) {
        return a->pos.column < b->pos.column ? -1 : 1;
    }
    return strcmp(a->message, b->message);
}

/* Adds all of the planner's list in the order of the text. A problem is shown with its line. */
static void add_planned(struct findings *findings, json_t *list, const struct weir_sql_problems *found)
{
    uint32_t count = found->count + found->nmore;
    struct weir_sql_problem *all = weir_calloc(count + 1, sizeof(*all));
    for (uint32_t i = 0; i < count; i++) {
        all[i] = i < found->count ? found->items[i] : found->more[i - found->count];
    }
    qsort(all, count, sizeof(*all), compare_problems);
    struct weir_sql_problems one = {.file = found->file, .text = found->text, .count = 1};
    for (uint32_t i = 0; i < count; i++) {
        struct weir_source_place place = {weir_slice_str(found->file), all[i].pos.line, true};
        bool is_marked = weir_source_map_locate(found->text, all[i].pos.line, &place);
        add_place(list, (struct weir_expr_pos){.line = place.line, .column = place.is_verbatim ? all[i].pos.column : 0}, all[i].message);
        if (is_marked) {
            (void)json_object_set_new(json_array_get(list, json_array_size(list) - 1), "file", weir_json_string_of(place.file));
        }
        one.items[0] = all[i];
        if (list == findings->problems) {
            weir_sql_problems_format(&one, &findings->text);
        } else if (is_marked) {
            weir_buf_put_str(&findings->text, "warning: ");
            weir_source_place_put(place, all[i].pos.column, &findings->text);
            weir_buf_put_fmt(&findings->text, ": %s\n", all[i].message);
        } else {
            weir_buf_put_fmt(&findings->text, "warning: %s:%u:%u: %s\n", found->file, all[i].pos.line, all[i].pos.column, all[i].message);
        }
    }
    weir_free(all);
}

/* A function that cannot be loaded here may work with a cluster's packages and limits, so it stays unchecked. */
static bool try_python(const struct check *check, struct weir_slice bytes, struct weir_answers *answers)
{
    struct weir_answers tried = {0};
    bool is_given = check->is_python_program && weir_local_hosts_answer(check->hosts, bytes, &tried) &&
                    weir_answers_find(&tried, bytes)->kind == WEIR_ANSWER_GIVEN;
    if (is_given) {
        weir_answers_add(answers, bytes, WEIR_ANSWER_GIVEN, weir_slice_str(weir_answers_find(&tried, bytes)->text));
    }
    weir_answers_fini(&tried);
    return is_given;
}

/* Only --local says that the script's files are those of this machine, and that its functions may run
 * here. A file that is missing may still be written by the script, so it stays unchecked like the
 * tables of servers. */
static void answer(const struct check *check, struct weir_slice bytes, struct weir_answers *answers)
{
    bool runs_code = weir_config_local_mode(check->config) != NULL || check->is_flink_program;
    if (runs_code ? weir_local_hosts_answer(check->hosts, bytes, answers) : try_python(check, bytes, answers)) {
        return;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    struct weir_question question;
    struct weir_error err;
    enum weir_rc rc = WEIR_NOT_FOUND;
    if (weir_config_local_mode(check->config) != NULL && weir_question_decode(bytes, arena, &question, &err) == WEIR_OK) {
        const char *path = weir_table_option(&question.table, "path");
        struct weir_fs *fs = weir_fs_local_create();
        if (path != NULL && path[0] == '/' && access(path, F_OK) == 0) {
            rc = weir_tm_questions_answer(fs, NULL, NULL, bytes, arena, &text, &err);
        }
        weir_fs_local_destroy(fs);
    }
    if (rc == WEIR_OK || rc == WEIR_NOT_FOUND) {
        weir_answers_add(answers, bytes, rc == WEIR_OK ? WEIR_ANSWER_GIVEN : WEIR_ANSWER_UNASKED,
                         weir_slice(text.data, rc == WEIR_OK ? text.len : 0));
    } else {
        weir_answers_add(answers, bytes, WEIR_ANSWER_FAILED, weir_slice_str(err.text));
    }
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
}

static struct weir_sql_plan *plan_create(struct check *check, struct weir_slice text, const char *file, const struct weir_code_files *code)
{
    const struct weir_sql_request request = {
        .text = text,
        .file_name = file,
        .session = weir_buf_slice(&check->session),
        .parallelism = weir_options_number(check->options, &weir_flag_parallelism),
        .defaults = check->config,
        .clock = weir_clock_real(),
        .answers = &check->answers,
        .files = code,
        .lists_all = true,
    };
    struct weir_sql_plan *plan = weir_sql_plan_create(&request);
    for (int round = 0; round < WEIR_QUESTION_ROUNDS_MAX && plan->questions.count > 0; round++) {
        for (uint32_t i = 0; i < plan->questions.count; i++) {
            answer(check, plan->questions.items[i].bytes, &check->answers);
        }
        weir_sql_plan_destroy(plan);
        plan = weir_sql_plan_create(&request);
    }
    return plan;
}

static void add_guarantees(struct findings *findings, const struct weir_jobgraph *graph)
{
    for (uint32_t i = 0; graph != NULL && i < graph->nvertices; i++) {
        struct weir_guarantee found;
        if (weir_guarantee_of_vertex(graph, i, graph->arena, &found)) {
            weir_buf_put_fmt(&findings->text, "guarantee of `%s`: %s, since %s\n", found.table, found.level, found.reason);
            (void)json_array_append_new(
                findings->guarantees, json_pack("{s:s, s:s, s:s}", "table", found.table, "guarantee", found.level, "reason", found.reason));
        }
    }
}

static void check_script(struct check *check, struct weir_slice text, struct findings *findings)
{
    const struct weir_code_files *code = NULL;
    struct weir_error lack;
    if (weir_local_hosts_add_script(check->hosts, text, findings->file, NULL, &code, &lack) != WEIR_OK) {
        add_lines(findings, findings->problems, weir_slice_str(lack.text));
        return;
    }
    struct weir_sql_plan *plan = plan_create(check, text, findings->file, code);
    for (uint32_t i = 0; i < plan->nresults; i++) {
        struct weir_error err;
        if (plan->results[i].graph != NULL && check_graph(plan->results[i].graph, &err) != WEIR_OK) {
            weir_sql_problem_of_error(&plan->problems, plan->results[i].pos, &err);
        }
        add_guarantees(findings, plan->results[i].kind == WEIR_SQL_RESULT_JOB ? plan->results[i].graph : NULL);
    }
    add_planned(findings, findings->warnings, &plan->notices);
    add_planned(findings, findings->problems, &plan->problems);
    findings->has_more = plan->problems.overflowed;
    if (plan->problems.count > 0 && check->broken_file != NULL) {
        weir_buf_put_fmt(&findings->text, "%s: was checked without the definitions of %s, since that has problems\n", findings->file,
                         check->broken_file);
    }
    if (!plan->has_query && plan->problems.count == 0) {
        weir_buf_clear(&check->session);
        weir_buf_put_slice(&check->session, plan->session);
    } else if (!plan->has_query && check->broken_file == NULL) {
        check->broken_file = findings->file;
    }
    weir_sql_plan_destroy(plan);
}

static json_t *check_on_plan(void *ctx, struct weir_slice script, const char *name, struct weir_error *err)
{
    struct check *check = ctx;
    const struct weir_code_files *code = NULL;
    if (weir_local_hosts_add_script(check->hosts, script, name, NULL, &code, err) != WEIR_OK) {
        return NULL;
    }
    struct weir_sql_plan *plan = plan_create(check, script, name, code);
    json_t *planned = weir_script_json_checked(&(struct weir_script){.plan = plan});
    weir_sql_plan_destroy(plan);
    return planned;
}

static void print_steps(const json_t *steps)
{
    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        const char *reason = weir_json_text(step, "reason");
        weir_printf(stdout, "%-8s%s%s%s\n", weir_json_text(step, "runs"), weir_json_text(step, "name"), reason[0] != '\0' ? ": " : "",
                    reason);
    }
}

static void print_findings(const struct check *check, const struct findings *findings)
{
    size_t problems = json_array_size(findings->problems);
    size_t warnings = json_array_size(findings->warnings);
    if (weir_options_has(check->options, &weir_flag_json)) {
        weir_print_json_line_take(json_pack("{s:o, s:O, s:O, s:b, s:O*, s:O*}", "file", weir_json_string_of(weir_slice_str(findings->file)),
                                            "problems", findings->problems, "notices", findings->warnings, "more", findings->has_more,
                                            "steps", check->is_flink_program ? findings->steps : NULL, "guarantees",
                                            json_array_size(findings->guarantees) > 0 ? findings->guarantees : NULL));
        return;
    }
    print_steps(findings->steps);
    weir_print(weir_buf_slice(&findings->text));
    if (problems == 0) {
        weir_printf(stdout, "%s: OK", findings->file);
    } else {
        weir_printf(stdout, "%s: %s%zu problem%s", findings->file, findings->has_more ? "at least " : "", problems,
                    problems == 1 ? "" : "s");
    }
    if (warnings > 0) {
        (void)printf(", %zu warning%s", warnings, warnings == 1 ? "" : "s");
    }
    (void)putchar('\n');
}

/* Returns false if the file has problems. */
static bool check_file(struct check *check, const char *file)
{
    struct findings findings = {
        .file = file, .problems = json_array(), .warnings = json_array(), .steps = json_array(), .guarantees = json_array()};
    const struct weir_flink_planner planner = {.plan = check_on_plan, .ctx = check, .steps = findings.steps};
    check->is_flink_program = weir_flink_is_program(file, check->options);
    const char *ending = strrchr(file, '.');
    check->is_python_program = ending != NULL && strcmp(ending, ".py") == 0;
    struct weir_buf text = {0};
    struct weir_error err;
    enum weir_rc rc = weir_script_read(check->options, file, &planner, &text, &err);
    bool is_sql = weir_submission_is_sql(file, weir_buf_slice(&text));
    if (rc != WEIR_OK || weir_script_fill_variables(check->options, file, is_sql, &text, &err) != WEIR_OK) {
        add_lines(&findings, findings.problems, weir_slice_str(err.text));
        findings.has_more = rc == WEIR_OK; /* the text was not planned */
    } else if (is_sql) {
        check_script(check, weir_buf_slice(&text), &findings);
    } else {
        check_job_file(check, weir_buf_slice(&text), &findings);
    }
    print_findings(check, &findings);
    bool is_good = json_array_size(findings.problems) == 0;
    json_decref(findings.problems);
    json_decref(findings.warnings);
    json_decref(findings.steps);
    json_decref(findings.guarantees);
    weir_answers_fini(&check->answers);
    check->answers = (struct weir_answers){0};
    weir_buf_fini(&findings.text);
    weir_buf_fini(&text);
    return is_good;
}

static enum weir_exit check_files(struct check *check)
{
    const struct weir_options *options = check->options;
    for (uint32_t i = 1; i < options->noperands; i++) {
        char *setting = weir_flink_python_setting_copy(options->operands[i], options);
        struct weir_error ignored; /* any path is a valid value */
        (void)(setting != NULL && weir_config_set_pair(check->config, setting, &ignored) == WEIR_OK);
        weir_free(setting);
    }
    for (uint32_t i = 0; i < weir_options_count(options, &weir_flag_define); i++) {
        struct weir_error err;
        if (weir_config_set_pair(check->config, weir_options_text_at(options, &weir_flag_define, i), &err) != WEIR_OK) {
            weir_print_error(err.text, weir_options_has(options, &weir_flag_json));
            return WEIR_EXIT_USAGE;
        }
    }
    enum weir_exit exit = WEIR_EXIT_OK;
    for (uint32_t i = 1; i < options->noperands; i++) {
        exit = check_file(check, options->operands[i]) ? exit : WEIR_EXIT_FAILED;
    }
    return fflush(stdout) == 0 ? exit : WEIR_EXIT_FAILED;
}

enum weir_exit weir_local_check(int argc, char **argv)
{
    struct weir_options options;
    struct weir_error err;
    if (weir_options_parse((const struct weir_command *const[]){&weir_cmd_check, NULL}, argc, argv, &options, &err) != WEIR_OK) {
        weir_print_error(err.text, false);
        return WEIR_EXIT_USAGE;
    }
    char dir[PATH_MAX];
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the process has one thread */
    const char *home = getenv("HOME");
    const struct weir_local_mode mode = {.dir = getcwd(dir, sizeof(dir)), .home = home != NULL && home[0] == '/' ? home : NULL};
    struct check check = {.options = &options, .config = weir_config_create()};
    if (weir_options_has(&options, &weir_flag_local) && mode.dir != NULL) {
        weir_config_set_local_mode(check.config, &mode);
    }
    check.hosts = weir_local_hosts_create(check.config);
    enum weir_exit exit = check_files(&check);
    weir_local_hosts_destroy(check.hosts);
    weir_buf_fini(&check.session);
    weir_config_destroy(check.config);
    weir_options_fini(&options);
    return exit;
}
