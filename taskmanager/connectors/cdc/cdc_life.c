#include "taskmanager/connectors/cdc/cdc_life.h"

#include "common/base/assert.h"
#include "common/plan/table_health.h"

#include <string.h>

/* --- views -------------------------------------------------------------------------------------- */

bool weir__cdc_life_is_paused(const struct weir_cdc_life *life)
{
    return life->health == WEIR_LIFE_PAUSED || life->health == WEIR_LIFE_REJECTED;
}

bool weir__cdc_life_rewrites(const struct weir_cdc_life *life)
{
    return life->health == WEIR_LIFE_REJECTED || life->health == WEIR_LIFE_REWRITING;
}

bool weir__cdc_life_is_watched(const struct weir_cdc_life *life)
{
    return life->state >= WEIR_LIFE_MAPPED;
}

bool weir__cdc_life_needs_end(const struct weir_cdc_life *life)
{
    return life->state == WEIR_LIFE_WRITERS_ENDED || life->state == WEIR_LIFE_CHUNKS_READ;
}

bool weir__cdc_life_is_catching_up(const struct weir_cdc_life *life)
{
    return life->state == WEIR_LIFE_BEGINNING || life->state == WEIR_LIFE_ENDING;
}

bool weir__cdc_life_is_preparing(const struct weir_cdc_life *life)
{
    return life->state >= WEIR_LIFE_DUE && life->state <= WEIR_LIFE_WRITERS_ENDED;
}

/* --- invariants --------------------------------------------------------------------------------- */

static bool reason_fits(const struct weir_cdc_life *life)
{
    return weir__cdc_life_is_paused(life) == (life->pause_reason[0] != '\0');
}

static bool hold_fits(const struct weir_cdc_life *life)
{
    return life->state != WEIR_LIFE_HELD || (weir__cdc_life_is_paused(life) && life->baseline != WEIR_BASELINE_NONE);
}

static bool baseline_fits(const struct weir_cdc_life *life)
{
    enum weir_cdc_phase phase = weir__cdc_life_phase(life);
    return phase == WEIR_CDC_WAITING || (life->baseline == WEIR_BASELINE_INTACT) == (phase == WEIR_CDC_COMPLETE);
}

static bool former_fits(const struct weir_cdc_life *life)
{
    return life->former.shape == 0 || life->state == WEIR_LIFE_DUE || life->state == WEIR_LIFE_COMPLETE;
}

static void check(const struct weir_cdc_life *life)
{
    weir_assert(reason_fits(life));
    weir_assert(hold_fits(life));
    weir_assert(baseline_fits(life));
    weir_assert(former_fits(life));
}

static void enter(struct weir_cdc_life *life, enum weir_cdc_life_state state)
{
    life->state = state;
    check(life);
}

/* --- what several events do --------------------------------------------------------------------- */

static void lift_pause(struct weir_cdc_life *life)
{
    life->health = weir__cdc_life_rewrites(life) ? WEIR_LIFE_REWRITING : WEIR_LIFE_HEALTHY;
    life->pause_reason[0] = '\0';
}

static void lose_baseline(struct weir_cdc_life *life)
{
    if (life->baseline == WEIR_BASELINE_INTACT) {
        life->baseline = WEIR_BASELINE_LOST;
    }
}

static void complete(struct weir_cdc_life *life)
{
    if (life->health == WEIR_LIFE_PAUSED) {
        lift_pause(life);
    }
    life->baseline = WEIR_BASELINE_INTACT;
    enter(life, WEIR_LIFE_COMPLETE);
}

/* --- the events of a load ----------------------------------------------------------------------- */

void weir__cdc_life_reload(struct weir_cdc_life *life)
{
    enter(life, life->state == WEIR_LIFE_HELD ? WEIR_LIFE_HELD : WEIR_LIFE_DUE);
}

void weir__cdc_life_mapped(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_DUE);
    enter(life, WEIR_LIFE_MAPPED);
}

void weir__cdc_life_fingerprinted(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_MAPPED);
    enter(life, WEIR_LIFE_FINGERPRINTED);
}

void weir__cdc_life_described(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_DUE || life->state == WEIR_LIFE_FINGERPRINTED);
    enter(life, WEIR_LIFE_AWAITS_WRITERS);
}

void weir__cdc_life_writers_ended(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_AWAITS_WRITERS);
    enter(life, WEIR_LIFE_WRITERS_ENDED);
}

void weir__cdc_life_end_found(struct weir_cdc_life *life)
{
    weir_assert(weir__cdc_life_needs_end(life));
    enter(life, life->state == WEIR_LIFE_WRITERS_ENDED ? WEIR_LIFE_BEGINNING : WEIR_LIFE_ENDING);
}

void weir__cdc_life_begin_load(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_BEGINNING);
    lose_baseline(life);
    enter(life, WEIR_LIFE_READING);
}

void weir__cdc_life_chunks_read(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_READING);
    enter(life, WEIR_LIFE_CHUNKS_READ);
}

void weir__cdc_life_end_load(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_ENDING);
    complete(life);
}

void weir__cdc_life_empty(struct weir_cdc_life *life)
{
    weir_assert(weir__cdc_life_phase(life) != WEIR_CDC_WAITING);
    complete(life);
}

static enum weir_cdc_life_state first_state_of(enum weir_cdc_phase phase, bool is_held)
{
    static const enum weir_cdc_life_state states[] = {[WEIR_CDC_NEW] = WEIR_LIFE_NEW,
                                                      [WEIR_CDC_WAITING] = WEIR_LIFE_DUE,
                                                      [WEIR_CDC_LOADING] = WEIR_LIFE_READING,
                                                      [WEIR_CDC_COMPLETE] = WEIR_LIFE_COMPLETE};
    return is_held ? WEIR_LIFE_HELD : states[phase];
}

