/*
 * COMBINE delays the changes of a changelog, and emits their net effect (change_buffer.h). It is in no
 * job graph: a task adds it to its chain (taskmanager/task/combine_plan.h).
 *
 * [COMBINE-1] The buffer is flushed before each barrier and at the end of input, so there is no state.
 *     It is also flushed before other tasks see IDLE, since later rows would end that idleness.
 * [COMBINE-2] Watermarks pass the buffered rows. No downstream operator depends on them (COMBINEPLAN-1).
 * [COMBINE-3] With debloating, the buffer has no more keys than recent flushes could emit in the
 *     allowed drain time, since a barrier waits for them.
 * [COMBINE-4] With debloating, output that was slow is followed by a short time in which changes are
 *     buffered. The input then flows freely, so the batches of a lagging job grow instead of shrinking.
 * [COMBINE-5] A buffer that no setting has asked for is bypassed for a while when it has saved little.
 *     So is a mini-batch buffer of a source's changes, if a later buffer combines what the sinks get.
 * [COMBINE-6] The buffer is flushed when it exceeds its share of the memory, or when memory is short.
 *
 * Unlike other operators it reads the task's clock, so OP-1 holds only for the sum of its changes.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_CHANGELOG_COMBINE_H
#define WEIR_TASKMANAGER_OPERATORS_CHANGELOG_COMBINE_H

#include "taskmanager/operators/changelog/change_buffer.h"
#include "taskmanager/operators/op.h"

enum weir_combine_hold {
    WEIR_HOLD_NEVER,
    WEIR_HOLD_WHEN_BEHIND, /* only COMBINE-4 */
    WEIR_HOLD_UNTIL_BARRIER,
    WEIR_HOLD_FOR_INTERVAL, /* from the first buffered change on */
    /* Until the wall clock reaches a multiple of the interval. Later stages flush slightly later, so
     * that their delays do not add up. */
    WEIR_HOLD_MINI_BATCH,
};

struct weir_combine_spec {
    bool drops_unchanged; /* within each batch, whether or not it is buffered */
    bool is_optional;     /* COMBINE-5 applies although a setting has asked for the buffer */
    enum weir_combine_hold hold;
    struct weir_netting netting;
    int64_t interval_ms;
    int64_t keys_max;     /* no limit unless it is above 0 */
    uint32_t stage;       /* the number of buffers upstream */
    uint32_t memory_part; /* the job's memory for buffers is divided by this */
};

extern const struct weir_op_vtable weir_combine_op;

/* Times the output. Called between all events, also while the output is blocked. is_paused: rows are
 * pending downstream (CHAIN-9, OWE-2). Returns the time until the next call is due, or -1. */
int64_t weir_combine_op_watch_output(struct weir_op *op, bool is_paused);

/* The time until the `flush` hook is due; -1 if the buffer is empty. */
int64_t weir_combine_op_wait_ms(const struct weir_op *op);

#endif
