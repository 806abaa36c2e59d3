/* GET and POST /jobs/:jobid/verify. */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_VERIFY_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_VERIFY_H

#include "jobmanager/rest/rest_request.h"

/* The status of the job's CDC tables. Example keys are users' data, so viewers do not get them. Pure. */
struct json_t *weir_rest_tables(const struct weir_job_view *job, bool with_examples);

void weir_rest_verify_get(struct weir_rest_request *request);
void weir_rest_verify_post(struct weir_rest_request *request);

#endif
