/*
 * Computes the calls of OVER for the rows of one partition, one small move at a time. The rows lie in
 * a MAP by position. The current row and both ends of its frame only move forwards, so a row costs
 * the same however wide the frame is.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_CALLS_H
#define WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_CALLS_H

#include "taskmanager/operators/op_keyed.h"

/* The beginning of a partition's payload, which the accumulators follow. Rows are counted from 0. */
struct weir_over_partition {
    int64_t count;
    int64_t next;                   /* the first row that has not been emitted */
    int64_t first_kept;             /* earlier rows have been erased */
    int64_t frame_begin, frame_end; /* the rows that the aggregates have */
    int64_t rank, dense_rank;       /* of the row before `next` */
    int64_t forget_at_ms;
};

struct weir_over_states {
    struct weir_state *partitions; /* a VALUE */
    struct weir_state *rows;       /* a MAP by position, as weir_sortkey_put_i64 writes it */
    struct weir_state *values;     /* a MAP that belongs to the aggregates */
};

struct weir_over_calls;

/* Declares the states. *out_calls is set, and to be destroyed, after an error too. */
enum weir_rc weir_over_calls_create(struct weir_op_keyed *keyed, struct weir_over_states *out_states,
                                    struct weir_over_calls **out_calls, struct weir_error *err) WEIR_CHECKED;
void weir_over_calls_destroy(struct weir_over_calls *calls); /* accepts NULL */

/* Turns to a partition, whose key and writable payload are borrowed until its END. */
void weir_over_calls_begin(struct weir_over_calls *calls, struct weir_state_rows key, uint8_t *payload);

/* Lets go of all that is borrowed from the states, so that the operator can rest. If a partition
 * is unfinished, go_on is to be given its payload anew. RESOURCE, CORRUPT. */
enum weir_rc weir_over_calls_pause(struct weir_over_calls *calls, bool *out_is_unfinished, struct weir_error *err) WEIR_CHECKED;
void weir_over_calls_go_on(struct weir_over_calls *calls, uint8_t *payload);

/* Makes one move. END: all rows of the partition have their results, and those that no later row
 * needs are erased; or no partition has begun. DATA, RESOURCE, CORRUPT. */
enum weir_rc weir_over_calls_next(struct weir_over_calls *calls, struct weir_error *err) WEIR_CHECKED;

/* Adds the finished rows to the operator's queue. `next` does so itself when there are many. */
void weir_over_calls_flush(struct weir_over_calls *calls);

#endif
