/* A job's checkpoints as the JSON documents of Flink's REST API. The rules of rest_job.h hold. */
#ifndef WEIR_JOBMANAGER_REST_REST_CHECKPOINTS_H
#define WEIR_JOBMANAGER_REST_REST_CHECKPOINTS_H

#include "jobmanager/rest/rest_job.h"

/* GET /jobs/:jobid/checkpoints. */
struct json_t *weir_rest_job_checkpoints(const struct weir_job_view *job);

/* GET /jobs/:jobid/checkpoints/config; the job has a graph. */
struct json_t *weir_rest_job_checkpoints_config(const struct weir_job_view *job);

#endif
