/*
 * The look at a job's outside tables before its first attempt, so that a wrong column or password
 * ends the job before it has written anything. Sources are looked at when their splits are listed.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FIRST_LOOK_H
#define WEIR_TASKMANAGER_CONNECTORS_FIRST_LOOK_H

#include "common/plan/jobgraph.h"

/* Opens and closes each table that the job writes or asks; blocks for about two seconds at most. A
 * server that cannot be reached is no error, since the job waits for it. */
enum weir_rc weir_first_look(const struct weir_jobgraph *graph, struct weir_error *err) WEIR_CHECKED;

#endif
