/*
 * Runs the statements of a script that read, fill, switch or list materialized views. Each can be
 * repeated (SCRIPT-3). The leader's thread.
 */
#ifndef WEIR_JOBMANAGER_SCRIPT_SCRIPT_VIEWS_H
#define WEIR_JOBMANAGER_SCRIPT_SCRIPT_VIEWS_H

#include "jobmanager/script/script.h"

bool weir_script_views_applies(const struct weir_script *script, uint32_t statement);

/* May change the statement's graph and answer, and add notices. `user` and the script are borrowed until
 * done is called. That happens on another thread only with an error, when the JobManager is stopping. */
void weir_script_views_run(struct weir_jm *jm, const char *user, struct weir_script *script, uint32_t statement, weir_jm_done_fn *done,
                           void *ctx);

/* True if the graph is a view's, and its name is taken by the job of a view. Running it resolves that. */
bool weir_script_views_settles_name(const struct weir_jm *jm, const struct weir_jobgraph *graph);

/* Adds notices of what the jobs of the views that the statement drops will leave on their servers. */
void weir_script_views_note_drops(struct weir_jm *jm, struct weir_sql_plan *plan, const struct weir_sql_result *result);

#endif
