/*
 * Compares a table's life with a model through random events, checkpoints and restores. The model
 * keeps the flags that checkpoints store, updates them as releases up to 0.14 do, and writes its own
 * bytes. It alone decides which events are possible, so an assertion that is too strict fails here.
 */
#include "taskmanager/connectors/cdc/cdc_life.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/base/rand.h"
#include "taskmanager/connectors/cdc/cdc_state.h"

#include <check.h>

enum { SEEDS = 100, STEPS = 500, TABLE_ID = 1, HASH = 7, MARK = 8 };
enum { NEW, WAITING, LOADING, COMPLETE };
enum stage { FIRST, MAPPED, PRINTED, WRITERS, READY, GOAL };

struct model {
    uint8_t phase;
    enum stage stage;
    const char *reason;
    bool rewrites, is_held, was_complete, is_comparable, misses_values;
    uint64_t shape, hash, mark, reload_heard;
    uint64_t former_shape, former_hash, former_mark;
};

struct rig {
    struct weir_rand rand;
    struct model model;
    struct weir_cdc_table table;
    bool is_open;   /* the log is open, so the reader's events may happen */
    bool is_forged; /* it began with flags that no release may have stored */
    uint64_t seed;
    uint32_t step;
    uint32_t seen[WEIR_LIFE_COMPLETE + 1]; /* for each state, a bit for each health */
};

static bool one_in(struct rig *rig, uint64_t count)
{
    return weir_rand_below(&rig->rand, count) == 0;
}

/* --- the model ---------------------------------------------------------------------------------- */

static void set_phase(struct model *model, uint8_t phase)
{
    model->phase = phase;
    model->stage = FIRST;
}

static void end_generation(struct model *model)
{
    set_phase(model, COMPLETE);
    model->was_complete = model->is_comparable = true;
    model->reason = model->rewrites ? model->reason : "";
}

static void put_zeros(struct weir_buf *out, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        weir_buf_put_u8(out, 0);
    }
}

/* A state whose place, descent, verifications, load, stamp and rejections are all empty. */
static void encode_model(const struct model *model, uint8_t version, struct weir_buf *out)
{
    enum { PLACE = 35, DESCENT = 25, VERIFICATIONS = 4, KEEPS_ROWS = 1, LOAD = 26, PARTS = 1, STAMP = 8, REJECTIONS = 8 };
    weir_buf_put_u8(out, version);
    put_zeros(out, PLACE + (version >= 2 ? DESCENT : 0U) + (version >= 3 ? VERIFICATIONS : 0U));
    weir_buf_put_u32(out, 1);
    weir_buf_put_u64(out, TABLE_ID);
    weir_buf_put_u64(out, model->shape);
    weir_buf_put_u8(out, model->phase);
    put_zeros(out, KEEPS_ROWS + LOAD + (version >= 2 ? PARTS : 0U));
    weir_buf_put_u64(out, model->hash);
    weir_buf_put_u64(out, model->mark);
    weir_buf_put_u64(out, model->reload_heard);
    put_zeros(out, version >= 2 ? STAMP : 0);
    if (version >= 3) {
        weir_buf_put_bytes(out, weir_slice_str(model->reason));
        put_zeros(out, REJECTIONS);
        weir_buf_put_u8(out, model->rewrites);
        weir_buf_put_u8(out, model->misses_values);
    }
    if (version >= 4) {
        weir_buf_put_u8(out, model->is_held);
        weir_buf_put_u8(out, model->was_complete);
        weir_buf_put_u8(out, model->is_comparable);
        weir_buf_put_u64(out, model->former_shape);
        weir_buf_put_u64(out, model->former_hash);
        weir_buf_put_u64(out, model->former_mark);
    }
}

static void restore_model(struct model *model, uint8_t version, uint64_t shape, bool reloads)
{
    model->stage = FIRST;
    if (version < 3) {
        model->reason = "";
        model->rewrites = false;
        model->misses_values = true;
    }
    if (version < 4) {
        model->was_complete = model->is_comparable = model->phase == COMPLETE;
        model->former_shape = model->former_hash = model->former_mark = 0;
    }
    if (shape == model->shape) {
        return;
    }
    if (reloads && model->phase == COMPLETE && !model->misses_values && !model->rewrites) {
        model->former_shape = model->shape;
        model->former_hash = model->hash;
        model->former_mark = model->mark;
    }
    model->misses_values = false;
    model->shape = shape;
    model->phase = reloads || model->phase == LOADING ? WAITING : model->phase;
    model->hash = model->mark = 0;
    model->reason = model->is_held ? model->reason : "";
}