void weir__cdc_life_reconnect(struct weir_cdc_life *life)
{
    enter(life, first_state_of(weir__cdc_life_phase(life), life->state == WEIR_LIFE_HELD));
}

/* --- pauses and gaps ---------------------------------------------------------------------------- */

bool weir__cdc_life_pause(struct weir_cdc_life *life, const char *why)
{
    bool is_new = !weir__cdc_life_is_paused(life);
    life->health = weir__cdc_life_rewrites(life) ? WEIR_LIFE_REJECTED : WEIR_LIFE_PAUSED;
    /* A checkpoint records a pause only by its reason, and `why` may come from a damaged note. */
    WEIR_HEALTH_SET(life->pause_reason, why[0] != '\0' ? why : "the reason is unknown");
    check(life);
    return is_new;
}

void weir__cdc_life_reject(struct weir_cdc_life *life)
{
    weir_assert(weir__cdc_life_is_paused(life) && !weir__cdc_life_takes_changes(life));
    life->health = WEIR_LIFE_REJECTED;
    check(life);
}

void weir__cdc_life_accept(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_COMPLETE && weir__cdc_life_rewrites(life));
    life->health = WEIR_LIFE_HEALTHY;
    life->pause_reason[0] = '\0';
    check(life);
}

bool weir__cdc_life_gap(struct weir_cdc_life *life, bool holds, const char *why)
{
    life->former = (struct weir_cdc_former){0}; /* (CDC-17) it would spare the table this reload */
    if (!holds || life->baseline == WEIR_BASELINE_NONE) {
        enter(life, WEIR_LIFE_DUE);
        return false;
    }
    bool is_new = weir__cdc_life_pause(life, why);
    enter(life, WEIR_LIFE_HELD);
    return is_new;
}

void weir__cdc_life_release(struct weir_cdc_life *life)
{
    weir_assert(life->state == WEIR_LIFE_HELD);
    lift_pause(life);
    enter(life, WEIR_LIFE_DUE);
}

/* --- restores ----------------------------------------------------------------------------------- */

struct weir_cdc_stored_life weir__cdc_life_store(const struct weir_cdc_life *life)
{
    check(life);
    struct weir_cdc_stored_life stored = {.phase = (uint8_t)weir__cdc_life_phase(life),
                                          .rewrites = weir__cdc_life_rewrites(life),
                                          .is_held = life->state == WEIR_LIFE_HELD,
                                          .was_complete = life->baseline != WEIR_BASELINE_NONE,
                                          .is_comparable = life->baseline == WEIR_BASELINE_INTACT,
                                          .former = life->former};
    memcpy(stored.pause_reason, life->pause_reason, sizeof(stored.pause_reason));
    return stored;
}

bool weir__cdc_life_restore(struct weir_cdc_life *life, const struct weir_cdc_stored_life *stored)
{
    *life = (struct weir_cdc_life){0};
    if (stored->phase > WEIR_CDC_COMPLETE || (stored->is_held && stored->phase != WEIR_CDC_WAITING) ||
        (stored->is_comparable && !stored->was_complete)) {
        return false;
    }
    struct weir_cdc_life read = {.state = first_state_of((enum weir_cdc_phase)stored->phase, stored->is_held), .former = stored->former};
    if (stored->pause_reason[0] != '\0') {
        read.health = stored->rewrites ? WEIR_LIFE_REJECTED : WEIR_LIFE_PAUSED;
    } else {
        read.health = stored->rewrites ? WEIR_LIFE_REWRITING : WEIR_LIFE_HEALTHY;
    }
    read.baseline = stored->is_comparable ? WEIR_BASELINE_INTACT : stored->was_complete ? WEIR_BASELINE_LOST : WEIR_BASELINE_NONE;
    memcpy(read.pause_reason, stored->pause_reason, sizeof(read.pause_reason));
    if (!hold_fits(&read) || !baseline_fits(&read) || !former_fits(&read)) {
        return false;
    }
    *life = read;
    return true;
}

void weir__cdc_life_reshape(struct weir_cdc_life *life, bool reloads, const struct weir_cdc_former *former)
{
    if (life->state == WEIR_LIFE_HELD) {
        return;
    }
    if (reloads && former != NULL && life->state == WEIR_LIFE_COMPLETE && !weir__cdc_life_rewrites(life)) {
        life->former = *former;
    }
    lift_pause(life);
    enter(life, reloads || weir__cdc_life_phase(life) == WEIR_CDC_LOADING ? WEIR_LIFE_DUE : life->state);
}

void weir__cdc_life_forget(struct weir_cdc_life *life)
{
    lose_baseline(life);
    life->former = (struct weir_cdc_former){0};
    if (life->state == WEIR_LIFE_HELD) {
        life->health = WEIR_LIFE_PAUSED;
    } else {
        *life = (struct weir_cdc_life){.state = WEIR_LIFE_NEW, .baseline = life->baseline};
    }
    check(life);
}

void weir__cdc_life_skip_reload(struct weir_cdc_life *life)
{
    weir_assert(life->former.shape != 0);
    life->baseline = WEIR_BASELINE_INTACT;
    enter(life, WEIR_LIFE_COMPLETE);
}

void weir__cdc_life_drop_former(struct weir_cdc_life *life)
{
    life->former.shape = 0;
}
