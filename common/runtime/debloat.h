/*
 * Bounds the rows that are on their way by the time they take to move on. A barrier waits behind all
 * of them, so queues of a fixed size would make a slow job's checkpoints take minutes.
 *
 * The *target* is taskmanager.network.memory.buffer-debloat.target. The sizes of queues in bytes
 * still hold; these bounds only lower them.
 *
 * [DEBLOAT-1] Bounds follow from the rows that have really passed within a target time, and never
 *     from an estimate of what could pass. So a job begins with small bounds, and so does a burst
 *     after a long quiet time. Each round trip raises them, which takes a fast job milliseconds.
 * [DEBLOAT-2] A channel holds a quarter of those rows.
 * [DEBLOAT-3] A source's batch grows more slowly than its rate. A gate takes one batch from each
 *     channel in turn, so with batches in proportion to rates, a source that is ahead would stay so.
 * [DEBLOAT-4] A sink's requests take a third of the target. A server that needs long even for few
 *     rows gets four times its quickest answer, since smaller requests would only slow it down.
 * [DEBLOAT-5] That quickest answer is forgotten only after many slow ones at the least bound. Answers
 *     also wait behind the requests of other subtasks, which would else raise each other's bounds.
 * [DEBLOAT-6] A source's batch may have WEIR_DEBLOAT_ROWS_MIN rows, unless the source has been behind
 *     for half of the target. Then single rows may be costly, as in front of a join with many matches.
 * [DEBLOAT-7] That number of rows falls by at most a quarter in each target time. Barrier alignment
 *     stalls a channel, and on overloaded cores the round trips are too slow to regain lost bounds
 *     before the next checkpoint.
 * [DEBLOAT-8] On crowded cores a round trip takes about as long as a channel's rows should, so its bound
 *     could never grow. The rows of complete periods then count up to three times (taskmanager/task/crowding.h).
 *     Rows of the present period count once, since they may only have filled the queues in front of a slow step.
 *     Consecutive queues would multiply that error.
 * [DEBLOAT-9] On crowded cores most CPU goes to the fixed cost of batches, so the rate follows the size of a batch, and
 *     small batches keep themselves small. A source's batch is then multiplied by the square of the weight of
 *     DEBLOAT-8, up to the rows that DEBLOAT-7 keeps of complete periods. The first few of those do not count,
 *     since they may only have filled the queues.
 *
 * Pure. Each struct belongs to one thread at a time.
 */
#ifndef WEIR_COMMON_RUNTIME_DEBLOAT_H
#define WEIR_COMMON_RUNTIME_DEBLOAT_H

#include <stdbool.h>
#include <stdint.h>

enum { WEIR_DEBLOAT_ROWS_MIN = 8 };

/* Counts the rows that pass one place, in periods of the target's length. Zeroed, it has seen none. */
struct weir_flow {
    int64_t period_began_ms;
    uint32_t rows;        /* in the present period */
    uint32_t rows_before; /* in the period before it */
    uint32_t rows_kept;   /* DEBLOAT-7 */
};

/* now_ms is monotonic, and target_ms is above 0. */
void weir_flow_add(struct weir_flow *flow, uint32_t rows, int64_t now_ms, int64_t target_ms);

/* The most rows in a channel that the flow enters (DEBLOAT-2). */
uint32_t weir_flow_channel_rows(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms);

/* The same on crowded cores. The weight is at least 1 (DEBLOAT-8). */
uint32_t weir_flow_weighed_channel_rows(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms, uint32_t weight);

/* The most rows in the next batch of the source that the flow leaves (DEBLOAT-3). For behind_ms,
 * that source has always had as many rows as it was asked for (DEBLOAT-6). The weight is at least 1 (DEBLOAT-9). */
uint32_t weir_flow_batch_rows(const struct weir_flow *flow, int64_t now_ms, int64_t behind_ms, int64_t target_ms, uint32_t weight);

/* How many rows a sink may hold that its server has not answered yet (DEBLOAT-4). */
struct weir_sink_window {
    int64_t target_ms; /* 0: the bound is always rows_max */
    uint64_t rows_max;
    uint64_t rows;
    int64_t latency_us;    /* the quickest answer; 0 before the first */
    uint32_t slow_answers; /* in a row, at the least bound */
};

void weir_sink_window_init(struct weir_sink_window *window, int64_t target_ms, uint64_t rows_max);

/* The sink takes a further batch while it holds fewer rows than this, which is at least 1. */
uint64_t weir_sink_window_rows(const struct weir_sink_window *window);

/* A request has taken so long. `rows` is how many the sink must hold to keep up such requests. */
void weir_sink_window_note_answer(struct weir_sink_window *window, uint64_t rows, int64_t took_us);

/* Raises the bound to rows_max, until an answer takes too long. */
void weir_sink_window_open(struct weir_sink_window *window);

#endif
