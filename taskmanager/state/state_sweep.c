/*
 * Frees what has expired (STATE-3), in short steps between events. One sweep goes round the table.
 * A state on disk has a second one, which reads the layers and loads the entries that have expired,
 * so that they are erased like all others.
 */
#include "taskmanager/state/state_private.h"

#include "taskmanager/state/delta_evict.h"

enum {
    STEP_SLOTS = 256,
    TICK_SLOTS = 16384,
    SLOT_EFFORT = 8,
    /* The disk is read at so many times the rate at which it is written. A pass is then over before
     * the state has grown by a third. Its own erasures do not count, or it would speed itself up. */
    DISK_PACE = 3,
    DISK_STEP_BYTES = 64 << 10,
    DISK_STEPS_MAX = 128, /* between two events; enough to keep the pace behind the largest batches */
    DISK_TICK_BYTES = 128 << 10,
};

static void expire(void *ctx, int64_t space, const struct weir_delta_entry *slot)
{
    struct weir_state *state = ctx;
    if (state->desc.kind == WEIR_STATE_VALUE) {
        weir_state_erase(state, space, slot->payload);
    } else {
        weir__state_expire_leaf(state, space, slot);
    }
}

/* --- the table --------------------------------------------------------------------------------- */

/* Keeps the expired payloads, and starts to load their blobs into the processor's cache. */
static uint32_t select_expired(void *ctx, uint8_t **payloads, uint32_t count)
{
    struct weir_state *state = ctx;
    uint32_t expired = 0;
    int64_t least = INT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        int64_t until = *until_of(state, payloads[i]), kept = until < state->floor ? INT64_MAX : until;
        payloads[expired] = payloads[i];
        expired += until < state->floor;
        least = kept < least ? kept : least;
    }
    note_until(state, least);
    for (uint32_t i = 0; state->has_blob && i < expired; i++) {
        const struct weir_blob *blob = (const void *)(payloads[i] + state->blob_at);
        if (blob->cap > 0) {
            __builtin_prefetch(blob->data, 1);
            __builtin_prefetch(blob->data + blob->cap, 1);
        }
    }
    return expired;
}

static void visit_slot(void *ctx, int64_t space, const struct weir_delta_entry *slot)
{
    struct weir_state *state = ctx;
    if (!is_expired(state, slot->payload)) {
        note_until(state, *until_of(state, slot->payload));
    } else if (state->desc.kind == WEIR_STATE_VALUE || disk_of(state) == NULL) {
        expire(state, space, slot);
    } else { /* the nodes above it may have to be loaded, which the table allows only after the step */
        weir_buf_put_i64(&state->due_leaves, space);
        weir_buf_put_u64(&state->due_leaves, slot->hash);
        weir_buf_put_bytes(&state->due_leaves, slot->key);
    }
}

static void expire_due_leaves(struct weir_state *state)
{
    for (struct weir_reader reader = weir_reader(weir_buf_slice(&state->due_leaves)); reader.rest.len > 0;) {
        int64_t space = weir_read_i64(&reader);
        struct weir_delta_entry slot = {.hash = weir_read_u64(&reader)};
        slot.key = weir_read_bytes(&reader);
        slot.payload = (uint8_t *)(uintptr_t)weir_delta_find(state->delta, space, slot.hash, slot.key);
        if (slot.payload != NULL && is_expired(state, slot.payload)) {
            expire(state, space, &slot);
        }
    }
    weir_buf_clear(&state->due_leaves);
}

static void sweep_table(struct weir_state *state)
{
    while (state->least_until < state->floor) {
        if (state->sweep_slots < STEP_SLOTS) {
            return;
        }
        state->sweep_slots -= STEP_SLOTS;
        state->version++;
        state->env->effort->spent += STEP_SLOTS * SLOT_EFFORT;
        bool goes_on = weir_delta_sweep(state->delta, &state->sweep, STEP_SLOTS);
        expire_due_leaves(state);
        if (!goes_on) {
            state->least_until = state->pass_least_until;
            state->pass_least_until = INT64_MAX;
            break;
        }
        if (weir_effort_step_is_over(state->env->effort)) {
            return;
        }
    }
    state->sweep_slots = 0;
}

/* --- the disk ---------------------------------------------------------------------------------- */

static void note_evicted_until(struct weir_state *state, int64_t until)
{
    state->evicted_least_until = until < state->evicted_least_until ? until : state->evicted_least_until;
    state->evicted_pass_least_until = until < state->evicted_pass_least_until ? until : state->evicted_pass_least_until;
}

void weir__state_note_evicted(struct weir_state *state, const uint8_t *payload)
{
    note_evicted_until(state, *until_of(state, payload));
}

void weir__state_note_restored(struct weir_state *state)
{
    if (weir_delta_evicted(state->delta) > 0) {
        state->evicted_least_until = INT64_MIN; /* nobody has looked at them yet */
    }
}

static bool has_expired(void *ctx, struct weir_slice value)
{
    struct weir_state *state = ctx;
    struct weir_reader reader = weir_reader(value);
    int64_t until = state->desc.kind == WEIR_STATE_VALUE ? weir_read_i64(&reader) : weir_map_node_encoded_until(value);
    if (until >= state->floor) {
        note_evicted_until(state, until);
    }
    return until < state->floor;
}

static void sweep_disk(struct weir_state *state, struct weir_disk *disk)
{
    const struct weir_disk_sweep sweep = {.picks = has_expired, .visit = expire, .ctx = state};
    state->disk_sweep_bytes += (weir_disk_frozen_bytes(disk) - state->swept_for_bytes) * DISK_PACE;
    state->swept_for_bytes = weir_disk_frozen_bytes(disk);
    if (state->evicted_least_until >= state->floor || weir_delta_evicted(state->delta) == 0) {
        state->disk_sweep_bytes = 0;
    }
    for (uint32_t step = 0; step < DISK_STEPS_MAX && state->disk_sweep_bytes > 0 && !weir_keyed_lacks_room(state->keyed); step++) {
        uint64_t bytes = state->disk_sweep_bytes < DISK_STEP_BYTES ? state->disk_sweep_bytes : DISK_STEP_BYTES;
        state->disk_sweep_bytes -= bytes;
        state->version++;
        if (!weir_disk_sweep(disk, &sweep, bytes)) {
            state->evicted_least_until = state->evicted_pass_least_until;
            state->evicted_pass_least_until = INT64_MAX;
            state->disk_sweep_bytes = 0;
        }
    }
}

/* --- both -------------------------------------------------------------------------------------- */

void weir__state_init_sweep(struct weir_state *state)
{
    state->sweep = (struct weir_delta_sweep){.space = INT64_MIN, .shrinks = true, .select = select_expired, .visit = visit_slot, .ctx = state};
    state->least_until = state->pass_least_until = INT64_MAX;
    state->evicted_least_until = state->evicted_pass_least_until = INT64_MAX;
}

void weir__state_sweep(struct weir_state *state, bool is_tick)
{
    state->sweep_slots += is_tick ? TICK_SLOTS : 0;
    sweep_table(state);
    if (state->expires && disk_of(state) != NULL) {
        state->disk_sweep_bytes += is_tick ? DISK_TICK_BYTES : 0;
        sweep_disk(state, disk_of(state));
    }
}
