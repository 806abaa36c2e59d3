/* Serves openapi.yml and schemas.yml, which lie in the program. */
#ifndef WEIR_JOBMANAGER_REST_REST_OPENAPI_H
#define WEIR_JOBMANAGER_REST_REST_OPENAPI_H

#include "jobmanager/rest/rest_request.h"

void weir_rest_openapi_get(struct weir_rest_request *request);
void weir_rest_openapi_get_schemas(struct weir_rest_request *request);

#endif
