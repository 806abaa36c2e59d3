/* GET and POST /jobs/:jobid/verify. */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_VERIFY_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_VERIFY_H

#include "jobmanager/rest/rest_request.h"

void weir_rest_verify_get(struct weir_rest_request *request);
void weir_rest_verify_post(struct weir_rest_request *request);

#endif
