/*
 * Where a release has changed how the Python host treats users' code, an older job keeps the earlier
 * behavior. A job parameter tells the host which one applies. If a job lacks that parameter, its level
 * decides. python_behavior.c lists the changes. Pure.
 */
#ifndef WEIR_COMMON_PLAN_PYTHON_BEHAVIOR_H
#define WEIR_COMMON_PLAN_PYTHON_BEHAVIOR_H

#include "common/plan/jobgraph.h"

enum { WEIR_PYTHON_BEHAVIORS = 2 };

/* Writes the parameters that the job lacks but needs because of its level, and returns their number. */
uint32_t weir_python_behavior_implied(const struct weir_jobgraph *graph, struct weir_option out[WEIR_PYTHON_BEHAVIORS]);

/* Appends the parameters to a stored plan that is about to be submitted again, at another level. */
void weir_python_behavior_pin(struct weir_jobgraph *graph);

/* Appends the parameters that a job needs to behave like the one whose state it takes, unless it sets them itself. */
void weir_python_behavior_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier);

/* The number of the job's parameters, without those that may have been appended. */
uint32_t weir_python_behavior_own_parameters(const struct weir_job_settings *settings);

#endif
