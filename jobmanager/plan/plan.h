/*
 * The planner's entry: the SINK rels of one job become a job graph. Rules rewrite the rels
 * (rules.def), each rel becomes operators (physical.h), and operators become vertices (vertices.h).
 */
#ifndef WEIR_JOBMANAGER_PLAN_PLAN_H
#define WEIR_JOBMANAGER_PLAN_PLAN_H

#include "jobmanager/plan/rel.h"

struct weir_plan; /* lies in the planner's arena */

/* Plans the job. Returns NULL after it has reported problems, or if a sink is NULL. */
const struct weir_plan *weir_plan_make(struct weir_planner *planner, const char *job_name, struct weir_rels sinks);

/* For a planner with `as_written`: makes the vertices and edges of its owner, which has a name, of
 * all the job's rels in the given order. Each of `tables` that takes a source's bad records gets a
 * sink. Returns false after it has reported problems. */
bool weir_plan_fill_owner(struct weir_planner *planner, struct weir_rels rels,
                          const struct weir_table_spec *const *tables, uint32_t ntables);

/* The names that table.optimizer.rules-off takes; NULL behind the last. */
const char *weir_plan_optional_rule(uint32_t index);

/* The job graph, which the caller destroys. It borrows nothing. NULL after a reported problem. */
struct weir_jobgraph *weir_plan_graph_copy(const struct weir_plan *plan);

/* Whether a sink receives other changes than inserts. */
bool weir_plan_is_updating(const struct weir_plan *plan);

/* Appends the state in a line, as "; keeps WHAT, HOW LONG" for each kind. True if some grows without end. */
bool weir_plan_describe_state(const struct weir_plan *plan, struct weir_buf *out);

enum weir_plan_form {
    WEIR_PLAN_TEXT,  /* operators, shuffles, state and changes, for people */
    WEIR_PLAN_JSON,  /* the same for programs */
    WEIR_PLAN_YAML,  /* a job file that gives the same rows */
    WEIR_PLAN_RULES, /* the rels after each rule that changed them */
};

/* Appends the plan. Returns false after it has reported that a job file cannot say it. */
bool weir_plan_explain(const struct weir_plan *plan, enum weir_plan_form form, struct weir_buf *out);

#endif
