/*
 * Decides which edges are wide, how they are paced, and which of their producers share a multiplexer
 * (task/mux.h). Every TaskManager derives the same plan from the deployment. Pure.
 */
#ifndef WEIR_TASKMANAGER_EXCHANGE_SHUFFLE_PLAN_H
#define WEIR_TASKMANAGER_EXCHANGE_SHUFFLE_PLAN_H

#include "common/plan/jobgraph.h"

enum {
    WEIR_SHUFFLE_WIDE_CHANNELS = 32, /* producers times consumers */
    /* A multiplexer is one thread, so it must keep up with all its producers. Both ends of a link rely on
     * this number: changing it needs a new level. */
    WEIR_SHUFFLE_GROUP_MAX = 16,
};

/* The producers that send on the same channels. A group of one has no multiplexer. */
struct weir_shuffle_group {
    uint32_t leader; /* its lowest subtask */
    uint32_t size;
};

/* The periods of pacer.h. With 0, nothing of that kind waits. */
struct weir_pacing {
    int64_t rows_ms, watermark_ms;
};

bool weir_shuffle_is_wide(const struct weir_jobgraph *graph, const struct weir_edge *edge);

/* Of a wide edge. Rows wait for at most half of the buffer timeout. */
struct weir_pacing weir_shuffle_pacing(const struct weir_jobgraph *graph, const struct weir_edge *edge);

/* The group of each producer of a wide edge, in the arena; NULL if the edge cannot have multiplexers.
 * tm_ids: the TaskManager of each producer. */
const struct weir_shuffle_group *weir_shuffle_groups(const struct weir_jobgraph *graph, const struct weir_edge *edge, uint32_t level,
                                                     const char *const *tm_ids, struct weir_arena *arena);

/* False if no row or barrier may overtake a watermark. Watermarks on events must reach operators before
 * the rows after them, and INSERT OVERWRITE allows no barrier before the last watermark. */
bool weir_job_may_delay_watermarks(const struct weir_jobgraph *graph);

#endif
