/*
 * How often a source that has caught up needs to ask its server for records. A request and its batch
 * cost about as much for one record as for a hundred, so asking less often saves most of a job's CPU
 * at moderate rates. Pure.
 *
 * [READINTERVAL-1] The interval is a small part of a delay that the user has accepted for every sink
 *     that the source leads to: the mini-batch latency, the sink's buffer interval, or the checkpoint
 *     interval of a sink that shows rows only at checkpoints.
 * [READINTERVAL-2] It is also a small part of any idle timeout, so it makes no busy split idle.
 * [READINTERVAL-3] It mixes the rows of different splits by up to its length. So there is none before
 *     operators that may make watermarks from the mixed rows, nor in a job of an earlier release.
 */
#ifndef WEIR_TASKMANAGER_IO_READ_INTERVAL_H
#define WEIR_TASKMANAGER_IO_READ_INTERVAL_H

#include "common/plan/jobgraph.h"

/* For the source with which the vertex begins. 0: it should ask without a pause. */
int64_t weir_read_interval_ms(const struct weir_jobgraph *graph, uint32_t vertex);

#endif
