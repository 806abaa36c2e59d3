#include "jobmanager/release/crash_loop.h"

#include "common/base/level.h"

static int64_t last_failure_ms(const struct weir_meta_job *job)
{
    return job->past.failures[job->past.nfailures - 1].at_ms;
}

bool weir_crash_loop_interrupted(const struct weir_meta_job *job, const struct weir_ha_savepoint *request)
{
    return request->status == WEIR_SAVE_FAILED && request->then != WEIR_SAVE_THEN_GO_ON && weir_meta_job_keeps_failing(job) &&
           last_failure_ms(job) >= request->requested_ms;
}

static bool has_failed_to_stop(const struct weir_meta_job *job, int64_t since_ms)
{
    for (size_t i = 0; i < job->savepoints.count; i++) {
        const struct weir_ha_savepoint *request = &job->savepoints.items[i];
        if (request->requested_ms >= since_ms && weir_crash_loop_interrupted(job, request)) {
            return true;
        }
    }
    return false;
}

uint64_t weir_crash_loop_stop_checkpoint(const struct weir_meta_job *job, enum weir_job_state state, uint32_t level, int64_t now_ms)
{
    const struct weir_meta_ckpt *newest = weir_meta_ckpt_newest(job);
    if (level < WEIR_LEVEL_0_15 || newest == NULL || !weir_meta_job_keeps_failing(job)) {
        return 0;
    }
    bool may_have_recovered = state == WEIR_JOB_RUNNING && now_ms - last_failure_ms(job) > WEIR_CRASH_LOOP_CALM_MS;
    return may_have_recovered && !has_failed_to_stop(job, newest->began_ms) ? 0 : newest->id;
}
