/* The plan that a release has kept, for the way back to it. Pure. */
#ifndef WEIR_JOBMANAGER_RELEASE_RELEASE_PLAN_H
#define WEIR_JOBMANAGER_RELEASE_RELEASE_PLAN_H

#include "common/plan/jobgraph.h"

/* As weir_plan_decode. It removes WEIR_MARK_ABSENT and WEIR_MARK_LACKS, since the release's job has made those tables and columns.
 * It also removes an order to swap (COPY-13), which could meet the incomplete shadow table of a later release. */
enum weir_rc weir_release_plan_decode(struct weir_slice bytes, struct weir_jobgraph **out_graph, struct weir_error *err) WEIR_CHECKED;

#endif
