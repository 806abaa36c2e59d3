/* The document of a job's CDC tables. Pure; the caller owns the result. */
#ifndef WEIR_JOBMANAGER_REST_JOBS_REST_TABLES_H
#define WEIR_JOBMANAGER_REST_JOBS_REST_TABLES_H

#include "jobmanager/api/jm_api.h"

#include <jansson.h>

/* Example keys are users' data, so viewers do not get them. */
json_t *weir_rest_tables(const struct weir_job_view *job, bool with_examples);

/* Appends the tables that a copy leaves out, as paused ones that cannot be verified. */
void weir_rest_tables_add_skipped(const struct weir_job_view *job, json_t *tables);

#endif
