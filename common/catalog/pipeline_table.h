/* What JobManagers and TaskManagers both know of the tables of the connector "pipeline". Pure. */
#ifndef WEIR_COMMON_CATALOG_PIPELINE_TABLE_H
#define WEIR_COMMON_CATALOG_PIPELINE_TABLE_H

#include "common/plan/jobgraph.h"

bool weir_pipeline_is_read_by(const struct weir_opspec *op);
bool weir_pipeline_is_used_by(const struct weir_jobgraph *job);

/* The name under which the job's position is kept; the caller frees it. NULL for a SELECT and for a
 * job without checkpoints, which leave no position. */
char *weir_pipeline_reader_id_copy(const struct weir_jobgraph *job, const struct weir_table_spec *table);

/* Refuses a job that would publish the same pipeline as `other`, or read one under the same id.
 * `other` may be the job itself. EXISTS. */
enum weir_rc weir_pipeline_check_apart(const struct weir_jobgraph *job, const struct weir_jobgraph *other,
                                       struct weir_error *err) WEIR_CHECKED;

#endif
