/*
 * Decides where a task combines updates (operators/changelog/combine.h). Each task derives that from
 * the job graph, so plans, state and stored bytes do not depend on it. Pure.
 *
 * [COMBINEPLAN-1] Changes are combined or dropped only if all downstream operators depend on nothing
 *     but their sum. A temporal join, a window or a process function gets each of them, as does any
 *     operator that this module does not list.
 * [COMBINEPLAN-2] A buffer follows each operator that turns its input into updates of a known key. An
 *     upsert sink gets another one if its changes do not come straight from such a buffer.
 * [COMBINEPLAN-3] An update that changes nothing is kept if it renews a TTL, refreshes a lookup or a
 *     volatile value, repairs a table, or makes its row the newest of several with one primary key.
 * [COMBINEPLAN-4] A delay lets downstream state expire early. So before a TTL, changes do not wait for
 *     a barrier, and mini-batch waits for at most half of the TTL.
 * [COMBINEPLAN-5] A source's changes stay as they are if they reach an at-least-once sink that has no
 *     REPAIR. The replay must repeat them, or it might never retract a row that a lost attempt wrote.
 * [COMBINEPLAN-6] A buffer can move a retraction after another key's insert. So there is none if that
 *     order matters: before a scalar subquery, an ordered aggregate or a sink without its MATERIALIZE.
 * [COMBINEPLAN-7] A copy of a changelog writes the last change of each key, even if the net effect is
 *     nothing. It may be replaying into a table that holds an intermediate row.
 * [COMBINEPLAN-8] Changes reach a table with constraints unbuffered, unless they pass a GROUP BY. Two
 *     rows can swap a unique value only through an intermediate one.
 */
#ifndef WEIR_TASKMANAGER_TASK_COMBINE_PLAN_H
#define WEIR_TASKMANAGER_TASK_COMBINE_PLAN_H

#include "common/plan/jobgraph.h"

/* For each operator of the vertex and for its output, the COMBINE before it or NULL; in the arena.
 * Unless may_delay is set, they only drop updates that change nothing. */
const struct weir_opspec *const *weir_combine_plan(const struct weir_jobgraph *graph, uint32_t vertex, bool may_delay,
                                                   struct weir_arena *arena);

/* True if a MATERIALIZE of the vertex is followed by a TTL, a retention or a sink's expiry (COMBINEPLAN-3). */
bool weir_combine_plan_renews_rows(const struct weir_jobgraph *graph, uint32_t vertex, struct weir_arena *arena);

#endif
