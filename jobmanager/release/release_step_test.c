/* The steps of a release together with the replicated state, whose records all pass through the codec. */
#include "jobmanager/release/release_step.h"

#include "common/base/mem.h"

#include <check.h>
#include <stdio.h>

struct world {
    struct weir_meta *meta;
    uint64_t epoch;
    uint32_t starts; /* of new jobs by a step */
};

static bool apply_bytes(struct world *world, const struct weir_buf *bytes)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_ha_record record;
    struct weir_error err;
    ck_assert_int_eq(weir_ha_decode(weir_buf_slice(bytes), arena, &record, &err), WEIR_OK);
    bool counted = weir_meta_apply(world->meta, &record) != WEIR_META_IGNORED;
    weir_arena_destroy(arena);
    return counted;
}

/* Each record is applied twice, and the second time it must do nothing. */
static bool apply(struct world *world, struct weir_ha_record record)
{
    struct weir_buf bytes = {0};
    record.epoch = world->epoch;
    weir_ha_encode(&record, &bytes);
    bool counted = apply_bytes(world, &bytes);
    ck_assert(!apply_bytes(world, &bytes));
    weir_buf_fini(&bytes);
    return counted;
}

/* The next leader knows only a snapshot, and that must make the same snapshot again. */
static void change_leader(struct world *world)
{
    struct weir_buf before = {0}, after = {0};
    struct weir_error err;
    weir_meta_snapshot(world->meta, &before);
    ck_assert_msg(weir_meta_restore(world->meta, weir_buf_slice(&before), &err) == WEIR_OK, "%s", err.text);
    weir_meta_snapshot(world->meta, &after);
    ck_assert(weir_slice_eq(weir_buf_slice(&before), weir_buf_slice(&after)));
    weir_buf_fini(&before);
    weir_buf_fini(&after);
    world->epoch++;
    ck_assert(apply(world, (struct weir_ha_record){.kind = WEIR_HA_LEADER, .job_id = "", .u.leader.node = "n"}));
}

static const struct weir_meta_job *job_of(const struct world *world, const char *id)
{
    return weir_meta_job(world->meta, weir_slice_str(id));
}

static const struct weir_ha_release *release_of(const struct world *world, const char *id)
{
    return weir_meta_releases_of_job(weir_meta_releases(world->meta), id);
}

static struct weir_ha_record submission(const char *id)
{
    return (struct weir_ha_record){.kind = WEIR_HA_SUBMIT, .job_id = id, .u.submit = {.name = "totals", .graph = weir_slice_str(id)}};
}

static bool set_state(struct world *world, const char *id, enum weir_meta_state state)
{
    return apply(world, (struct weir_ha_record){
        .kind = WEIR_HA_JOB_STATE, .job_id = id, .u.job_state = {.state = state, .attempt = job_of(world, id)->attempt, .text = ""}});
}

static bool drop(struct world *world, const char *id)
{
    return apply(world, (struct weir_ha_record){.kind = WEIR_HA_JOB_DROP, .job_id = id});
}

static bool open_with(struct world *world, uint32_t number, const char *old, const char *id, enum weir_release_way way, struct weir_slice graph)
{
    return apply(world, (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .job_id = old, .u.release = {
        .number = number, .name = "totals", .old_job_id = old, .job_id = id, .way = way, .stop_dir = "/s", .text = "text", .graph = graph}});
}

static bool open_release(struct world *world, uint32_t number, const char *old, const char *id, enum weir_release_way way)
{
    return open_with(world, number, old, id, way, weir_slice_str(id));
}

static bool checkpoint(struct world *world, const char *savepoint)
{
    uint64_t id = job_of(world, "old")->last_ckpt_id + 1;
    return apply(world, (struct weir_ha_record){.kind = WEIR_HA_CKPT_BEGIN, .job_id = "old", .u.ckpt_begin = {.attempt = 1, .id = id}}) &&
           apply(world, (struct weir_ha_record){
               .kind = WEIR_HA_CKPT_COMPLETE, .job_id = "old", .u.ckpt_complete = {.attempt = 1, .id = id, .path = "p", .savepoint = savepoint}});
}

