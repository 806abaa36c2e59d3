/*
 * Decides whether a stop takes the job's last checkpoint as its savepoint. A job in a crash loop
 * cannot take a new one, and has published nothing exactly once since that checkpoint. So the
 * stop loses nothing, and only other sinks get rows again (SAVE-6 in job/job_savepoint.c). Pure.
 */
#ifndef WEIR_JOBMANAGER_RELEASE_CRASH_LOOP_H
#define WEIR_JOBMANAGER_RELEASE_CRASH_LOOP_H

#include "jobmanager/api/jm_api.h"
#include "jobmanager/ha/meta.h"

/* A job that runs, and whose last failure is older than this, is asked for a new savepoint, unless
 * the loop has already made such a stop fail. */
enum { WEIR_CRASH_LOOP_CALM_MS = 10000 };

/* True if the request is a failed stop, and the job has failed again since it was made. A stop that failed
 * for another reason, such as its directory, says nothing about the job. */
bool weir_crash_loop_interrupted(const struct weir_meta_job *job, const struct weir_ha_savepoint *request);

/* The id of the checkpoint that a stop is to take, or 0 if the job is to take a new one. */
uint64_t weir_crash_loop_stop_checkpoint(const struct weir_meta_job *job, enum weir_job_state state, uint32_t level, int64_t now_ms);

#endif