static void forget_model(struct model *model)
{
    const struct model old = *model;
    *model = (struct model){.reason = "", .shape = old.shape, .was_complete = old.was_complete};
    if (old.is_held) {
        model->phase = WAITING;
        model->is_held = true;
        model->reload_heard = old.reload_heard;
        model->reason = old.reason;
    }
}

/* --- the comparison ----------------------------------------------------------------------------- */

static void expect(const struct rig *rig, bool holds, const char *what)
{
    if (!holds) {
        ck_abort_msg("seed %u, step %u: %s", (unsigned)rig->seed, rig->step, what);
    }
}

#define EXPECT(condition) expect(rig, condition, #condition)

static enum weir_cdc_life_state state_of(const struct model *model)
{
    static const enum weir_cdc_life_state states[][GOAL + 1] = {
        [NEW] = {WEIR_LIFE_NEW},
        [WAITING] = {WEIR_LIFE_DUE, WEIR_LIFE_MAPPED, WEIR_LIFE_FINGERPRINTED, WEIR_LIFE_AWAITS_WRITERS, WEIR_LIFE_WRITERS_ENDED,
                     WEIR_LIFE_BEGINNING},
        [LOADING] = {[FIRST] = WEIR_LIFE_READING, [READY] = WEIR_LIFE_CHUNKS_READ, [GOAL] = WEIR_LIFE_ENDING},
        [COMPLETE] = {WEIR_LIFE_COMPLETE}};
    return model->is_held ? WEIR_LIFE_HELD : states[model->phase][model->stage];
}

/* Nothing is held before version 4. */
static uint8_t oldest_version(const struct model *model)
{
    return model->is_held ? 4 : 1;
}

static void compare_bytes(struct rig *rig, uint8_t version)
{
    static const uint32_t levels[] = {WEIR_LEVEL_0_8, WEIR_LEVEL_0_9, WEIR_LEVEL_0_12, WEIR_LEVEL_0_13};
    struct weir_buf expected = {0}, written = {0};
    encode_model(&rig->model, version, &expected);
    weir__cdc_state_encode(&(struct weir_cdc_state){.tables = &rig->table, .ntables = 1}, levels[version - 1], &written);
    EXPECT(weir_slice_eq(weir_buf_slice(&written), weir_buf_slice(&expected)));
    weir_buf_fini(&written);
    weir_buf_fini(&expected);
}

static void compare(struct rig *rig)
{
    const struct model *model = &rig->model;
    const struct weir_cdc_life *life = &rig->table.life;
    bool is_waiting = model->phase == WAITING;
    EXPECT(life->state == state_of(model));
    EXPECT(weir__cdc_life_takes_changes(life) == (model->phase >= LOADING));
    EXPECT(weir__cdc_life_is_paused(life) == (model->reason[0] != '\0'));
    EXPECT(weir__cdc_life_is_watched(life) == (model->phase >= LOADING || (is_waiting && model->stage != FIRST)));
    EXPECT(weir__cdc_life_needs_end(life) == (model->stage == READY));
    EXPECT(weir__cdc_life_is_catching_up(life) == (model->stage == GOAL));
    EXPECT(weir__cdc_life_is_preparing(life) == (is_waiting && !model->is_held && model->stage != GOAL));
    compare_bytes(rig, 4);
    rig->seen[life->state] |= 1U << life->health;
}

/* --- events, each applied to both --------------------------------------------------------------- */

static void reload(struct rig *rig)
{
    set_phase(&rig->model, WAITING);
    weir__cdc_life_reload(&rig->table.life);
}

static void note_pause(struct rig *rig, const char *why)
{
    EXPECT(weir__cdc_life_pause(&rig->table.life, why) == (rig->model.reason[0] == '\0'));
    rig->model.reason = why;
}

static void empty(struct rig *rig)
{
    end_generation(&rig->model);
    weir__cdc_life_empty(&rig->table.life);
}

static void end_hold(struct rig *rig)
{
    if (rig->model.is_held) {
        rig->model.is_held = false;
        rig->model.reason = "";
        weir__cdc_life_release(&rig->table.life);
    }
}

static void pass_gap(struct rig *rig)
{
    struct model *model = &rig->model;
    bool holds = !one_in(rig, 3);
    model->is_held = holds && model->was_complete;
    model->former_shape = model->former_hash = model->former_mark = 0;
    set_phase(model, WAITING);
    EXPECT(weir__cdc_life_gap(&rig->table.life, holds, "gap") == (model->is_held && model->reason[0] == '\0'));
    model->reason = model->is_held ? "gap" : model->reason;
    rig->is_open = false;
}

