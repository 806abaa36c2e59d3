/*
 * A multiplexer (mux) merges the output that several tasks of one TaskManager send along a wide edge, and
 * partitions it for all of them. With n tasks, the edge has n times fewer channels, watermarks and
 * barriers, and its batches are n times larger. exchange/shuffle_plan.h decides who shares one.
 *
 * It is a gate connected to a writer. It has no state and no operator, and the JobManager does not
 * know of it. Like a task, it runs in steps, and has no thread of its own (see mux_thread.h).
 *
 * [MUX-1] Each producer's rows keep their order. Barriers are aligned (GATE-5), so a checkpoint
 *     finds no row in a multiplexer.
 * [MUX-2] Its watermark is the least of its active producers' (GATE-11). It is idle, or ends, when
 *     all of them are or do.
 * [MUX-3] It relays pauses (CHANNEL-5) and watermark alignment (CHANNEL-7).
 * [MUX-4] Diagnoses still name tasks. Consumers learn whose barrier is missing (GATE-12), and
 *     producers which consumer is full and which key groups are hot.
 */
#ifndef WEIR_TASKMANAGER_TASK_MUX_H
#define WEIR_TASKMANAGER_TASK_MUX_H

#include "common/base/clock.h"
#include "common/plan/jobgraph.h"
#include "common/plan/samples.h"
#include "taskmanager/exchange/channel.h"

struct weir_mux;

/* The graph and the clock outlive the multiplexer. */
struct weir_mux_spec {
    const struct weir_jobgraph *graph;
    uint32_t edge;
    uint32_t leader; /* the lowest subtask of its producers */
    const struct weir_clock *clock;
    int64_t debloat_ms;
    const _Atomic uint32_t *row_weight; /* DEBLOAT-8; may be NULL */
};

struct weir_mux *weir_mux_create(const struct weir_mux_spec *spec);
void weir_mux_destroy(struct weir_mux *mux); /* releases its ends of all channels */

const struct weir_edge *weir_mux_edge(const struct weir_mux *mux);

/* Before the first step: the channel of each producer, and those to all consumers, in their order. */
void weir_mux_add_input_take(struct weir_mux *mux, uint32_t subtask, struct weir_channel *channel);
void weir_mux_add_outputs_take(struct weir_mux *mux, struct weir_channel *const *channels);

/* Does a bounded amount of work. Returns the longest sleep before the next step in milliseconds, or -1
 * to sleep until it is woken. */
int64_t weir_mux_step(struct weir_mux *mux);

/* The checkpoint was aborted, so its barriers block nothing any more. Any thread; wake the multiplexer next. */
void weir_mux_abort(struct weir_mux *mux, uint64_t checkpoint);

/* Adds to a producer's sample what its own writer cannot know (MUX-4). Any thread. */
void weir_mux_complete_sample(struct weir_mux *mux, struct weir_task_sample *sample);

#endif
