/* Logs by name, written into a store of named objects that checks what each name stands for. */
#include "taskmanager/io/exactly_once/sink_room_test_kit.h"

enum { OBJECTS_MAX = 4096 };

struct store {
    struct model model; /* first member */
    struct weir_cut_rules rules;
    struct weir_cut objects[OBJECTS_MAX]; /* in the order in which they were first written */
    size_t count;
};

struct store_target {
    struct weir_drain_target base;
    struct store *store;
};

static uint64_t stored_end(const struct store *store)
{
    return store->count == 0 ? 0 : store->objects[store->count - 1].end;
}

/* The oracle: a cut is either one that the store has, or it begins where the last one ends. */
static void put_object(struct store *store, const struct weir_cut *cut)
{
    for (size_t i = store->count; i-- > 0;) {
        if (memcmp(&store->objects[i], cut, sizeof(*cut)) == 0) {
            return;
        }
    }
    WEIR_HOT_ASSERT_EQ(cut->first, stored_end(store));
    WEIR_HOT_ASSERT(store->count < OBJECTS_MAX);
    if (store->count > 0) {
        const struct weir_cut *last = &store->objects[store->count - 1];
        WEIR_HOT_ASSERT(cut->version > last->version);
    }
    store->objects[store->count++] = *cut;
}

static enum weir_rc write_cut(struct weir_drain_target *base, const struct weir_cut *cut,
                              struct weir_cut_reader *reader, struct weir_error *err)
{
    struct store *store = ((struct store_target *)base)->store;
    struct model *model = &store->model;
    struct weir_drain_chunk chunk;
    uint64_t position = cut->first;
    enum weir_rc rc;
    WEIR_HOT_ASSERT(cut->end <= model->canon.len); /* CUT-3 */
    WEIR_HOT_ASSERT(cut->end - cut->first <= store->rules.records_max);
    if (cut->end <= stored_end(store) && chance(model, 30)) {
        put_object(store, cut); /* found, so it is not read */
        return WEIR_OK;
    }
    while ((rc = weir_cut_read(reader, &chunk, err)) == WEIR_OK) {
        for (uint32_t i = 0, from = 0; i < chunk.count; from = chunk.ends[i++], position++) {
            WEIR_HOT_ASSERT_EQ(record_get(chunk.bytes + from, chunk.ends[i] - from), model->canon.items[position]);
        }
        if (chance(model, model->broker.trouble / 10)) {
            return WEIR_AGAIN;
        }
    }
    if (rc != WEIR_END) {
        return rc;
    }
    WEIR_HOT_ASSERT_EQ(position, cut->end);
    put_object(store, cut);
    return chance(model, model->broker.trouble) ? WEIR_AGAIN : WEIR_OK; /* AGAIN: the answer is lost */
}

static struct weir_drain_target *create_target(struct model *model)
{
    static const struct weir_drain_vtable vtable = {.write_cut = write_cut, .destroy = target_destroy};
    struct store_target *target = weir_calloc(1, sizeof(*target));
    target->store = (struct store *)model;
    target->base = (struct weir_drain_target){.vtable = &vtable, .call_ms_max = INT64_MAX, .cuts = target->store->rules};
    target->base.cuts.version = model->attempts * UINT64_C(1000000);
    return &target->base;
}

static void store_init(struct store *store, uint64_t seed, struct weir_cut_rules rules)
{
    model_init(&store->model, seed);
    store->model.calm = true;
    store->model.create_target = create_target;
    store->rules = rules;
    store->count = 0;
    store->model.live = attempt_create(&store->model);
}

static void complete_checkpoint(struct model *model)
{
    ck_assert(prepare(model, model->live));
    decide(model, model->live, true);
    ck_assert(notify(model, model->live));
}

static void drain_all(struct model *model)
{
    struct weir_error err;
    enum weir_rc rc;
    while ((rc = weir_sink_log_drain(model->live->log, &err)) == WEIR_AGAIN) {
        ck_assert(go_on(model, model->live));
    }
    ck_assert_int_eq(rc, WEIR_OK);
    ck_assert_uint_eq(stored_end((struct store *)model), model->canon.len);
}

/* The live attempt becomes the zombie. */
static void restart(struct model *model)
{
    decide(model, model->live, chance(model, 50));
    attempt_end(&model->zombie, true);
    model->zombie = model->live;
    model->live = attempt_create(model);
    ck_assert(model->committed == 0 || restore(model, model->live));
}

static void take_random_step(struct model *model)
{
    uint64_t dice = weir_rand_below(&model->rand, 100);
    weir_clock_virtual_advance(&model->kit.clock, 1000000);
    if (dice < 30) {
        ck_assert(append_some(model, model->live));
    } else if (dice < 50) {
        ck_assert(prepare(model, model->live));
    } else if (dice < 70) {
        decide(model, model->live, chance(model, 80));
        ck_assert(chance(model, 20) || notify(model, model->live));
    } else if (dice < 85) {
        ck_assert(drain_some(model, model->live, 5));
    } else if (dice < 90 && model->zombie != NULL) {
        (void)drain_some(model, model->zombie, 5);
    } else if (dice < 93) {
        weir_sink_log_end_cut(model->live->log);
    } else if (dice < 97) {
        restart(model);
    } else { /* an attempt that only drains, after which the job goes on from the same checkpoint */
        restart(model);
        drain_all(model);
        restart(model);
    }
}

