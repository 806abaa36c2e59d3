/*
 * A new release of Weir may plan a query with other state than the last one did. So each job has a
 * plan version, which its graph and its savepoints store, and gets only the plans of that version.
 *
 * [PLANVERSION-1] A job without a predecessor has the cluster's level as its version. Below
 *     WEIR_LEVEL_0_15 the version is 0, as it is in the graphs of older releases.
 * [PLANVERSION-2] A job that takes over state inherits the version, however its script was edited.
 *     An edit therefore keeps the state that it would have kept before the upgrade.
 * [PLANVERSION-3] Below WEIR_LEVEL_0_15, JSON paths round numbers to doubles (weir_expr_round_json).
 *     Decoding a graph applies this, so the stored expressions are the same in every version.
 * [PLANVERSION-4] A job file has the same operators in every version. It is therefore planned without
 *     its predecessor, and inherits the version before the two are compared.
 * [PLANVERSION-5] The stored plan of a release keeps its version, so a rollback may meet state of
 *     another version. common/layout must report as lost whatever the two versions store differently.
 *
 * A view with an unchanged query also inherits the buckets of its broadcast joins, which otherwise follow the parallelism.
 */
#ifndef WEIR_JOBMANAGER_PLAN_PLAN_VERSION_H
#define WEIR_JOBMANAGER_PLAN_PLAN_VERSION_H

#include "common/plan/jobgraph.h"

/* A savepoint or a materialized view that one of a script's jobs continues. */
struct weir_predecessor {
    char *savepoint_dir; /* NULL for a view */
    uint64_t view_id;
    uint32_t plan_version;
    uint32_t buckets; /* 0 unless a view inherits them */
};

/* Zeros are the empty list. */
struct weir_predecessors {
    struct weir_predecessor *items;
    size_t count, cap;
};

/* In these two, view_id counts only if savepoint_dir is NULL. `add` copies the path. `find` accepts a NULL list. */
void weir_predecessors_add(struct weir_predecessors *list, const char *savepoint_dir, uint64_t view_id, uint32_t plan_version);
struct weir_predecessor *weir_predecessors_find(const struct weir_predecessors *list, const char *savepoint_dir, uint64_t view_id);
void weir_predecessors_fini(struct weir_predecessors *list);

/* The version of a job with these settings. `earlier` and `others` may be NULL, and view_id may be 0. */
uint32_t weir_plan_version_choose(const struct weir_job_settings *settings, uint64_t view_id, const struct weir_jobgraph *earlier,
                                  const struct weir_predecessors *others);

/* (PLANVERSION-4) `earlier` may be NULL. */
void weir_plan_version_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier);

/* The number of buckets of the graph's broadcast joins, or `otherwise` if it has none or is NULL. */
uint32_t weir_plan_buckets(const struct weir_jobgraph *graph, uint32_t otherwise);

#endif
