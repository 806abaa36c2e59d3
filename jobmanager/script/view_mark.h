/*
 * Tracks whether a view's state is what its query gives over all input. It is not after `weir release`
 * has changed the query for future rows only, and CREATE OR REPLACE must then rebuild the view. A job
 * whose state equals its query has its own id as a mark in its graph. The leader's thread.
 */
#ifndef WEIR_JOBMANAGER_SCRIPT_VIEW_MARK_H
#define WEIR_JOBMANAGER_SCRIPT_VIEW_MARK_H

#include "jobmanager/api/jm_api.h"

/* Nobody else has the graph yet. */
void weir_view_mark_set(struct weir_jobgraph *graph, const char *job_id);

/* True if a job of this graph may take over the view's state, and then equals its query. */
bool weir_view_mark_carries_over(struct weir_jm *jm, const struct weir_job_view *job, const struct weir_jobgraph *graph);

#endif