static struct world begin(uint32_t level)
{
    struct world world = {.meta = weir_meta_create()};
    change_leader(&world);
    ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_LEVEL, .job_id = "", .u.level.level = level}));
    ck_assert(apply(&world, submission("old")));
    ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_ATTEMPT, .job_id = "old", .u.attempt.attempt = 1}));
    return world;
}

/* What the leader would propose now. False: nothing. The record borrows from the state and from `why`. */
static bool decide(struct world *world, struct weir_ha_record *record, struct weir_error *why)
{
    const struct weir_ha_release *release = release_of(world, "new");
    const struct weir_meta_job *old = job_of(world, "old");
    switch (release->status == WEIR_RELEASE_OPEN ? weir_release_step_next(release, old, why) : WEIR_RELEASE_STEP_WAIT) {
    case WEIR_RELEASE_STEP_WAIT:
        return false;
    case WEIR_RELEASE_STEP_END_OLD:
        *record = weir_release_step_ending(release, old);
        break;
    case WEIR_RELEASE_STEP_START:
        *record = submission("new");
        break;
    case WEIR_RELEASE_STEP_FAIL:
        *record = weir_release_step_failing(release, why->text);
        break;
    }
    return true;
}

enum mishap { NO_MISHAP, CHECKPOINT, SAVEPOINT_FAILS, OTHER_SAVEPOINT, USER_CANCELS, JOB_FAILS, RIVAL, MISHAP_COUNT };

static bool close_savepoint(struct world *world, enum weir_save_status status)
{
    const struct weir_ha_savepoint *request = weir_meta_savepoints_open(&job_of(world, "old")->savepoints);
    struct weir_ha_record record = {.kind = WEIR_HA_SAVEPOINT, .job_id = "old", .u.savepoint = request != NULL ? *request : (struct weir_ha_savepoint){0}};
    record.u.savepoint.status = status;
    record.u.savepoint.failure = status == WEIR_SAVE_FAILED ? "disk full" : "";
    return request != NULL && apply(world, record);
}

/* The old job does the next thing that it owes. */
static bool old_job_goes_on(struct world *world)
{
    const struct weir_meta_job *old = job_of(world, "old");
    const struct weir_ha_savepoint *request = weir_meta_savepoints_open(&old->savepoints);
    const struct weir_ha_savepoint *stop = weir_meta_savepoints_stop(&old->savepoints);
    if (request != NULL && request->status == WEIR_SAVE_TAKEN) {
        return close_savepoint(world, WEIR_SAVE_DONE);
    }
    if (old->state == WEIR_META_CANCELLING) {
        return set_state(world, "old", stop == NULL ? WEIR_META_CANCELED : stop->status == WEIR_SAVE_DONE ? WEIR_META_FINISHED : WEIR_META_FAILED);
    }
    return request != NULL && checkpoint(world, request->id);
}

/* Returns true if it has kept the release from starting for certain. */
static bool happen(struct world *world, enum mishap mishap)
{
    bool is_open = release_of(world, "new")->status == WEIR_RELEASE_OPEN;
    const struct weir_ha_savepoint other = {.id = "other", .dir = "/o", .failure = ""};
    if (mishap == CHECKPOINT) {
        return checkpoint(world, NULL) && release_of(world, "new")->way == WEIR_RELEASE_BY_REWIND;
    }
    if (mishap == SAVEPOINT_FAILS) {
        return close_savepoint(world, WEIR_SAVE_FAILED);
    }
    if (mishap == OTHER_SAVEPOINT && release_of(world, "new")->way == WEIR_RELEASE_BY_STOP) {
        (void)apply(world, (struct weir_ha_record){.kind = WEIR_HA_SAVEPOINT, .job_id = "old", .u.savepoint = other});
    } else if (mishap == USER_CANCELS && is_open) {
        ck_assert(apply(world, weir_release_step_failing(release_of(world, "new"), "cancelled")));
        (void)set_state(world, "old", WEIR_META_CANCELLING);
        return true;
    } else if (mishap == JOB_FAILS) {
        const struct weir_ha_savepoint *stop = weir_meta_savepoints_stop(&job_of(world, "old")->savepoints);
        bool is_saved = stop != NULL && stop->status == WEIR_SAVE_DONE;
        return set_state(world, "old", WEIR_META_FAILED) && !is_saved && release_of(world, "new")->way == WEIR_RELEASE_BY_STOP;
    } else if (mishap == RIVAL) {
        ck_assert(!apply(world, submission("rival")));
    }
    return false;
}