START_TEST(every_record_has_one_name_whatever_happens)
{
    struct store store;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        const struct weir_cut_rules rules = {
            .records_max = 3 * seed, .bytes_max = 2000, .age_ms = (int64_t)(seed % 4) * 10, .backlog_max = (uint32_t)(seed % 3)};
        store_init(&store, seed, rules);
        for (int i = 0; i < 120; i++) {
            take_random_step(&store.model);
        }
        complete_checkpoint(&store.model);
        drain_all(&store.model);
        restart(&store.model); /* it died before it could say that it had finished */
        drain_all(&store.model);
        model_fini(&store.model);
    }
}
END_TEST

/* (SINKLOG-15) The disk is so tight that drained segments are replaced by marks all the time. */
START_TEST(every_record_has_one_name_though_drained_segments_are_freed)
{
    struct store store;
    struct model *model = &store.model;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        const struct weir_cut_rules rules = {
            .records_max = 3 * seed, .bytes_max = 2000, .age_ms = (int64_t)(seed % 4) * 10, .backlog_max = (uint32_t)(seed % 3)};
        store_init(&store, seed, rules);
        for (int i = 0; i < 120; i++) {
            take_random_step(model);
            free_under_pressure(model, model->live);
        }
        complete_checkpoint(model);
        drain_all(model);
        free_under_pressure(model, model->live);
        ck_assert_uint_eq(shared_bytes(model), 0);
        restart(model);
        drain_all(model);
        model_fini(model);
    }
}
END_TEST

static const struct weir_cut_rules by_the_minute = {.records_max = UINT64_MAX, .bytes_max = UINT64_MAX, .age_ms = 60000};

START_TEST(a_cut_spans_checkpoints_and_may_exceed_the_logs_limit)
{
    struct store store;
    struct model *model = &store.model;
    store_init(&store, 1, by_the_minute);
    for (int i = 0; i < 20; i++) {
        ck_assert(append_some(model, model->live));
        complete_checkpoint(model);
        ck_assert(drain_some(model, model->live, PUMP_MAX));
        weir_clock_virtual_advance(&model->kit.clock, 3000000000);
    }
    ck_assert_uint_eq(store.count, 0);
    ck_assert_uint_gt(weir_sink_log_progress(model->live->log).held_bytes, model->options.bytes_max);
    complete_checkpoint(model); /* without new records */
    ck_assert(weir_sink_log_progress(model->live->log).full);
    ck_assert(drain_some(model, model->live, PUMP_MAX));
    ck_assert_uint_eq(store.count, 1);
    ck_assert_uint_eq(stored_end(&store), model->canon.len);
    model_fini(model);
}
END_TEST

START_TEST(a_barrier_ends_the_open_cut_when_room_is_short) /* SINKLOG-14 */
{
    struct store store;
    struct model *model = &store.model;
    int64_t wait_ms;
    store_init(&store, 1, by_the_minute);
    model->kit.settings.checkpoint_interval_ms = 1000;
    weir_fs_sim_set_size(model->fs, 40000);
    while (!weir_sink_log_holds_input(model->live->log, &wait_ms)) {
        ck_assert(append_some(model, model->live));
        (void)attempt_work(model->live);
    }
    ck_assert_uint_gt(weir_fs_space_of(model->fs, root).free_bytes, 2 * weir_sink_log_progress(model->live->log).held_bytes);
    complete_checkpoint(model);
    ck_assert(drain_some(model, model->live, PUMP_MAX));
    ck_assert_uint_eq(stored_end(&store), model->canon.len);
    watch_disk(model, model->live);
    ck_assert(!weir_sink_log_holds_input(model->live->log, &wait_ms));
    model_fini(model);
}
END_TEST

START_TEST(records_that_are_computed_anew_get_other_names)
{
    struct store store;
    struct model *model = &store.model;
    store_init(&store, 2, by_the_minute);
    for (int i = 0; i < 2; i++) {
        ck_assert(append_some(model, model->live));
        complete_checkpoint(model);
        restart(model);
    }
    drain_all(model);
    ck_assert_uint_eq(store.count, 2);
    ck_assert_uint_ne(store.objects[0].origin, store.objects[1].origin);
    model_fini(model);

    char name[WEIR_CUT_NAME_MAX]; /* names outlive releases */
    weir_cut_name(&(struct weir_cut){.first = 1200, .end = 1700, .origin = 0xabc}, name);
    ck_assert_str_eq(name, "0000000000000abc-1200-500");
}
END_TEST

Suite *sink_cuts_suite(void);
Suite *sink_cuts_suite(void)
{
    Suite *suite = suite_create("sink_cuts");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, every_record_has_one_name_whatever_happens);
    tcase_add_test(tc, a_cut_spans_checkpoints_and_may_exceed_the_logs_limit);
    tcase_add_test(tc, every_record_has_one_name_though_drained_segments_are_freed);
    tcase_add_test(tc, a_barrier_ends_the_open_cut_when_room_is_short);
    tcase_add_test(tc, records_that_are_computed_anew_get_other_names);
    suite_add_tcase(suite, tc);
    return suite;
}
