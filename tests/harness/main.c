/*
 * weir-slt [--seed N] [--tally] [--twins sync|async] FILE[:LINE]...
 *
 * Runs .slt files (tests/conformance/README.md). Each case has a process of its own, so that one
 * that aborts does not hide the others. With :LINE only the case at that line runs, in this
 * process, where a debugger can follow it. With --tally, each life prints what has happened in it.
 * With --twins, only the queries run that can call twins (twin_hosts.h), and they do.
 * WEIR_SLT_WIDE=32 in the environment runs the parallel modes and lives at that parallelism instead,
 * unless their script sets pipeline.max-parallelism.
 */
#include "common/fs/fs_local.h"
#include "common/fs/fs_sim.h"
#include "tests/harness/slt_life.h"
#include "tests/lib/no_aws.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 256 << 20, CASE_CPU_MAX_S = 300 };

struct runner {
    const char *path;
    uint32_t only_line; /* 0: all cases */
    struct weir_arena *arena;
    struct weir_slt_session session;
    struct weir_slt_versions versions; /* for the next life */
    bool prints_tally;
    enum weir_twins twins;
    struct weir_buf report;
    uint32_t passed, failed, skipped;
};

static void run_statement(struct runner *runner, struct weir_slice script)
{
    struct weir_sql_plan *plan = weir_slt_plan_create(&runner->session, "", script, 1);
    weir_sql_problems_format(&plan->problems, &runner->report);
    if (plan->problems.count == 0) {
        weir_buf_clear(&runner->session.text);
        weir_buf_put_slice(&runner->session.text, plan->session);
    }
    weir_sql_plan_destroy(plan);
}

static void write_file(struct runner *runner, const char *path, struct weir_slice content)
{
    struct weir_error err;
    char *folder = weir_fs_dirname_copy(path);
    if (weir_fs_mkdirs(runner->session.fs, folder, &err) != WEIR_OK ||
        weir_fs_write_atomic(runner->session.fs, path, content, &err) != WEIR_OK) {
        weir_buf_put_fmt(&runner->report, "%s\n", err.text);
    }
    weir_free(folder);
}

static void create_table(struct runner *runner, const struct weir_slt_record *record)
{
    const char *path = weir_arena_fmt(runner->arena, "/tables/%u", record->line);
    bool json = record->body.len == 0 || record->body.data[0] == '{';
    const char *statement = weir_arena_fmt(
        runner->arena, "CREATE TABLE %s WITH ('connector' = 'filesystem', 'path' = '%s', 'format' = %s)",
        record->arguments, path, json ? "'json'" : "'csv', 'csv.null-literal' = 'NULL'");
    write_file(runner, path, record->body);
    run_statement(runner, weir_slice_str(statement));
}

/* Prints and clears the report. True if it was empty. */
static bool flush_report(struct runner *runner, const struct weir_slt_record *record)
{
    bool passed = runner->report.len == 0;
    if (!passed) {
        (void)dprintf(STDOUT_FILENO, "FAIL: %s:%u\n%.*s", runner->path, record->line,
                      WEIR_SLICE_ARG(weir_buf_slice(&runner->report)));
    }
    weir_buf_clear(&runner->report);
    return passed;
}

static void check_life(struct runner *runner, const struct weir_slt_record *record)
{
    struct weir_buf tally = {0};
    weir_slt_check_life(&runner->session, &runner->versions, record, &tally, &runner->report);
    if (runner->prints_tally) {
        (void)dprintf(STDOUT_FILENO, "TALLY: %s:%u%.*s\n", runner->path, record->line, WEIR_SLICE_ARG(weir_buf_slice(&tally)));
    }
    weir_buf_fini(&tally);
}

static bool check_case(struct runner *runner, struct weir_slt_record *record)
{
    if (strcmp(record->kind, "query") == 0) {
        weir_slt_check_query(&runner->session, record, &runner->report);
    } else if (strcmp(record->kind, "life") == 0) {
        check_life(runner, record);
    } else {
        weir_slt_check_error(&runner->session, record, &runner->report);
    }
    return flush_report(runner, record);
}

static bool check_case_in_child(struct runner *runner, struct weir_slt_record *record)
{
    enum { REPORTED = 3 };
    pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CPU, &(struct rlimit){CASE_CPU_MAX_S, CASE_CPU_MAX_S});
        exit(check_case(runner, record) ? 0 : REPORTED);
    }
    int status = -1;
    if (child < 0 || waitpid(child, &status, 0) != child || (status != 0 && WEXITSTATUS(status) != REPORTED)) {
        weir_buf_put_fmt(&runner->report, "  its process ended with status %#x\n", (unsigned)status);
    }
    return flush_report(runner, record) && status == 0;
}