/* The mishap comes between the leader's decision and its record. If the leader dies in a turn, its
 * record is lost, or it is committed and the leader never hears of that. */
static void play(enum weir_release_way way, enum mishap mishap, uint32_t mishap_turn, uint32_t death_turn, bool is_lost)
{
    enum { TURNS = 12 };
    struct world world = begin(WEIR_LEVEL_0_4);
    bool is_prevented = false;
    ck_assert(open_release(&world, 2, "old", "new", way));
    for (uint32_t turn = 0; turn < TURNS; turn++) {
        struct weir_ha_record record = {0};
        struct weir_buf proposal = {0};
        struct weir_error why;
        if (decide(&world, &record, &why)) {
            record.epoch = world.epoch;
            weir_ha_encode(&record, &proposal);
        }
        is_prevented |= turn == mishap_turn && happen(&world, mishap);
        if (turn == death_turn && is_lost) {
            change_leader(&world);
        }
        if (proposal.len == 0) {
            (void)old_job_goes_on(&world);
        } else if (apply_bytes(&world, &proposal) && record.kind == WEIR_HA_SUBMIT) {
            world.starts++;
        }
        if (turn == death_turn && !is_lost) {
            change_leader(&world);
        }
        weir_buf_fini(&proposal);
    }
    const struct weir_meta_job *old = job_of(&world, "old");
    ck_assert_int_eq(release_of(&world, "new")->status, is_prevented ? WEIR_RELEASE_FAILED : WEIR_RELEASE_STARTED);
    ck_assert_uint_eq(world.starts, !is_prevented);
    ck_assert(is_prevented == (job_of(&world, "new") == NULL));
    ck_assert(!apply(&world, submission("new")));
    if (is_prevented && (mishap == CHECKPOINT || (mishap == SAVEPOINT_FAILS && old->nckpts == 0))) {
        ck_assert_int_eq(old->state, WEIR_META_LIVE);
    } else {
        ck_assert(weir_meta_terminal(old->state));
    }
    if (!is_prevented && way == WEIR_RELEASE_BY_STOP) {
        ck_assert_int_eq(weir_meta_savepoints_stop(&old->savepoints)->status, WEIR_SAVE_DONE);
        ck_assert_uint_eq(weir_meta_savepoints_stop(&old->savepoints)->checkpoint_id, weir_meta_ckpt_newest(old)->id);
    }
    weir_meta_destroy(world.meta);
}

START_TEST(each_mishap_and_a_death_at_every_step_end_in_one_outcome)
{
    for (enum mishap mishap = NO_MISHAP; mishap < MISHAP_COUNT; mishap++) {
        for (uint32_t turns = 0; turns < 7 * 9; turns++) {
            play((enum weir_release_way)_i, mishap, turns % 7, turns / 7, false);
            play((enum weir_release_way)_i, mishap, turns % 7, turns / 7, true);
        }
    }
}
END_TEST

START_TEST(a_release_counts_only_in_its_turn)
{
    struct world early = begin(WEIR_LEVEL_0_3), world = begin(WEIR_LEVEL_0_4);
    ck_assert(!open_release(&early, 2, "old", "new", WEIR_RELEASE_BY_STOP));
    ck_assert(!open_release(&world, 3, "old", "new", WEIR_RELEASE_BY_STOP));
    ck_assert(!open_release(&world, 2, "unknown", "new", WEIR_RELEASE_BY_STOP));
    ck_assert(open_release(&world, 2, "old", "new", WEIR_RELEASE_BY_CANCEL));
    ck_assert(!open_release(&world, 2, "old", "second", WEIR_RELEASE_BY_STOP));
    ck_assert(!open_release(&world, 3, "old", "second", WEIR_RELEASE_BY_STOP));
    ck_assert(set_state(&world, "old", WEIR_META_FAILED));
    ck_assert(apply(&world, submission("new")));
    ck_assert(set_state(&world, "new", WEIR_META_FAILED));
    ck_assert(!open_release(&world, 3, "old", "second", WEIR_RELEASE_BY_STOP));
    ck_assert(apply(&world, submission("rival")));
    ck_assert(!open_release(&world, 3, "new", "second", WEIR_RELEASE_BY_STOP));
    weir_meta_destroy(early.meta);
    weir_meta_destroy(world.meta);
}
END_TEST

