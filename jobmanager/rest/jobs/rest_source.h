/*
 * The source of a job's Python program. Any line of a program can hold a secret, so only an operator
 * who may change the job can read it. Literals that look like secrets are hidden even then.
 */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_SOURCE_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_SOURCE_H

#include "jobmanager/rest/rest_request.h"

/* GET /jobs/JOB/source */
void weir_rest_source_get(struct weir_rest_request *request);

#endif
