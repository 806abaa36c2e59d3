/* The routes that read a savepoint, and that compare a new version of a job with its state. */
#ifndef WEIR_JOBMANAGER_REST_STATE_REST_STATE_H
#define WEIR_JOBMANAGER_REST_STATE_REST_STATE_H

#include "common/layout/table_change.h"
#include "jobmanager/rest/rest_request.h"

void weir_rest_state_get(struct weir_rest_request *request);
void weir_rest_state_get_flink(struct weir_rest_request *request);
void weir_rest_state_get_rows(struct weir_rest_request *request);
void weir_rest_state_get_steps(struct weir_rest_request *request);
void weir_rest_state_plan(struct weir_rest_request *request);

/* The member "changes" of a plan, as a new reference. */
struct json_t *weir_rest_state_changes(struct weir_table_changes given);

#endif