START_TEST(a_line_keeps_its_current_release_and_ends_with_its_last_job)
{
    struct world world = begin(WEIR_LEVEL_0_4);
    const struct weir_meta_releases *releases = weir_meta_releases(world.meta);
    ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .job_id = "old", .u.release = {
        .number = 1, .status = WEIR_RELEASE_STARTED, .name = "totals", .job_id = "old", .text = "first"}}));
    for (uint32_t number = 2; number < 30; number++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "job-%u", number);
        ck_assert(open_release(&world, number, "old", id, WEIR_RELEASE_BY_STOP));
        ck_assert(apply(&world, weir_release_step_failing(release_of(&world, id), "no")));
    }
    ck_assert_uint_eq(releases->count, WEIR_META_RELEASES_MAX);
    ck_assert_ptr_null(release_of(&world, "job-20"));
    ck_assert(open_release(&world, 30, "old", "new", WEIR_RELEASE_BY_CANCEL));
    ck_assert(set_state(&world, "old", WEIR_META_FAILED));
    ck_assert(apply(&world, submission("new")));
    ck_assert(drop(&world, "old"));
    change_leader(&world);
    ck_assert_str_eq(release_of(&world, "old")->text, "first");
    ck_assert(weir_slice_eq_str(release_of(&world, "old")->graph, "old"));
    ck_assert(set_state(&world, "new", WEIR_META_FAILED));
    ck_assert(drop(&world, "new"));
    ck_assert_uint_eq(releases->nlines + releases->count + releases->bytes, 0);
    weir_meta_destroy(world.meta);
}
END_TEST

START_TEST(a_release_whose_old_job_is_forgotten_fails_and_leaves_nothing)
{
    struct world world = begin(WEIR_LEVEL_0_4);
    struct weir_ha_record record;
    struct weir_error why;
    ck_assert(open_release(&world, 2, "old", "new", WEIR_RELEASE_BY_CANCEL));
    ck_assert(set_state(&world, "old", WEIR_META_FAILED));
    ck_assert(drop(&world, "old"));
    change_leader(&world);
    ck_assert(decide(&world, &record, &why) && apply(&world, record));
    ck_assert_uint_eq(weir_meta_releases(world.meta)->nlines, 0);
    ck_assert(apply(&world, submission("rival")));
    weir_meta_destroy(world.meta);
}
END_TEST

START_TEST(a_line_of_large_releases_keeps_fewer)
{
    struct world world = begin(WEIR_LEVEL_0_4);
    const size_t bytes = WEIR_META_RELEASES_BYTES_MAX / 8;
    void *graph = weir_calloc(1, bytes);
    for (uint32_t number = 2; number < 12; number++) {
        char id[16];
        (void)snprintf(id, sizeof(id), "job-%u", number);
        ck_assert(open_with(&world, number, "old", id, WEIR_RELEASE_BY_STOP, weir_slice(graph, bytes)));
        ck_assert(apply(&world, weir_release_step_failing(release_of(&world, id), "no")));
        ck_assert_uint_le(weir_meta_releases(world.meta)->bytes, WEIR_META_RELEASES_BYTES_MAX);
    }
    ck_assert_ptr_nonnull(release_of(&world, "old"));
    weir_free(graph);
    weir_meta_destroy(world.meta);
}
END_TEST

