/* `weir reload` and `weir verify`: a source that reads a database's log is asked to load a table again, or to verify tables. */
#ifndef WEIR_JOBMANAGER_JOB_JOB_RELOAD_H
#define WEIR_JOBMANAGER_JOB_JOB_RELOAD_H

#include "common/plan/table_status.h"
#include "jobmanager/job/job.h"

/* `request` is not 0. The caller repeats the call with the same one until it is committed.
 * NOT_FOUND: the job loads no such table. STATE: it takes no checkpoints. */
enum weir_rc weir_job_ask_reload(struct weir_job *job, const char *table, uint64_t request, bool *out_is_committed, struct weir_error *err)
    WEIR_CHECKED;

/* Likewise, until every source with such a table has accepted the request. STATE also if the job's level is too low. */
enum weir_rc weir_job_ask_verify(struct weir_job *job, const struct weir_verify_request *request, bool *out_is_accepted,
                                 struct weir_error *err) WEIR_CHECKED;

#endif
