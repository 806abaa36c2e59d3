/* The rule `range_join` orders a join's stored rows by a column that its condition compares (struct weir_join_range). */
#ifndef WEIR_JOBMANAGER_PLAN_JOIN_RANGES_H
#define WEIR_JOBMANAGER_PLAN_JOIN_RANGES_H

#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/physical.h"

/* Sets the ranges of the join that is being lowered. The rest of its specification is complete. */
void weir__join_ranges_set(struct weir_physical *physical, const struct weir_join_parts *parts, struct weir_join_spec *spec);

#endif
