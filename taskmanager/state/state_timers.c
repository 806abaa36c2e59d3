/*
 * TIMERS. They are a MAP with one key for each key group, whose entries are ordered by
 * `due | the timer's key` and have its hash as their value. A heap tells which group is due next. It
 * is in no checkpoint: it holds only lower bounds, which are corrected when they come to the top.
 *
 * While memory is plentiful, new timers wait in a buffer (timer_buffer.h), which is moved to the MAP
 * before each snapshot. A timer that is in both is taken once.
 */
#include "taskmanager/state/state_private.h"

#include "common/base/assert.h"
#include "common/base/heap.h"
#include "taskmanager/state/timer_buffer.h"

enum { DUE_BYTES = 8, HASH_BYTES = 8, BUFFERED_EFFORT = 64 };

/* The buffer is less compact than the MAP, so its limit grows only as timers fire or are cancelled. The maximum
 * bounds the time for which a barrier waits. */
enum { BUFFER_BYTES_MIN = 128 << 10, BUFFER_BYTES_MAX = 8 << 20, BUFFER_BYTES_PER_ENDED_TIMER = 256 };

struct queue {
    struct weir_heap_node node; /* first member; in no heap if the group is known to have no timer */
    int64_t due;                /* none of its timers is earlier */
    int64_t last_due;           /* none of its timers is later */
    uint8_t key[2];             /* the group's number */
};

struct weir_timers {
    struct queue *queues; /* of the subtask's key groups */
    uint32_t first_group, ngroups;
    struct weir_heap heap;
    struct weir_timer_buffer buffer;
    uint64_t ended; /* how many timers were taken or cancelled */
    struct weir_state_scan scan;
    struct weir_buf order, taken_key;
};

static bool is_earlier(const struct weir_heap_node *a, const struct weir_heap_node *b)
{
    const struct queue *left = (const struct queue *)a;
    const struct queue *right = (const struct queue *)b;
    return left->due != right->due ? left->due < right->due : left < right;
}

struct weir_timers *weir__timers_create(const struct weir_states_env *env, bool are_unique)
{
    struct weir_timers *timers = weir_calloc(1, sizeof(*timers));
    timers->first_group = weir_key_group_first(env->subtask, env->max_parallelism, env->parallelism);
    timers->ngroups = weir_key_group_first(env->subtask + 1, env->max_parallelism, env->parallelism) - timers->first_group;
    timers->queues = weir_calloc(timers->ngroups, sizeof(*timers->queues));
    timers->buffer.is_unique = are_unique;
    weir_heap_init(&timers->heap, is_earlier);
    for (uint32_t i = 0; i < timers->ngroups; i++) {
        timers->queues[i].due = INT64_MIN; /* a restore may bring any */
        timers->queues[i].last_due = INT64_MAX;
        weir_le_put_u16(timers->queues[i].key, (uint16_t)(timers->first_group + i));
        weir_heap_push(&timers->heap, &timers->queues[i].node);
    }
    return timers;
}

void weir__timers_destroy(struct weir_timers *timers)
{
    if (timers == NULL) {
        return;
    }
    weir_timer_buffer_fini(&timers->buffer);
    weir_heap_fini(&timers->heap);
    weir_state_scan_fini(&timers->scan);
    weir_buf_fini(&timers->order);
    weir_buf_fini(&timers->taken_key);
    weir_free(timers->queues);
    weir_free(timers);
}

static struct queue *queue_of(const struct weir_state *state, uint64_t hash)
{
    uint32_t index = weir_key_group(hash, state->env->max_parallelism) - state->timers->first_group;
    weir_assert(index < state->timers->ngroups);
    return &state->timers->queues[index];
}

static inline struct weir_grouped_timer timer_of(const struct weir_state *state, const struct weir_state_rows *rows, const int64_t *due, uint32_t row)
{
    return (struct weir_grouped_timer){.timer = {.due = due[row], .hash = rows->hashes[row], .key = rows->keys[row]},
                                       .group = weir_le_get_u16(queue_of(state, rows->hashes[row])->key)};
}

