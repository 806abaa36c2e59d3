/*
 * How far a job is with its drain (job_drain.h says what a drain is). The job reports events, and
 * weir_drain_move is the only function that changes the state. Pure.
 *
 *   IDLE -----OWED------> PLACING    all tasks are gone, and the newest checkpoint is not drained
 *   PLACING --BEGUN-----> RUNNING    the attempt that drains is in the cluster log
 *   IDLE -----BEGUN-----> RUNNING    a new leader adopts such an attempt
 *   RUNNING --STOPPED---> IDLE       the job tells the attempt's tasks to end
 *   RUNNING --OWED------> PLACING    its tasks are gone without a failure, and have not finished
 *   RUNNING --FAILED----> ENDING     a task failed or was lost; the others are cancelled
 *   ENDING ---OWED------> PAUSING    they are gone
 *   PAUSING --TICK------> PLACING    after 1 s, then 2 s, ... 30 s, without end
 *   RUNNING --DAMAGED---> HOPELESS   a task failed for a cause that cannot pass; this state is final
 *   others ---DROPPED---> IDLE       nothing is owed any more, or `weir cancel --now` gave it up
 *
 * An event without an arrow changes nothing.
 */
#ifndef WEIR_JOBMANAGER_JOB_DRAIN_STATE_H
#define WEIR_JOBMANAGER_JOB_DRAIN_STATE_H

#include <stdint.h>

enum { WEIR_DRAIN_PAUSE_MIN_MS = 1000, WEIR_DRAIN_PAUSE_MAX_MS = 30000 };

enum weir_drain_state {
    WEIR_DRAIN_IDLE,
    WEIR_DRAIN_PLACING,
    WEIR_DRAIN_RUNNING,
    WEIR_DRAIN_ENDING,
    WEIR_DRAIN_PAUSING,
    WEIR_DRAIN_HOPELESS,
};

enum weir_drain_event {
    WEIR_DRAIN_ON_OWED,
    WEIR_DRAIN_ON_BEGUN,
    WEIR_DRAIN_ON_STOPPED,
    WEIR_DRAIN_ON_FAILED,
    WEIR_DRAIN_ON_DAMAGED,
    WEIR_DRAIN_ON_TICK,
    WEIR_DRAIN_ON_DROPPED,
};

/* A zeroed drain is IDLE. */
struct weir_drain {
    enum weir_drain_state state;
    int64_t pause_ms;    /* the length of the newest pause; 0: this drain has had none */
    int64_t retry_at_ms; /* when PAUSING ends, on the monotonic clock */
    bool has_thrown;     /* a program has failed an attempt of this drain; the job sets it */
};

void weir_drain_move(struct weir_drain *drain, enum weir_drain_event event, int64_t now_ms);

/* When the drain needs its next TICK; INT64_MAX: it needs none. */
int64_t weir_drain_deadline_ms(const struct weir_drain *drain);

#endif
