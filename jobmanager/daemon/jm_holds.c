#include "jobmanager/daemon/jm_holds.h"

#include "common/base/mem.h"
#include "jobmanager/daemon/jm_internal.h"
#include "jobmanager/job/job_ckpt.h"

struct weir_jm_holds {
    struct weir_ckpt_holds list;
};

uint64_t weir__jm_hold(struct weir_jm *jm, const char *job_id, uint64_t checkpoint)
{
    weir_owner_assert(&jm->owner);
    const struct weir_meta_job *job = weir_meta_job(weir_dispatcher_meta(jm->dispatcher), weir_slice_str(job_id));
    if (job == NULL) {
        return 0;
    }
    uint32_t retained = weir_job_ckpt_count_kept(job);
    uint64_t *checkpoints = weir_calloc(retained, sizeof(*checkpoints));
    struct weir_ckpt_hold_request request = {
        .job_id = job->id, .checkpoints = checkpoints, .deadline_ms = weir__jm_now(jm).mono_ms + WEIR_CKPT_HOLD_MS_MAX};
    for (uint32_t i = 0; i < retained; i++) { /* (HOLD-1) */
        if (checkpoint == 0 || checkpoint == job->ckpts[i].id) {
            checkpoints[request.ncheckpoints++] = job->ckpts[i].id;
        }
    }
    uint64_t hold = weir_ckpt_holds_add(&jm->holds->list, &request);
    weir_free(checkpoints);
    return hold;
}

uint64_t weir__jm_hold_kept(struct weir_jm *jm, const char *job_id, uint64_t checkpoint)
{
    const struct weir_ckpt_hold_request request = {
        .job_id = job_id, .checkpoints = &checkpoint, .ncheckpoints = 1, .deadline_ms = weir__jm_now(jm).mono_ms + WEIR_CKPT_HOLD_MS_MAX};
    return weir_ckpt_holds_add(&jm->holds->list, &request);
}

bool weir__jm_has_hold(const struct weir_jm *jm, uint64_t hold)
{
    return weir_ckpt_holds_has(&jm->holds->list, hold);
}

void weir__jm_release_hold(struct weir_jm *jm, uint64_t hold)
{
    char job_id[WEIR_JOB_ID_TEXT + 1];
    if (weir_ckpt_holds_release(&jm->holds->list, hold, job_id) && !jm->stopping) { /* (HOLD-4) */
        weir_dispatcher_sweep(jm->dispatcher, weir_slice_str(job_id), weir__jm_now(jm));
    }
}

void weir__jm_spare_held(struct weir_jm *jm, struct weir_arena *arena, struct weir_ckpt_roots *roots)
{
    if (!weir_dispatcher_is_forgetting(jm->dispatcher, weir_slice_str(roots->job_id))) { /* (HOLD-3) */
        weir_ckpt_holds_spare(&jm->holds->list, arena, roots);
    }
}

/* (HOLD-2) Releases the holds whose time is over. */
static void holds_tick(struct weir_jm *jm)
{
    int64_t now_ms = weir_clock_mono_ms(jm->options.clock);
    uint64_t hold;
    while ((hold = weir_ckpt_holds_find_expired(&jm->holds->list, now_ms)) != 0) {
        weir_log(jm->options.log, WEIR_LOG_WARN, "checkpoint_hold_expired", "after_ms", WEIR_LOG_INT(WEIR_CKPT_HOLD_MS_MAX), NULL);
        weir__jm_release_hold(jm, hold);
    }
}

static int64_t holds_deadline_ms(const struct weir_jm *jm)
{
    return weir_ckpt_holds_deadline_ms(&jm->holds->list);
}

static void holds_fini(struct weir_jm *jm)
{
    weir_ckpt_holds_fini(&jm->holds->list);
}

const struct weir_jm_service weir__jm_holds_service = {
    .state_bytes = sizeof(struct weir_jm_holds),
    .tick = holds_tick,
    .deadline_ms = holds_deadline_ms,
    .fini = holds_fini,
};
