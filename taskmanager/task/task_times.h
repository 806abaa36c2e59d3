/*
 * How a task spends its time: four stopwatches, of which at most one runs. The task's thread switches
 * between them. Any thread can read them, and gets the right time also in the middle of a long sleep.
 */
#ifndef WEIR_TASKMANAGER_TASK_TASK_TIMES_H
#define WEIR_TASKMANAGER_TASK_TASK_TIMES_H

#include <stdatomic.h>
#include <stdint.h>

enum weir_spent {
    WEIR_SPENT_NOTHING, /* before the first step and after the last */
    WEIR_SPENT_BUSY,
    WEIR_SPENT_CONNECTOR,     /* waiting for the task's own sink, looked-up table or model */
    WEIR_SPENT_BACKPRESSURED, /* waiting for room in the output */
    WEIR_SPENT_IDLE,
    WEIR_SPENT_COUNT_,
};

/* Begins as {0}. Each stopwatch is one word, so that readers need no lock: twice its nanoseconds while
 * it stands, and twice (its nanoseconds less the clock's) plus 1 while it runs. */
struct weir_task_times {
    _Atomic int64_t watches[WEIR_SPENT_COUNT_];
    enum weir_spent running; /* the task's thread only */
};

static inline void weir_task_times_switch(struct weir_task_times *times, enum weir_spent next, int64_t now_ns)
{
    enum weir_spent last = times->running;
    if (next == last) {
        return;
    }
    if (last != WEIR_SPENT_NOTHING) {
        int64_t word = atomic_load_explicit(&times->watches[last], memory_order_relaxed);
        atomic_store_explicit(&times->watches[last], word - 1 + 2 * now_ns, memory_order_relaxed);
    }
    if (next != WEIR_SPENT_NOTHING) {
        int64_t word = atomic_load_explicit(&times->watches[next], memory_order_relaxed);
        atomic_store_explicit(&times->watches[next], word + 1 - 2 * now_ns, memory_order_relaxed);
    }
    times->running = next;
}

/* A reading that meets a switch can be off by the time that the switch takes. */
static inline uint64_t weir_task_times_ns(const struct weir_task_times *times, enum weir_spent kind, int64_t now_ns)
{
    int64_t word = atomic_load_explicit(&times->watches[kind], memory_order_relaxed);
    int64_t spent_ns = word % 2 != 0 ? (word - 1) / 2 + now_ns : word / 2;
    return spent_ns > 0 ? (uint64_t)spent_ns : 0;
}

#endif
