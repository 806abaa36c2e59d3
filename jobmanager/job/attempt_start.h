/*
 * The time that an ATTEMPT record carries. Outside systems tell attempts apart by it, and sinks count
 * the versions of their requests from it, one a microsecond. So it must grow even if the clock does
 * not: after a step back, or under a leader whose clock is behind. Pure.
 */
#ifndef WEIR_JOBMANAGER_JOB_ATTEMPT_START_H
#define WEIR_JOBMANAGER_JOB_ATTEMPT_START_H

#include "jobmanager/ha/meta.h"

enum { WEIR_ATTEMPT_GAP_PARTS = 16, WEIR_ATTEMPT_GAP_MAX_MS = 10000 };

/* The wall clock, if it is past the job's last attempt and checkpoint. Else a time past those, with a
 * gap for the versions that may have been used since. job may be NULL. */
static inline int64_t weir_attempt_start_ms(const struct weir_meta_job *job, int64_t wall_ms)
{
    if (job == NULL || job->attempt == 0) {
        return wall_ms;
    }
    const struct weir_meta_ckpt *newest = weir_meta_ckpt_newest(job);
    int64_t seen_ms = newest != NULL && newest->completed_ms > job->attempt_ms ? newest->completed_ms : job->attempt_ms;
    if (wall_ms > seen_ms) {
        return wall_ms;
    }
    int64_t gap_ms = 1 + (seen_ms - wall_ms) / WEIR_ATTEMPT_GAP_PARTS;
    return seen_ms + (gap_ms < WEIR_ATTEMPT_GAP_MAX_MS ? gap_ms : WEIR_ATTEMPT_GAP_MAX_MS);
}

#endif
