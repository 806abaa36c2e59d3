/*
 * Notices that crowded cores hold back the tasks of an attempt, and gives the weight of rows for debloating
 * (DEBLOAT-8).
 *
 * Tasks that wait long for a core make every round trip through a channel slow. Debloating takes that for
 * slow rows and shrinks the batches, which needs still more time slices for the same rows.
 *
 * [CROWDING-1] The weight rises only while the tasks wait for a core twice as long as they run, their waits
 *     add up to half of the time, and they do little work in a time slice. It does not matter who crowds the
 *     cores. Tasks that wait for a server, or that compute for long, keep short queues.
 *
 * Pure. All tasks of the attempt share one struct.
 */
#ifndef WEIR_TASKMANAGER_TASK_CROWDING_H
#define WEIR_TASKMANAGER_TASK_CROWDING_H

#include "common/runtime/thread.h"

#include <stdatomic.h>

enum { WEIR_CROWDING_PERIOD_MS = 500 };

struct weir_crowding {
    _Atomic uint32_t row_weight; /* at least 1 */
    struct {
        _Atomic int64_t period_began_ms;
        _Atomic uint64_t ran_ns, waited_ns, slices;
    } priv;
};

void weir_crowding_init(struct weir_crowding *crowding, int64_t now_ms);

/* An active task calls this about once in a period, with its thread's earlier and present times. */
void weir_crowding_add(struct weir_crowding *crowding, const struct weir_thread_times *before, const struct weir_thread_times *now,
                       int64_t now_ms);

#endif
