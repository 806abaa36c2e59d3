/*
 * Matches the Kafka offsets in a savepoint of a Flink SQL job with the sources of a job. The
 * savepoint names no tables, so a source continues the offsets of the topics that it reads. Pure.
 */
#ifndef WEIR_JOBMANAGER_SCRIPT_FLINK_SOURCES_H
#define WEIR_JOBMANAGER_SCRIPT_FLINK_SOURCES_H

#include "common/plan/jobgraph.h"

struct weir_flink_offsets;

/* What becomes of one state. The texts are those of `weir plan`. */
struct weir_flink_fate {
    const char *fate, *name, *title, *why;
};

struct weir_flink_sources {
    struct weir_flink_fate *fates; /* in the graph's arena */
    size_t count;
    struct weir_error refusal; /* its rc is OK if nothing is lost, or if the graph allows that */
};

/* Changes a graph that nobody else has yet, so that its sources begin at the offsets, and it restores nothing. */
struct weir_flink_sources weir_flink_sources_continue(struct weir_jobgraph *graph, const struct weir_flink_offsets *offsets);

#endif
