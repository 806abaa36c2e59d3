/*
 * A task's output: partitions batches over the channels of its edges.
 *
 * [WRITER-1] emit never fails and never blocks: what finds no room is kept back in order (bounded
 *     by the output of one input batch), and `ready` turns false until it has gone out. A task
 *     whose writer is not ready takes no input but serves its mails.
 * [WRITER-2] Control goes to every channel of every edge, behind the batches already emitted; a
 *     watermark kept back is replaced by a newer one.
 * [WRITER-3] Rows of one key go to one channel in their order.
 * [WRITER-4] A batch of many megabytes is sent in pieces, so that each fits a frame of a link. A -U
 *     stays with the row behind it, unless it is that large itself.
 * [WRITER-5] On a paced edge, rows and watermarks may wait (pacer.h). A watermark never overtakes a row,
 *     and a barrier, IDLE or END overtakes neither.
 *
 * One thread.
 */
#ifndef WEIR_TASKMANAGER_EXCHANGE_WRITER_H
#define WEIR_TASKMANAGER_EXCHANGE_WRITER_H

#include "common/base/clock.h"
#include "common/data/tally.h"
#include "common/plan/jobgraph.h"
#include "taskmanager/exchange/channel.h"
#include "taskmanager/exchange/shuffle_plan.h"

struct weir_writer;

/* subtask: of the producing task, for REBALANCE's first channel. */
struct weir_writer *weir_writer_create(uint32_t max_parallelism, uint32_t subtask);
void weir_writer_destroy(struct weir_writer *writer); /* releases the producer ends; accepts NULL */

/* Limits each channel to the rows that its recent speed allows (DEBLOAT-2), unless target_ms is 0. The
 * clock outlives the writer. Before the first edge. */
void weir_writer_debloat(struct weir_writer *writer, const struct weir_clock *clock, int64_t target_ms);

/* DEBLOAT-8. Other threads change the weight, which outlives the writer. Without this call, or with NULL, it is 1. */
void weir_writer_weigh_rows(struct weir_writer *writer, const _Atomic uint32_t *weight);

/* Adds an edge with its channels in order of the consumer's subtasks (FORWARD: exactly one). The edge outlives the writer; channels are the
 * writer's now. Before the first emit. */
void weir_writer_add_edge_take(struct weir_writer *writer, const struct weir_edge *edge, struct weir_channel *const *channels, uint32_t count);

/* Paces the edge that was added last (WRITER-5). The writer needs the clock of weir_writer_debloat. */
void weir_writer_pace(struct weir_writer *writer, struct weir_pacing pacing);

/* The one channel of the last edge leads to a multiplexer, which has so many consumers. */
void weir_writer_set_multiplexed(struct weir_writer *writer, uint32_t consumers);

/* On the edge that was added last, a row with NULL in one of these keys (a bit for each) goes to a consumer
 * that depends only on its producer. Such rows are thus spread out, and stay in order. */
void weir_writer_scatter_nulls(struct weir_writer *writer, uint64_t keys);

/* For a multiplexer: the subtask that has produced the next rows. */
void weir_writer_set_producer(struct weir_writer *writer, uint32_t subtask);

/* Sends what has waited long enough, and wakes its consumers. Returns the milliseconds until it must be
 * called again, or -1 if nothing waits. */
int64_t weir_writer_send_due(struct weir_writer *writer);

/* Sends the batch (its reference is taken) along every edge but side edges; along the side edge of one kind. */
void weir_writer_emit_take(struct weir_writer *writer, struct weir_batch *batch);
void weir_writer_emit_side_take(struct weir_writer *writer, enum weir_side side, struct weir_batch *batch);

/* The columns of that side edge, or NULL if there is none. */
const struct weir_schema *weir_writer_side_schema(const struct weir_writer *writer, enum weir_side side);

/* Sends a control element along every channel. */
void weir_writer_broadcast(struct weir_writer *writer, struct weir_element element);

/* Tries to send what was kept back; whether everything is out and every channel has room. */
bool weir_writer_ready(struct weir_writer *writer);

/* Wakes the consumers whose wake-ups were deferred (CHANNEL-8). */
void weir_writer_announce(struct weir_writer *writer);

/* Whether a consumer asked for a pause (CHANNEL-5) when the writer was last found ready. */
bool weir_writer_is_paused(const struct weir_writer *writer);

/* Whether nothing is kept back (END has really gone out). */
bool weir_writer_drained(struct weir_writer *writer);

/* Whether the last look at the channels, by `ready` or `drained`, found no room. */
bool weir_writer_was_full(const struct weir_writer *writer);

/* The consumer of the channel that holds the writer up most. False: all channels are empty. */
bool weir_writer_fullest(struct weir_writer *writer, uint32_t *out_vertex, uint32_t *out_subtask);

/* Fills key_groups, nkey_groups and keyed_vertex, from the keyed edge that is most uneven. An edge
 * with a single consumer hashes no keys, and so has no key groups. */
struct weir_task_sample;
void weir_writer_sample_key_groups(const struct weir_writer *writer, struct weir_task_sample *sample);

/* From now on the tallies have digests. */
void weir_writer_keep_digests(struct weir_writer *writer);

/* The rows that went along an edge before the last barrier, once for each consumer that got them. Edges
 * are numbered as they were added. False: there is no such edge. */
bool weir_writer_sent_before_barrier(const struct weir_writer *writer, uint32_t edge, uint32_t *out_vertex, struct weir_tally *out_sent);

/* Rows and bytes emitted so far (a row counts once per edge). */
uint64_t weir_writer_rows(const struct weir_writer *writer);
uint64_t weir_writer_bytes(const struct weir_writer *writer);

#endif
