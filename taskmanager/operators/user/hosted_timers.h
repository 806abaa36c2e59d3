/*
 * The timers of a hosted chain. They are ordered by their bytes, which begin with the time, so the host
 * can keep only the nearest ones. They are entries of a MAP, with a space for each queue and a key for
 * each key group. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_TIMERS_H
#define WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_TIMERS_H

#include "taskmanager/operators/op.h"
#include "taskmanager/state/state.h"

struct weir_hosted_timers {
    const struct weir_op_ctx *ctx;
    struct weir_state *map;
};

/* Declares the state. */
void weir_hosted_timers_init(struct weir_hosted_timers *timers, const struct weir_op_ctx *ctx);

/* Sets or cancels a timer of one of the subtask's key groups. Doing so twice changes nothing. RESOURCE, CORRUPT. */
enum weir_rc weir_hosted_timers_edit(const struct weir_hosted_timers *timers, int64_t space, uint32_t group, struct weir_slice timer,
                                     bool is_set, struct weir_error *err) WEIR_CHECKED;

/* Appends the reply to a request for a page of timers. `out` is empty. CORRUPT. */
enum weir_rc weir_hosted_timers_read(const struct weir_hosted_timers *timers, struct weir_reader *in, struct weir_buf *out,
                                     struct weir_error *err) WEIR_CHECKED;

#endif
