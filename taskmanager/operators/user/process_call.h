/*
 * One call of a process function, for some rows or some timers. The call reads the states of its
 * keys, talks to the host, emits the output, and stores what the answer has changed.
 *
 * It runs in steps of op_keyed.h. A step emits at most one batch, and the host gets leave to go on
 * only in the next step, which waits for room in the output. Between two steps the call borrows
 * nothing from the states, so the operator may rest. The host is started by the first call.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_CALL_H
#define WEIR_TASKMANAGER_OPERATORS_USER_PROCESS_CALL_H

#include "taskmanager/operators/user/process_maps.h"

#define WEIR_PROCESS_STOP_AT_TIMERS (1U << 31) /* in the number of a request's table */

enum { WEIR_PROCESS_STATE_BYTES_MAX = 4 << 20 }; /* of one key's fields */

/* What a call is about. Everything that it points to stays until the call has ended. */
struct weir_process_work {
    /* Each key once, in the order in which the rows first have them. Broadcast rows have none. */
    struct weir_process_key *const *keys;
    uint32_t nkeys;
    int64_t watermark_ms;
    /* If there is one, the call fires the earliest timer of this clock for each key. */
    enum weir_user_clock clock;
    int64_t clock_rowtime_ms; /* the event time that timers of processing time give their output */
    /* Otherwise it has these rows. */
    uint32_t table;
    bool stops_at_timers;           /* the host is to stop before a row that must wait for a timer */
    const struct weir_column *cols; /* those that the function reads */
    const uint16_t *sel;            /* NULL: the first ones */
    uint32_t nrows;
    const uint32_t *key_of_row;
    const uint8_t *kinds;        /* or NULL */
    const int64_t *times_us;     /* or NULL */
    struct weir_slice migration; /* if not empty, the rows have no columns, and are for the function's migration hook */
};

enum weir_process_phase { WEIR_PROCESS_IDLE, WEIR_PROCESS_BEGUN, WEIR_PROCESS_TALKING, WEIR_PROCESS_EDITING };

struct weir_process_call {
    struct weir_op_keyed *keyed;
    struct weir_process_keys *keys;
    struct weir_process_maps *maps;
    struct weir_arena *arena; /* also for the work; weir_process_call_prepare empties it */
    enum weir_process_phase phase;
    uint32_t done; /* once it is idle again: how many of the first rows or timers are done, at least one */
    struct {
        struct weir_callee *callee;
        struct weir_schema *key_schema; /* NULL if keys have no columns */
        struct weir_process_work work;
        struct weir_user_request request;
        const struct weir_user_answer *answer;
        struct weir_batch *key_rows, *state_rows;
        struct weir_process_timer *timers;
        struct weir_arena *step_arena;
        uint32_t origins_end; /* no output so far belongs to this row or a later one */
        uint32_t keys_done, edits_done;
    } priv;
};

/* INVALID. */
enum weir_rc weir_process_call_init(struct weir_process_call *call, struct weir_op_keyed *keyed, struct weir_process_keys *keys,
                                    struct weir_process_maps *maps, struct weir_error *err) WEIR_CHECKED;
void weir_process_call_fini(struct weir_process_call *call); /* accepts zeroed, and one that is under way */

/* The columns of the operator's present batch that the function reads. They are borrowed. */
const struct weir_column *weir_process_call_columns(const struct weir_process_call *call);

/* How many rows or timers the function is expected to handle with that effort, at least 1. */
uint64_t weir_process_call_rows_within(const struct weir_process_call *call, uint64_t effort);

/* Empties the arena, and returns how many of `count` rows or timers the next call should have. */
uint32_t weir_process_call_prepare(struct weir_process_call *call, enum weir_user_frame frame, uint32_t count);

void weir_process_call_begin(struct weir_process_call *call, const struct weir_process_work *work);

/* Does one step, which is repeated until the phase is IDLE. Any error fails the task. */
enum weir_rc weir_process_call_step(struct weir_process_call *call, struct weir_error *err) WEIR_CHECKED;

#endif
