/*
 * WINDOW gives each row once for each window that it lies in: the input's columns, window_start,
 * window_end and window_time. A row whose time is NULL is an error. The operator's specification
 * is a struct weir_window_spec.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_WINDOW_H
#define WEIR_COMMON_PLAN_SPEC_WINDOW_H

#include "common/plan/opspec.h"

enum { WEIR_WINDOW_COLUMNS = 3, WEIR_WINDOW_DAYS_MAX = 366 * 1000 };

/* Whether a window may have this size, slide or step. */
static inline bool weir_window_length_is_valid(int64_t length_ms)
{
    return length_ms > 0 && length_ms <= (int64_t)WEIR_WINDOW_DAYS_MAX * 86400000;
}

/* Appends " hop(ts, 10000 ms every 2000 ms)". */
void weir_window_spec_format(const struct weir_window_spec *window, const struct weir_schema *input, struct weir_buf *out);

enum { WEIR_HOP_COUNTED_WINDOWS_MAX = 4096 }; /* size / slide */

/* True if the call is a COUNT(DISTINCT) that hopping windows over inserts compute without a copy of each row per window. */
bool weir_window_counts_distinct(const struct weir_window_spec *window, const struct weir_expr *call);

#endif
