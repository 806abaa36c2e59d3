/*
 * The timers of a state that were set since its last snapshot. Most timers fire or are cancelled before the
 * next one, and then never reach the state's trees (state_timers.c).
 *
 * The buffer is a set, ordered by time, key group and key. Timers that arrive in that order wait in a list, and
 * the others in a heap. Pure; one thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_TIMER_BUFFER_H
#define WEIR_TASKMANAGER_STATE_TIMER_BUFFER_H

#include "taskmanager/state/spare_blocks.h"
#include "taskmanager/state/state.h"

struct weir_grouped_timer {
    struct weir_state_timer timer;
    uint32_t group;
};

/* {0} is empty. */
struct weir_timer_buffer {
    bool is_unique; /* set by the owner at first: no timer is added twice or cancelled */
    size_t bytes;   /* of all its memory but the spares */
    struct weir_spare_blocks spares;
    struct {
        struct buffered_timer *first, *last;
        struct timer_slot *heap;
        struct buffered_timer **buckets;
        size_t count, cancelled, heap_count, heap_cap;
        size_t cap; /* of the buckets */
    } priv;
};

void weir_timer_buffer_fini(struct weir_timer_buffer *buffer); /* leaves it empty */

static inline int weir_grouped_timer_compare(const struct weir_grouped_timer *a, const struct weir_grouped_timer *b)
{
    if (a->timer.due != b->timer.due) {
        return a->timer.due < b->timer.due ? -1 : 1;
    }
    return a->group != b->group ? (int)a->group - (int)b->group : weir_slice_cmp(a->timer.key, b->timer.key);
}

/* Doing either twice changes nothing. The key is copied. */
void weir_timer_buffer_add(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *timer);
void weir_timer_buffer_cancel(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *timer);

/* Returns the first timer, which is borrowed until the next call, or NULL. `pop` may follow, and removes it. */
const struct weir_grouped_timer *weir_timer_buffer_peek(struct weir_timer_buffer *buffer);
void weir_timer_buffer_pop(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *first);

#endif
