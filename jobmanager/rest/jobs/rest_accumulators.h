/* GET /jobs/:jobid/task-accumulators gives a Flink program the serialized accumulators of one finished task. */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_ACCUMULATORS_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_ACCUMULATORS_H

#include "jobmanager/rest/rest_request.h"

void weir_rest_accumulators_get(struct weir_rest_request *request);

#endif
