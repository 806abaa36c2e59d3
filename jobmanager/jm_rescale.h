/* The bounds of a job's parallelism, as the HTTP API reads and sets them. Mailbox thread, leader. */
#ifndef WEIR_JOBMANAGER_JM_RESCALE_H
#define WEIR_JOBMANAGER_JM_RESCALE_H

#include "jobmanager/jm_api.h"
#include "proto/ha_codec.h"

struct weir_ha_bounds weir_jm_bounds(const struct weir_jm *jm, const struct weir_job_view *job);

/* done is called when the bounds are in the log; the job follows them after its next checkpoint.
 * STATE: the job ends or takes no checkpoints, or the cluster's level is too low. */
void weir_jm_bounds_set(struct weir_jm *jm, const struct weir_job_view *job, struct weir_ha_bounds bounds,
                        weir_jm_done_fn *done, void *ctx);

#endif
