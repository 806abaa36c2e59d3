#include "jobmanager/release/crash_loop.h"

#include "common/base/level.h"

#include <check.h>

enum { CHECKPOINT_MS = 1000, CHECKPOINT_ATTEMPT = 5, CHECKPOINT_ID = 7 };

struct example {
    const char *failures; /* 't': of a task; 'j': of the job as a whole; 'e': of a task, before the checkpoint */
    uint32_t restarts;
    enum weir_job_state state;
    int64_t calm_ms;
    bool is_below_level, has_no_checkpoint, is_at_end, has_failed_to_stop;
    int64_t stopped_ms; /* after the last failure */
    bool reuses;
};

static const struct example examples[] = {
    {"ttt", 2, WEIR_JOB_RESTARTING, .reuses = true},
    {"ettjt", 3, WEIR_JOB_FAILING, .reuses = true},
    {"ttt", 3, WEIR_JOB_RESTARTING, .calm_ms = 60000, .reuses = true},
    {"ttt", 3, WEIR_JOB_RUNNING, .calm_ms = WEIR_CRASH_LOOP_CALM_MS, .reuses = true},
    {"ttt", 3, WEIR_JOB_RUNNING, .calm_ms = WEIR_CRASH_LOOP_CALM_MS + 1},
    {"ttt", 3, WEIR_JOB_RUNNING, .calm_ms = 60000, .has_failed_to_stop = true, .reuses = true},
    {"ttt", 3, WEIR_JOB_RUNNING, .calm_ms = 60000, .has_failed_to_stop = true, .stopped_ms = 30000},
    {"", 3, .state = WEIR_JOB_RESTARTING},
    {"tt", 2, .state = WEIR_JOB_RESTARTING},
    {"eett", 2, .state = WEIR_JOB_RESTARTING},
    {"jjjt", 3, .state = WEIR_JOB_RESTARTING},
    {"tttttt", 1, .state = WEIR_JOB_RESTARTING}, /* one outage has failed several regions */
    {"ttt", 2, WEIR_JOB_RESTARTING, .is_below_level = true},
    {"ttt", 2, WEIR_JOB_RESTARTING, .has_no_checkpoint = true},
    {"ttt", 2, WEIR_JOB_RESTARTING, .is_at_end = true},
};

START_TEST(only_repeated_failures_of_tasks_since_the_checkpoint_count)
{
    const struct example *example = &examples[_i];
    char task[] = "task", none[] = "";
    struct weir_past_failure failures[WEIR_PAST_FAILURES_MAX];
    struct weir_meta_ckpt checkpoint = {
        .id = CHECKPOINT_ID, .attempt = CHECKPOINT_ATTEMPT, .completed_ms = CHECKPOINT_MS, .last = example->is_at_end};
    struct weir_ha_savepoint stop = {
        .then = WEIR_SAVE_THEN_FINISH, .status = WEIR_SAVE_FAILED, .requested_ms = CHECKPOINT_MS + example->stopped_ms};
    struct weir_meta_job job = {.state = WEIR_META_LIVE,
                                .attempt = CHECKPOINT_ATTEMPT + example->restarts,
                                .ckpts = &checkpoint,
                                .nckpts = !example->has_no_checkpoint,
                                .savepoints = {.items = &stop, .count = example->has_failed_to_stop},
                                .past = {.failures = failures}};
    for (const char *kind = example->failures; *kind != '\0'; kind++) {
        failures[job.past.nfailures++] =
            (struct weir_past_failure){.at_ms = *kind == 'e' ? CHECKPOINT_MS - 1 : CHECKPOINT_MS, .task_name = *kind == 'j' ? none : task};
    }
    uint32_t level = example->is_below_level ? WEIR_LEVEL_0_14 : WEIR_LEVEL_0_15;
    ck_assert_uint_eq(weir_crash_loop_stop_checkpoint(&job, example->state, level, CHECKPOINT_MS + example->calm_ms),
                      example->reuses ? CHECKPOINT_ID : 0);
}
END_TEST

Suite *crash_loop_suite(void);

Suite *crash_loop_suite(void)
{
    Suite *suite = suite_create("crash_loop");
    TCase *tcase = tcase_create("crash_loop");
    tcase_add_loop_test(tcase, only_repeated_failures_of_tasks_since_the_checkpoint_count, 0, sizeof(examples) / sizeof(examples[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