static struct queue *edit_timer(struct weir_state *state, enum weir_state_edit_kind kind, struct weir_state_timer timer)
{
    struct weir_timers *timers = state->timers;
    struct queue *queue = queue_of(state, timer.hash);
    uint8_t hash[HASH_BYTES];
    weir_le_put_u64(hash, timer.hash);
    weir_buf_clear(&timers->order);
    weir_buf_put_u64(&timers->order, __builtin_bswap64((uint64_t)(timer.due ^ INT64_MIN)));
    weir_buf_put_slice(&timers->order, timer.key);
    struct weir_slice key = weir_slice(queue->key, sizeof(queue->key));
    struct weir_state_edit edit = {.kind = kind, .order = weir_buf_slice(&timers->order), .value = weir_slice(hash, sizeof(hash))};
    weir__state_edit_row(state, &(struct weir_state_rows){.hashes = &timer.hash, .keys = &key, .count = 1}, 0, &edit);
    return queue;
}

static void store_timer(struct weir_state *state, struct weir_state_timer timer)
{
    struct queue *queue = edit_timer(state, WEIR_STATE_PUT, timer);
    if (!weir_heap_linked(&queue->node)) {
        queue->due = queue->last_due = timer.due;
        weir_heap_push(&state->timers->heap, &queue->node);
    } else if (timer.due < queue->due) {
        queue->due = timer.due;
        weir_heap_update(&state->timers->heap, &queue->node);
    } else if (timer.due > queue->last_due) {
        queue->last_due = timer.due;
    }
}

size_t weir__timers_buffered_bytes(const struct weir_timers *timers)
{
    return timers == NULL ? 0 : timers->buffer.bytes + timers->buffer.spares.bytes;
}

bool weir__state_store_timers(struct weir_state *state)
{
    if (weir__timers_buffered_bytes(state->timers) == 0) {
        return false;
    }
    struct weir_timer_buffer *buffer = &state->timers->buffer;
    for (const struct weir_grouped_timer *first; (first = weir_timer_buffer_peek(buffer)) != NULL;) {
        store_timer(state, first->timer);
        weir_timer_buffer_pop(buffer, first);
    }
    weir_timer_buffer_fini(buffer);
    return true;
}

enum weir_rc weir_state_set_timers(struct weir_state *state, const struct weir_state_rows *rows, const int64_t *due,
                                   struct weir_error *err)
{
    weir_assert(state->desc.kind == WEIR_STATE_TIMERS);
    struct weir_timer_buffer *buffer = &state->timers->buffer;
    uint64_t earned_bytes = BUFFER_BYTES_MIN + state->timers->ended * BUFFER_BYTES_PER_ENDED_TIMER;
    uint64_t buffer_bytes_max = !weir__state_has_plenty(state) ? 0 : earned_bytes < BUFFER_BYTES_MAX ? earned_bytes : BUFFER_BYTES_MAX;
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->keys[i].len > WEIR_STATE_ITEM_BYTES_MAX) {
            return weir__state_too_large(rows->keys[i].len, err);
        }
        if (i > 0 && due[i] == due[i - 1] && rows->hashes[i] == rows->hashes[i - 1] &&
            weir_slice_eq(rows->keys[i], rows->keys[i - 1])) {
            continue;
        }
        struct weir_grouped_timer added = timer_of(state, rows, due, i);
        if (buffer->bytes + added.timer.key.len < buffer_bytes_max) {
            weir_timer_buffer_add(buffer, &added);
            state->env->effort->spent += BUFFERED_EFFORT;
        } else {
            store_timer(state, added.timer);
        }
    }
    return weir__state_check(state, err);
}

void weir_state_cancel_timers(struct weir_state *state, const struct weir_state_rows *rows, const int64_t *due)
{
    weir_assert(state->desc.kind == WEIR_STATE_TIMERS);
    for (uint32_t i = 0; i < rows->count; i++) {
        struct weir_grouped_timer cancelled = timer_of(state, rows, due, i);
        const struct queue *queue = queue_of(state, rows->hashes[i]);
        weir_timer_buffer_cancel(&state->timers->buffer, &cancelled);
        state->timers->ended++;
        state->env->effort->spent += BUFFERED_EFFORT;
        if (weir_heap_linked(&queue->node) && due[i] >= queue->due && due[i] <= queue->last_due) {
            edit_timer(state, WEIR_STATE_ERASE, cancelled.timer);
        }
    }
    weir__state_account(state);
}

