/*
 * A WHERE between SESSION and the GROUP BY on its window and partition filters the rows before sessions
 * are formed. The rule `session` achieves that when it makes a WINDOW_AGG. This module does the same for
 * a query that computes with the window's columns, so that its sessions do not depend on whether those
 * results are read.
 */
#ifndef WEIR_JOBMANAGER_PLAN_SESSION_FILTERS_H
#define WEIR_JOBMANAGER_PLAN_SESSION_FILTERS_H

#include "jobmanager/plan/rel.h"

/* Returns the AGG with its filters below the SESSION. Any other rel is returned as it is, and so is an
 * AGG with a filter that depends on the window. NULL after a reported problem. */
const struct weir_rel *weir__session_filters_push(struct weir_planner *planner, const struct weir_rel *rel);

#endif
