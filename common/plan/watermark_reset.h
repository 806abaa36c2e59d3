/*
 * Setting watermarks back when a job starts from a savepoint. One row with a wrong time in the future
 * moves a watermark there, and all later rows are late. A watermark never falls while a job runs, so
 * the way out is a new job that takes the state and lowers the times in it. Pure.
 *
 * [RESET-1] Only times that are ahead of the clock are set back. The other splits and operators of the
 *     job, and processing time, go on as they were.
 * [RESET-2] Nothing is removed from the state, and nothing that has left it comes back. A window that has
 *     fired opens again empty, so whoever asks for a reset is told that it can be written twice.
 */
#ifndef WEIR_COMMON_PLAN_WATERMARK_RESET_H
#define WEIR_COMMON_PLAN_WATERMARK_RESET_H

#include "common/base/buf.h"
#include "common/plan/jobgraph.h"

/* A time is ahead of the clock if it is later by more than this. Machines' clocks may differ by less. */
enum { WEIR_AHEAD_MS_MIN = 60000 };

enum { WEIR_TIME_TEXT_MAX = 41 };

struct weir_watermark_reset {
    int64_t now_ms; /* wall */
    int64_t to_ms;  /* INT64_MIN: to no watermark */
};

/* What becomes of a stored watermark. INT64_MAX stays: it marks the end of the input, and is no time. */
static inline int64_t weir_watermark_reset_apply(struct weir_watermark_reset reset, int64_t stored_ms)
{
    bool is_ahead = stored_ms > reset.now_ms + WEIR_AHEAD_MS_MIN && stored_ms < INT64_MAX;
    return is_ahead && reset.to_ms < stored_ms ? reset.to_ms : stored_ms;
}

/* Sets the start's reset from "none" or a timestamp. A NULL text asks for no reset. INVALID. */
enum weir_rc weir_watermark_reset_read(const char *text, struct weir_job_start *start, struct weir_error *err) WEIR_CHECKED;

/* Appends what the start's reset means for the results, in whole sentences (RESET-2). */
void weir_watermark_reset_explain(const struct weir_job_start *start, struct weir_buf *out);

/* An event time for people, such as "2099-01-01 00:00:00". Returns `out`. */
const char *weir_event_time_text(int64_t time_ms, char out[WEIR_TIME_TEXT_MAX]);

#endif
