/*
 * Tells a host how its job's chains feed each other, so that it can find the spare subtasks
 * (docs/internals/hosted-chains.md). Pure.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_TOPOLOGY_H
#define WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_TOPOLOGY_H

#include "common/base/buf.h"
#include "common/plan/jobgraph.h"

/* Appends the `topology` of START. */
void weir_hosted_topology_put(const struct weir_jobgraph *graph, struct weir_buf *out);

#endif