/* Only cases call twins, so that no view depends on one. */
static void run_case(struct runner *runner, struct weir_slt_record *record)
{
    runner->session.twins = runner->twins;
    if (runner->twins != WEIR_TWINS_NONE && !weir_slt_calls_twins(&runner->session, record)) {
        runner->skipped++;
    } else if (runner->only_line == 0 ? check_case_in_child(runner, record) : check_case(runner, record)) {
        runner->passed++;
    } else {
        runner->failed++;
    }
    runner->session.twins = WEIR_TWINS_NONE;
}

static void run_record(struct runner *runner, struct weir_slt_record *record)
{
    if (strcmp(record->kind, "statement") == 0) {
        run_statement(runner, record->body);
    } else if (strcmp(record->kind, "table") == 0) {
        create_table(runner, record);
    } else if (strcmp(record->kind, "file") == 0) {
        write_file(runner, record->arguments, record->body);
    } else if (strcmp(record->kind, "version") == 0) {
        weir_slt_versions_add(&runner->versions, record, &runner->report);
    } else if (strcmp(record->kind, "query") != 0 && strcmp(record->kind, "error") != 0 && strcmp(record->kind, "life") != 0) {
        weir_buf_put_fmt(&runner->report, "  expected statement, table, file, query, error, version or life, found %s\n", record->kind);
    } else if (runner->only_line == 0 || runner->only_line == record->line) {
        run_case(runner, record);
    }
    runner->failed += !flush_report(runner, record);
    if (strcmp(record->kind, "life") == 0) {
        runner->versions.count = 0;
    }
}

static void run_file(struct runner *runner, struct weir_fs *disk, char *argument)
{
    struct weir_buf text = {0};
    struct weir_error err;
    runner->path = strsep(&argument, ":");
    runner->only_line = argument == NULL ? 0 : (uint32_t)strtoul(argument, NULL, 10);
    if (weir_fs_read_all(disk, runner->path, FILE_BYTES_MAX, &text, &err) != WEIR_OK) {
        (void)dprintf(STDOUT_FILENO, "FAIL: %s\n", err.text);
        runner->failed++;
    }
    runner->session.fs = weir_fs_sim_create();
    struct weir_slt_file file = {.rest = weir_buf_slice(&text), .arena = runner->arena};
    for (struct weir_slt_record record; weir_slt_next(&file, &record);) {
        run_record(runner, &record);
        if (runner->versions.count == 0) { /* else they lie in the arena */
            weir_arena_reset(runner->arena);
        }
    }
    if (runner->versions.count > 0) {
        (void)dprintf(STDOUT_FILENO, "FAIL: %s:%u\n  no life follows this version\n", runner->path, runner->versions.items[0].line);
        runner->versions.count = 0;
        runner->failed++;
    }
    weir_fs_sim_destroy(runner->session.fs);
    weir_buf_fini(&runner->session.text);
    weir_buf_fini(&text);
}

int main(int argc, char **argv)
{
    weir_test_leave_aws();
    struct weir_config *config = weir_config_create();
    struct weir_fs *disk = weir_fs_local_create();
    struct runner runner = {.arena = weir_arena_create(0), .session = {.config = config, .seed = 1}};
    const char *wide = getenv("WEIR_SLT_WIDE");
    runner.session.wide = wide != NULL ? (uint32_t)strtoul(wide, NULL, 10) : 0;
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--seed") == 0 && i + 1 < argc) {
            runner.session.seed = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--tally") == 0) {
            runner.prints_tally = true;
        } else if (strcmp(argv[i], "--twins") == 0 && i + 1 < argc) {
            struct weir_error err;
            runner.twins = strcmp(argv[++i], "async") == 0 ? WEIR_TWINS_ASYNC : WEIR_TWINS_SYNC;
            runner.failed += weir_config_set_pair(config, "functions.code=on", &err) != WEIR_OK;
        } else {
            run_file(&runner, disk, argv[i]);
        }
    }
    (void)dprintf(STDOUT_FILENO, "%u passed, %u failed, %u skipped\n", runner.passed, runner.failed, runner.skipped);
    weir_buf_fini(&runner.report);
    weir_arena_destroy(runner.arena);
    weir_fs_local_destroy(disk);
    weir_config_destroy(config);
    return runner.failed > 0 || runner.passed + runner.skipped == 0;
}
