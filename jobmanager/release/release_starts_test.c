#include "jobmanager/release/release_starts.h"

#include "common/base/level.h"

#include <check.h>

enum { NOW_MS = 100000 };

struct example {
    enum weir_job_state state;
    const char *began_with, *stopped_in;
    bool no_checkpoints, has_checkpoint, keeps_checkpoint, has_restarted, is_stuck;
    bool goes_back, has_lost_checkpoint, has_failed_to_stop;
    const char *starts; /* of each: the state, how the job is ended, and "!" if it is stale */
};

static const struct example examples[] = {
    {WEIR_JOB_RUNNING, .starts = "stop/stop /earlier/stop! "},
    {WEIR_JOB_RUNNING, "/began", .starts = "stop/stop /began/rewind /earlier/stop! "},
    {WEIR_JOB_RUNNING, "/earlier", .has_checkpoint = true, .starts = "stop/stop /earlier/stop! "},
    {WEIR_JOB_RESTARTING, "/earlier", .has_checkpoint = true, .starts = "stop/stop /earlier/stop! "},
    {WEIR_JOB_RUNNING, .has_restarted = true, .starts = "stop/stop /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .has_restarted = true, .starts = "/earlier/rewind "},
    {WEIR_JOB_RUNNING, "/earlier", .is_stuck = true, .starts = "/earlier/rewind "},
    {WEIR_JOB_RESTARTING, .starts = "/earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .no_checkpoints = true, .starts = "/earlier/cancel! "},
    {WEIR_JOB_FAILED, "/earlier", .starts = "/earlier/rewind "},
    {WEIR_JOB_FAILED, "/earlier", .has_checkpoint = true, .keeps_checkpoint = true, .starts = "checkpoint/cancel /earlier/cancel! "},
    {WEIR_JOB_CANCELED, "/earlier", .has_checkpoint = true, .starts = "/earlier/cancel! "},
    {WEIR_JOB_FINISHED, "/earlier", "/last", .has_checkpoint = true, .starts = "/last/cancel /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .has_checkpoint = true, .has_lost_checkpoint = true, .starts = "stop/stop /earlier/stop! "},
    {WEIR_JOB_RUNNING, "/earlier", .goes_back = true, .has_checkpoint = true, .starts = "stop/stop /earlier/stop! "},
    {WEIR_JOB_RESTARTING, "/earlier", .goes_back = true, .has_checkpoint = true, .starts = "checkpoint/rewind /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .goes_back = true, .has_checkpoint = true, .is_stuck = true, .starts = "checkpoint/rewind /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .goes_back = true, .has_checkpoint = true, .has_lost_checkpoint = true,
     .starts = "checkpoint/rewind /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .goes_back = true, .has_checkpoint = true, .has_failed_to_stop = true,
     .starts = "checkpoint/rewind /earlier/cancel! "},
    {WEIR_JOB_RUNNING, "/earlier", .goes_back = true, .has_failed_to_stop = true, .starts = "/earlier/rewind "},
    {WEIR_JOB_RUNNING, .goes_back = true, .has_failed_to_stop = true, .starts = "/earlier/cancel! "},
};

START_TEST(the_newest_state_comes_first_and_stale_ones_say_so)
{
    static const char *const ways[] = {[WEIR_RELEASE_BY_STOP] = "stop", [WEIR_RELEASE_BY_CANCEL] = "cancel", [WEIR_RELEASE_BY_REWIND] = "rewind"};
    const struct example *example = &examples[_i];
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_meta_ckpt checkpoint = {.id = 1};
    struct weir_ha_savepoint stop = {.dir = example->stopped_in, .then = WEIR_SAVE_THEN_FINISH, .status = WEIR_SAVE_DONE, .checkpoint_id = 1};
    if (example->has_failed_to_stop) {
        stop = (struct weir_ha_savepoint){.then = WEIR_SAVE_THEN_FINISH, .status = WEIR_SAVE_FAILED, .requested_ms = NOW_MS};
    }
    const struct weir_meta_job job = {.id = weir_arena_strdup(arena, "job"),
                                      .state = weir_job_state_terminal(example->state) ? WEIR_META_FAILED : WEIR_META_LIVE,
                                      .text = weir_arena_strdup(arena, example->keeps_checkpoint ? "the cause" : ""),
                                      .attempt = 1,
                                      .ckpts = &checkpoint,
                                      .nckpts = example->has_checkpoint,
                                      .savepoints = {.items = &stop, .count = example->stopped_in != NULL || example->has_failed_to_stop}};
    const struct weir_jobgraph graph = {.settings = {.checkpoint_interval_ms = !example->no_checkpoints, .start.dir = example->began_with}};
    const struct weir_ckpt_view pending = {.began_ms = NOW_MS - WEIR_RELEASE_FIRST_CHECKPOINT_MS - example->is_stuck};
    const struct weir_ckpt_view completed = {.id = 1}, lost = {.id = 2};
    const struct weir_ckpts_view checkpoints = {.history = &pending, .nhistory = 1, .latest_completed = example->has_checkpoint ? &completed : NULL,
                                                .latest_failed = example->has_lost_checkpoint ? &lost : NULL};
    const struct weir_job_view view = {
        .state = example->state, .restarts = example->has_restarted, .graph = &graph, .checkpoints = example->no_checkpoints ? NULL : &checkpoints};
    struct weir_meta_release releases[] = {{.record = {.status = WEIR_RELEASE_FAILED, .stop_dir = "/never", .start_dir = "/never"}},
                                           {.record = {.status = WEIR_RELEASE_STARTED, .stop_dir = "/earlier", .start_dir = ""}}};
    const struct weir_meta_line line = {.items = releases, .count = 2};

    struct weir_release_starts starts = weir_release_starts_list(&job, &view, &line, example->goes_back, WEIR_LEVEL_NEWEST, NOW_MS, arena);
    const char *text = "";
    for (const struct weir_release_start *start = starts.items; start < starts.items + starts.count; start++) {
        const char *from = start->from == WEIR_RELEASE_FROM_STOP ? "stop" : start->dir != NULL ? start->dir : "checkpoint";
        text = weir_arena_fmt(arena, "%s%s/%s%s ", text, from, ways[start->way], start->is_stale ? "!" : "");
        ck_assert(start->is_stale == (start->twice != NULL)); /* the graph has no sink */
    }
    ck_assert_str_eq(text, example->starts);
    weir_arena_destroy(arena);
}
END_TEST

Suite *release_starts_suite(void);

Suite *release_starts_suite(void)
{
    Suite *suite = suite_create("release_starts");
    TCase *tcase = tcase_create("release_starts");
    tcase_add_loop_test(tcase, the_newest_state_comes_first_and_stale_ones_say_so, 0, sizeof(examples) / sizeof(examples[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
