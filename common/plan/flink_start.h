/*
 * A job that takes over from Flink names Flink's savepoint in a job parameter. It is not the job's
 * `start`, since no task restores from it. Until the job has a checkpoint, the hosts of a DataStream
 * job import that savepoint in every attempt (docs/internals/flink-savepoints.md).
 */
#ifndef WEIR_COMMON_PLAN_FLINK_START_H
#define WEIR_COMMON_PLAN_FLINK_START_H

#include "common/plan/jobgraph.h"

#define WEIR_FLINK_START_PARAMETER "weir.flink-savepoint"

/* The savepoint's folder, or NULL if the job takes over nothing. */
static inline const char *weir_flink_start_dir(const struct weir_job_settings *settings)
{
    for (uint32_t i = 0; i < settings->nparameters; i++) {
        if (strcmp(settings->parameters[i].key, WEIR_FLINK_START_PARAMETER) == 0) {
            return settings->parameters[i].value;
        }
    }
    return NULL;
}

#endif