static void reject(struct rig *rig)
{
    if (rig->model.phase >= LOADING) {
        reload(rig);
    }
    note_pause(rig, "rejected");
    rig->model.rewrites = true;
    weir__cdc_life_reject(&rig->table.life);
}

static void misfit(struct rig *rig)
{
    if (one_in(rig, 2)) {
        note_pause(rig, "misfit");
    }
    reload(rig);
}

static void advance_waiting(struct rig *rig)
{
    struct model *model = &rig->model;
    struct weir_cdc_life *life = &rig->table.life;
    if (model->stage == GOAL) {
        model->is_comparable = false;
        set_phase(model, LOADING);
        weir__cdc_life_begin_load(life);
    } else if (model->stage == FIRST && one_in(rig, 2)) { /* the database needs no looks */
        model->stage = WRITERS;
        weir__cdc_life_described(life);
    } else {
        static void (*const events[])(struct weir_cdc_life *) = {[FIRST] = weir__cdc_life_mapped,
                                                                 [MAPPED] = weir__cdc_life_fingerprinted,
                                                                 [PRINTED] = weir__cdc_life_described,
                                                                 [WRITERS] = weir__cdc_life_writers_ended,
                                                                 [READY] = weir__cdc_life_end_found};
        events[model->stage++](life);
    }
}

/* The next step towards a complete and healthy table. */
static void advance(struct rig *rig)
{
    struct model *model = &rig->model;
    struct weir_cdc_life *life = &rig->table.life;
    if (model->phase == WAITING && !model->is_held) {
        advance_waiting(rig);
    } else if (model->phase == LOADING && model->stage == GOAL) {
        end_generation(model);
        weir__cdc_life_end_load(life);
    } else if (model->phase == LOADING) {
        (model->stage == FIRST ? weir__cdc_life_chunks_read : weir__cdc_life_end_found)(life);
        model->stage = model->stage == FIRST ? READY : GOAL;
    } else if (model->phase == COMPLETE && model->rewrites && one_in(rig, 2)) {
        model->reason = "";
        model->rewrites = false;
        weir__cdc_life_accept(life);
    }
}

static void open_log(struct rig *rig)
{
    struct model *model = &rig->model;
    struct weir_cdc_life *life = &rig->table.life;
    if (model->former_shape != 0 && !one_in(rig, 3)) {
        model->phase = COMPLETE;
        if (rig->is_forged) { /* in any other life, these are set already */
            model->was_complete = model->is_comparable = true;
        }
        weir__cdc_life_skip_reload(life);
    }
    model->stage = FIRST;
    weir__cdc_life_reconnect(life);
    if (one_in(rig, 8)) {
        misfit(rig);
    }
    compare(rig);
    model->former_shape = 0;
    weir__cdc_life_drop_former(life);
    if (model->phase == NEW) {
        (one_in(rig, 2) ? reload : empty)(rig);
    }
    rig->is_open = true;
}

/* Restores the model's bytes into a job whose table has this shape. */
static enum weir_rc decode(struct rig *rig, uint8_t version, uint64_t shape, bool reloads, bool forgets)
{
    struct weir_cdc_state state = {.tables = weir_calloc(1, sizeof(*state.tables)), .ntables = 1};
    struct weir_buf bytes = {0};
    struct weir_error err;
    state.tables[0] = (struct weir_cdc_table){.id = TABLE_ID, .shape = shape};
    encode_model(&rig->model, version, &bytes);
    enum weir_rc rc = weir__cdc_state_decode(&state, weir_buf_slice(&bytes), reloads, &err);
    restore_model(&rig->model, version, shape, reloads);
    if (forgets) {
        weir__cdc_state_forget(&state, 0);
        forget_model(&rig->model);
    }
    rig->table = state.tables[0];
    rig->is_open = false;
    weir_buf_fini(&bytes);
    weir__cdc_state_fini(&state);
    return rc;
}

static void restart(struct rig *rig)
{
    uint8_t oldest = oldest_version(&rig->model);
    for (uint8_t version = oldest; version <= 4; version++) {
        compare_bytes(rig, version);
    }
    uint8_t version = (uint8_t)(one_in(rig, 2) ? 4 : oldest + weir_rand_below(&rig->rand, 5U - oldest));
    uint64_t shape = rig->model.shape + one_in(rig, 2);
    bool reloads = !one_in(rig, 4);
    EXPECT(decode(rig, version, shape, reloads, one_in(rig, 5)) == WEIR_OK);
}

