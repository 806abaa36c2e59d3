#include "jobmanager/jm_rescale.h"

#include "common/base/mem.h"
#include "jobmanager/jm_internal.h"

struct errand {
    struct weir_jm *jm;
    char *job_id;
    weir_jm_done_fn *done;
    void *ctx;
};

static const struct weir_meta_job *find_meta(const struct weir_jm *jm, const char *job_id)
{
    return weir_meta_job(weir_dispatcher_meta(jm->dispatcher), weir_slice_str(job_id));
}

struct weir_ha_bounds weir_jm_bounds(const struct weir_jm *jm, const struct weir_job_view *job)
{
    return find_meta(jm, job->id)->bounds;
}

static enum weir_rc check_live(const struct weir_jm *jm, const char *job_id, struct weir_error *err)
{
    const struct weir_meta_job *meta = find_meta(jm, job_id);
    if (meta == NULL || meta->state != WEIR_META_LIVE) {
        return weir_error_set(err, WEIR_STATE, "job %s has ended or is ending, so its parallelism cannot change", job_id);
    }
    return WEIR_OK;
}

static enum weir_rc check_possible(const struct weir_jm *jm, const struct weir_job_view *job, struct weir_error *err)
{
    if (weir_meta_level(weir_dispatcher_meta(jm->dispatcher)) < WEIR_LEVEL_0_4) {
        return weir_jm_refuse_below_level("a change of parallelism", WEIR_LEVEL_0_4, err);
    }
    if (check_live(jm, job->id, err) != WEIR_OK) {
        return err->rc;
    }
    if (job->checkpoints == NULL) {
        return weir_error_set(err, WEIR_STATE, "job %s takes no checkpoints, so it would lose its state with another parallelism; "
                              "submit jobs with execution.checkpointing.interval", job->id);
    }
    return WEIR_OK;
}

static void set_on_committed(void *ctx, enum weir_rc rc, const struct weir_error *why)
{
    struct errand *errand = ctx;
    struct weir_error err = {0};
    if (rc == WEIR_OK) {
        rc = check_live(errand->jm, errand->job_id, &err);
        why = &err;
    }
    errand->done(errand->ctx, rc, why);
    weir_free(errand->job_id);
    weir_free(errand);
}

void weir_jm_bounds_set(struct weir_jm *jm, const struct weir_job_view *job, struct weir_ha_bounds bounds,
                        weir_jm_done_fn *done, void *ctx)
{
    weir_owner_assert(&jm->owner);
    struct weir_error err;
    if (check_possible(jm, job, &err) != WEIR_OK) {
        done(ctx, err.rc, &err);
        return;
    }
    struct errand *errand = weir_malloc(sizeof(*errand));
    *errand = (struct errand){.jm = jm, .job_id = weir_strdup(job->id), .done = done, .ctx = ctx};
    const struct weir_ha_record record = {.kind = WEIR_HA_BOUNDS, .job_id = job->id, .u.bounds = bounds};
    weir_dispatcher_propose(jm->dispatcher, &record, weir__jm_now(jm), set_on_committed, errand);
}
