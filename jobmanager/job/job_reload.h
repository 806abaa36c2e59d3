/* `weir reload`: a source that reads a database's log is asked to load one of its tables again. */
#ifndef WEIR_JOBMANAGER_JOB_JOB_RELOAD_H
#define WEIR_JOBMANAGER_JOB_JOB_RELOAD_H

#include "jobmanager/job/job.h"

/* `request` is not 0. The caller repeats the call with the same one until it is committed.
 * NOT_FOUND: the job loads no such table. STATE: it takes no checkpoints. */
enum weir_rc weir_job_ask_reload(struct weir_job *job, const char *table, uint64_t request, bool *out_is_committed, struct weir_error *err)
    WEIR_CHECKED;

#endif