static void disturb(struct rig *rig)
{
    struct model *model = &rig->model;
    switch (weir_rand_below(&rig->rand, 9)) {
    case 0: /* `weir reload` */
        rig->table.reload_heard = ++model->reload_heard;
        end_hold(rig);
        reload(rig);
        break;
    case 1:
        end_hold(rig);
        break;
    case 2:
        misfit(rig);
        break;
    case 3:
        reload(rig);
        note_pause(rig, "bad row");
        break;
    case 4:
        reject(rig);
        break;
    case 5: /* TRUNCATE */
        if (model->phase >= LOADING) {
            empty(rig);
        }
        break;
    case 6:
        rig->table.misses_values = model->misses_values = true;
        break;
    case 7:
        rig->table.fingerprint.hash = model->hash = HASH;
        rig->table.fingerprint.mark = model->mark = MARK;
        break;
    default: /* the connection is lost */
        rig->is_open = false;
        break;
    }
}

static void run(struct rig *rig, uint32_t steps)
{
    for (rig->step = 0; rig->step < steps; rig->step++) {
        if (one_in(rig, rig->is_open ? 16 : 4)) {
            restart(rig);
        } else if (one_in(rig, 40)) {
            pass_gap(rig);
        } else if (!rig->is_open) {
            open_log(rig);
        } else {
            (one_in(rig, 5) ? disturb : advance)(rig);
        }
        compare(rig);
    }
}

/* --- tests -------------------------------------------------------------------------------------- */

START_TEST(random_lives_agree_with_the_model)
{
    enum { PAUSED = 1 << WEIR_LIFE_PAUSED, REJECTED = 1 << WEIR_LIFE_REJECTED, HEALTHY = 1 << WEIR_LIFE_HEALTHY };
    enum { ANY = PAUSED | REJECTED | HEALTHY | 1 << WEIR_LIFE_REWRITING };
    struct rig rig = {0};
    for (rig.seed = 1; rig.seed <= SEEDS; rig.seed++) {
        weir_rand_init(&rig.rand, rig.seed);
        rig.model = (struct model){.reason = "", .shape = 1};
        rig.table = (struct weir_cdc_table){.id = TABLE_ID, .shape = 1};
        rig.is_open = false;
        run(&rig, STEPS);
    }
    ck_assert_uint_eq(rig.seen[WEIR_LIFE_NEW], HEALTHY);
    ck_assert_uint_eq(rig.seen[WEIR_LIFE_HELD], PAUSED | REJECTED);
    for (int state = WEIR_LIFE_DUE; state < WEIR_LIFE_COMPLETE; state++) {
        ck_assert_uint_eq(rig.seen[state], ANY);
    }
    ck_assert_uint_eq(rig.seen[WEIR_LIFE_COMPLETE], ANY - PAUSED);
}
END_TEST

/* Tries every combination of the stored flags. Before version 4, only the phase can be wrong. */
START_TEST(any_stored_flags_are_corrupt_or_safe)
{
    uint8_t version = (uint8_t)_i;
    for (uint32_t bits = 0; bits < (COMPLETE + 2) << 6; bits++) {
        struct rig rig = {.seed = bits,
                          .is_forged = true,
                          .model = {.phase = (uint8_t)(bits >> 6),
                                    .reason = (bits & 1) != 0 ? "why" : "",
                                    .rewrites = (bits & 2) != 0,
                                    .is_held = (bits & 4) != 0 && version == 4,
                                    .was_complete = (bits & 8) != 0,
                                    .is_comparable = (bits & 16) != 0,
                                    .former_shape = bits & 32,
                                    .shape = 1}};
        bool has_phase = rig.model.phase <= COMPLETE;
        weir_rand_init(&rig.rand, bits);
        enum weir_rc rc = decode(&rig, version, 1, true, false);
        ck_assert(rc == WEIR_CORRUPT ? version == 4 || !has_phase : rc == WEIR_OK && has_phase);
        if (rc != WEIR_OK) {
            continue;
        }
        compare(&rig);
        run(&rig, 50);
    }
}
END_TEST

START_TEST(a_pause_without_a_reason_is_stored)
{
    struct weir_cdc_life life = {0};
    ck_assert(weir__cdc_life_pause(&life, ""));
    const struct weir_cdc_stored_life stored = weir__cdc_life_store(&life);
    ck_assert(weir__cdc_life_restore(&life, &stored) && weir__cdc_life_is_paused(&life));
}
END_TEST

Suite *cdc_life_suite(void);
Suite *cdc_life_suite(void)
{
    Suite *suite = suite_create("cdc_life");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, random_lives_agree_with_the_model);
    tcase_add_loop_test(tc, any_stored_flags_are_corrupt_or_safe, 1, 5);
    tcase_add_test(tc, a_pause_without_a_reason_is_stored);
    suite_add_tcase(suite, tc);
    return suite;
}
