#include "jobmanager/daemon/services/jm_reload.h"

#include "jobmanager/daemon/jm_internal.h"
#include "jobmanager/job/job_reload.h"

/* NULL after an error. */
static struct weir_job *find_running(struct weir_jm *jm, const struct weir_job_view *job, struct weir_error *err)
{
    weir_owner_assert(&jm->owner);
    struct weir_job *running = weir_dispatcher_job(jm->dispatcher, weir_slice_str(job->id));
    if (running == NULL || job->graph == NULL || weir_job_state_terminal(job->state) || job->state == WEIR_JOB_CANCELLING) {
        (void)weir_error_set(err, WEIR_STATE, "job %s is %s, and loads no more tables", job->id, weir_job_state_name(job->state));
        return NULL;
    }
    return running;
}

enum weir_rc weir_jm_ask_reload(struct weir_jm *jm, const struct weir_job_view *job, const char *table, uint64_t request,
                                bool *out_is_committed, struct weir_error *err)
{
    struct weir_job *running = find_running(jm, job, err);
    return running != NULL ? weir_job_ask_reload(running, table, request, out_is_committed, err) : err->rc;
}

enum weir_rc weir_jm_ask_verify(struct weir_jm *jm, const struct weir_job_view *job, const struct weir_verify_request *request,
                                bool *out_is_accepted, struct weir_error *err)
{
    if (job->state == WEIR_JOB_CANCELLING) { /* a release may be replacing it, and the client then asks its successor */
        *out_is_accepted = false;
        return WEIR_OK;
    }
    struct weir_job *running = find_running(jm, job, err);
    return running != NULL ? weir_job_ask_verify(running, request, out_is_accepted, err) : err->rc;
}
