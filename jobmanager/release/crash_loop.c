#include "jobmanager/release/crash_loop.h"

#include "common/base/level.h"

static bool has_failed_to_stop(const struct weir_meta_savepoints *requests, int64_t since_ms)
{
    for (size_t i = 0; i < requests->count; i++) {
        const struct weir_ha_savepoint *request = &requests->items[i];
        if (request->status == WEIR_SAVE_FAILED && request->then != WEIR_SAVE_THEN_GO_ON && request->requested_ms >= since_ms) {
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
    int64_t failed_ms = job->past.failures[job->past.nfailures - 1].at_ms;
    bool may_have_recovered = state == WEIR_JOB_RUNNING && now_ms - failed_ms > WEIR_CRASH_LOOP_CALM_MS;
    return may_have_recovered && !has_failed_to_stop(&job->savepoints, newest->began_ms) ? 0 : newest->id;
}