bool weir__state_decode_timer(const struct weir_state_item *item, struct weir_state_timer *out_timer)
{
    if (item->order.len < DUE_BYTES || item->value.len != HASH_BYTES) {
        return false;
    }
    *out_timer = (struct weir_state_timer){
        .due = (int64_t)__builtin_bswap64(weir_le_get_u64(item->order.data)) ^ INT64_MIN,
        .hash = weir_le_get_u64(item->value.data),
        .key = weir_slice(item->order.data + DUE_BYTES, item->order.len - DUE_BYTES),
    };
    return true;
}

/* Reads a group's earliest timer, whose key is borrowed from the state. False: it has none. */
static bool read_first(struct weir_state *state, const struct queue *queue, struct weir_state_timer *out_timer)
{
    uint32_t group = weir_le_get_u16(queue->key);
    uint64_t hash = hash_of_group(state, group);
    struct weir_slice key = weir_slice(queue->key, sizeof(queue->key));
    struct weir_state_item item;
    weir_state_scan_begin(&state->timers->scan, state, &(struct weir_state_rows){.hashes = &hash, .keys = &key, .count = 1}, 0, NULL);
    if (state->damaged || !weir_state_scan_next(&state->timers->scan, &item)) {
        return false;
    }
    if (!weir__state_decode_timer(&item, out_timer) || weir_key_group(out_timer->hash, state->env->max_parallelism) != group) {
        state->damaged = true;
        return false;
    }
    return true;
}

/* Reads the earliest timer of the MAP, if it is due. */
static bool find_stored(struct weir_state *state, int64_t now, struct weir_grouped_timer *out_first)
{
    struct weir_timers *timers = state->timers;
    for (struct queue *queue; (queue = (struct queue *)weir_heap_peek(&timers->heap)) != NULL && queue->due <= now;) {
        if (!read_first(state, queue, &out_first->timer)) {
            weir_heap_remove(&timers->heap, &queue->node);
        } else if (out_first->timer.due > queue->due) {
            queue->due = out_first->timer.due;
            weir_heap_update(&timers->heap, &queue->node);
        } else {
            out_first->group = weir_le_get_u16(queue->key);
            return true;
        }
    }
    return false;
}

bool weir_state_take_timer(struct weir_state *state, int64_t now, struct weir_state_timer *out_timer)
{
    weir_assert(state->desc.kind == WEIR_STATE_TIMERS);
    struct weir_timers *timers = state->timers;
    const struct weir_grouped_timer *buffered = weir_timer_buffer_peek(&timers->buffer);
    bool has_buffered = buffered != NULL && buffered->timer.due <= now;
    struct weir_grouped_timer stored;
    bool has_stored = find_stored(state, has_buffered ? buffered->timer.due : now, &stored);
    if (!has_buffered && !has_stored) {
        weir__state_account(state); /* for the timers that have left the buffer */
        return false;
    }
    int side = has_buffered && has_stored ? weir_grouped_timer_compare(buffered, &stored) : has_stored - has_buffered;
    *out_timer = side <= 0 ? buffered->timer : stored.timer;
    weir_buf_clear(&timers->taken_key);
    weir_buf_put_slice(&timers->taken_key, out_timer->key);
    out_timer->key = weir_buf_slice(&timers->taken_key);
    timers->ended++;
    if (side <= 0) {
        weir_timer_buffer_pop(&timers->buffer, buffered);
        state->env->effort->spent += BUFFERED_EFFORT + out_timer->key.len / 8;
    }
    if (side >= 0) {
        uint64_t version = state->version;
        edit_timer(state, WEIR_STATE_ERASE, *out_timer);
        state->damaged = state->damaged || state->version == version; /* it would be taken for ever */
        weir__state_account(state);
    }
    return true;
}
