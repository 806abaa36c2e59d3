/*
 * Detects a materialized view whose query reads the clock. The clock is read only when a row arrives,
 * so `ts > NOW() - INTERVAL '1' HOUR` never removes a row. Pure; any thread.
 */
#ifndef WEIR_COMMON_PLAN_VIEW_CLOCK_H
#define WEIR_COMMON_PLAN_VIEW_CLOCK_H

#include "common/plan/jobgraph.h"

/* Follows the view's name in a message. It needs no escapes in JSON. */
#define WEIR_VIEW_CLOCK_WARNING \
    "reads the clock, as in NOW(), only when a row arrives, so its rows do not expire or change as time passes; " \
    "compare with the clock in the query that reads the view"

/* False also if the graph is NULL, or maintains no view. */
bool weir_view_reads_clock(const struct weir_jobgraph *graph);

#endif
