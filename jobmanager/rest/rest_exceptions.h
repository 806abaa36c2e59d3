/* A job's failures as the JSON documents of Flink's REST API. The rules of rest_job.h hold. */
#ifndef WEIR_JOBMANAGER_REST_REST_EXCEPTIONS_H
#define WEIR_JOBMANAGER_REST_REST_EXCEPTIONS_H

#include "jobmanager/rest/rest_job.h"

/* GET /jobs/:jobid/exceptions; at most entries_max, the newest first. */
struct json_t *weir_rest_job_exceptions(const struct weir_job_view *job, const struct weir_rest_world *world, uint32_t entries_max);

#endif
