/*
 * Names the tables that get rows a second time when a job continues from a state that it has
 * already run past. These are all tables that are not written exactly once. Pure.
 */
#ifndef WEIR_JOBMANAGER_RELEASE_REPEATED_ROWS_H
#define WEIR_JOBMANAGER_RELEASE_REPEATED_ROWS_H

#include "common/plan/jobgraph.h"

/* True if some table gets rows before a checkpoint has committed them. */
bool weir_repeated_rows_are_possible(const struct weir_jobgraph *graph);

/* A sentence that names those tables, or NULL if there are none. */
const char *weir_repeated_rows_describe(const struct weir_jobgraph *graph, const char *job_id, struct weir_arena *arena);

#endif
