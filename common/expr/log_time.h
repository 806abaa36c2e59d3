/* Points in time as logs write them. Pure. */
#ifndef WEIR_COMMON_EXPR_LOG_TIME_H
#define WEIR_COMMON_EXPR_LOG_TIME_H

#include "common/base/slice.h"

/* Reads 21/Nov/2026:07:11:52, 2026-11-21 07:11:52 (also with T, or with slashes), or seconds since
 * 1970 in nine or ten digits. A fraction may follow behind a point or a comma, and behind a time of
 * day Z or an offset. Without one the time is taken as UTC. False: the text is none of these. */
bool weir_log_time_read(struct weir_slice text, int64_t *out_micros);

#endif
