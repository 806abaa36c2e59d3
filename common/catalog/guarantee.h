/*
 * What reaches a sink after a restart, in a job whose sources or sinks are users' functions. That depends on
 * the methods which those functions have, so no page of a connector can state it. Pure; any thread.
 */
#ifndef WEIR_COMMON_CATALOG_GUARANTEE_H
#define WEIR_COMMON_CATALOG_GUARANTEE_H

#include "common/plan/jobgraph.h"

struct weir_guarantee {
    const char *table;
    const char *level; /* "exactly-once", "at-least-once" or "none" */
    const char *reason;
};

/* False unless the vertex ends in a sink that is a function, or that gets rows from one. Texts lie in the arena or the graph. */
bool weir_guarantee_of_vertex(const struct weir_jobgraph *graph, uint32_t vertex, struct weir_arena *arena,
                              struct weir_guarantee *out_guarantee);

#endif
