/* POST /jobs/:jobid/reload. */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_RELOAD_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_RELOAD_H

#include "jobmanager/rest/rest_request.h"

void weir_rest_reload_post(struct weir_rest_request *request);

#endif