/* RELEASE-6 */
START_TEST(the_newest_pruned_jobs_survive_a_snapshot)
{
    struct world world = begin(WEIR_LEVEL_0_15);
    ck_assert(open_release(&world, 2, "old", "new", WEIR_RELEASE_BY_STOP));
    ck_assert(apply(&world, weir_release_step_failing(release_of(&world, "new"), "no")));
    for (uint32_t i = 0; i <= WEIR_META_PRUNED_MAX; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "job-%u", i);
        const struct weir_ha_release joining = {.status = WEIR_RELEASE_ASSIGN, .job_id = "old", .project = "shop"};
        ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .job_id = "old", .u.release = joining}));
        const struct weir_ha_release pruning = {.status = WEIR_RELEASE_ASSIGN, .job_id = "old", .project = "", .name = name, .stop_dir = "/s"};
        ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .job_id = "old", .u.release = pruning}));
    }
    change_leader(&world);
    ck_assert_ptr_null(weir_meta_releases_pruned(weir_meta_releases(world.meta), "job-0"));
    ck_assert_str_eq(weir_meta_releases_pruned(weir_meta_releases(world.meta), "job-1")->savepoint, "/s");
    weir_meta_destroy(world.meta);
}
END_TEST

enum after_copy { ENDS_WELL, CHECKPOINTS_AGAIN, CANNOT_DRAIN, AFTER_COPY_COUNT };

START_TEST(the_copy_of_a_checkpoint_counts_only_if_it_is_the_last_and_was_drained)
{
    struct world world = begin(WEIR_LEVEL_0_6);
    struct weir_ha_record record;
    struct weir_error why;
    ck_assert(checkpoint(&world, NULL));
    ck_assert(apply(&world, (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .job_id = "old", .u.release = {
        .number = 2, .name = "totals", .old_job_id = "old", .job_id = "new", .way = WEIR_RELEASE_BY_REWIND, .checkpoint_id = 1}}));
    change_leader(&world);
    ck_assert(decide(&world, &record, &why) && record.kind == WEIR_HA_JOB_STATE);
    ck_assert(_i != CHECKPOINTS_AGAIN || checkpoint(&world, NULL)); /* before the cancel is committed */
    ck_assert(apply(&world, record) == (_i != CHECKPOINTS_AGAIN));
    if (_i == CANNOT_DRAIN) {
        ck_assert(apply(&world, (struct weir_ha_record){
            .kind = WEIR_HA_JOB_STATE, .job_id = "old", .u.job_state = {.state = WEIR_META_FAILED, .attempt = 1, .text = "refused"}}));
    } else if (_i == ENDS_WELL) {
        ck_assert(set_state(&world, "old", WEIR_META_CANCELED));
    }
    ck_assert(decide(&world, &record, &why) && apply(&world, record));
    ck_assert_int_eq(release_of(&world, "new")->status, _i == ENDS_WELL ? WEIR_RELEASE_STARTED : WEIR_RELEASE_FAILED);
    ck_assert((job_of(&world, "old")->state == WEIR_META_LIVE) == (_i == CHECKPOINTS_AGAIN));
    weir_meta_destroy(world.meta);
}
END_TEST

Suite *release_step_suite(void);

Suite *release_step_suite(void)
{
    Suite *suite = suite_create("release_step");
    TCase *tcase = tcase_create("release_step");
    tcase_add_loop_test(tcase, the_copy_of_a_checkpoint_counts_only_if_it_is_the_last_and_was_drained, 0, AFTER_COPY_COUNT);
    tcase_add_loop_test(tcase, each_mishap_and_a_death_at_every_step_end_in_one_outcome, WEIR_RELEASE_BY_STOP, WEIR_RELEASE_BY_REWIND + 1);
    tcase_add_test(tcase, a_release_counts_only_in_its_turn);
    tcase_add_test(tcase, a_line_keeps_its_current_release_and_ends_with_its_last_job);
    tcase_add_test(tcase, a_release_whose_old_job_is_forgotten_fails_and_leaves_nothing);
    tcase_add_test(tcase, a_line_of_large_releases_keeps_fewer);
    tcase_add_test(tcase, the_newest_pruned_jobs_survive_a_snapshot);
    suite_add_tcase(suite, tcase);
    return suite;
}
