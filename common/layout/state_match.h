/*
 * Says what becomes of each state of a saved job in a new version of that job. The JobManager asks
 * at submission and for `weir plan`, and each task asks again when it starts from the savepoint.
 *
 * [MATCH-1] An operator whose uid a user has chosen belongs to the saved one of that uid. The planner
 *     numbers operators with equal keys by their places. These are told apart by the rows that they
 *     get and the sinks that they feed.
 * [MATCH-2] A state has one heir. Only a source may have several, because a table that was read once
 *     may be read twice now.
 * [MATCH-3] An operator that takes rows back, and one that keeps those rows, are restored together
 *     or not at all. Otherwise rows would be taken back that never came, or would stay for ever.
 * [MATCH-4] A sink loses nothing: the saved job's output is published under that job's names.
 *
 * Pure; any thread. Results lie in the arena and point into both graphs.
 */
#ifndef WEIR_COMMON_LAYOUT_STATE_MATCH_H
#define WEIR_COMMON_LAYOUT_STATE_MATCH_H

#include "common/layout/state_layout.h"

enum weir_fate { WEIR_FATE_KEPT, WEIR_FATE_CONVERTED, WEIR_FATE_NEW, WEIR_FATE_LOST };

struct weir_state_fate {
    enum weir_fate fate;
    const struct weir_flow_node *saved; /* NULL if it is NEW */
    const struct weir_flow_node *node;  /* NULL if it is LOST and the new job has no such operator */
    const char *why;                    /* CONVERTED and LOST, else NULL */
    const uint32_t *calls;              /* as in weir_layout_change */
    bool follows;                       /* LOST only because of an operator behind it (MATCH-3) */
};

struct weir_state_match {
    struct weir_state_fate *items; /* the new job's operators with state in order, then the others */
    uint32_t count;
};

struct weir_state_match weir_state_match(const struct weir_jobgraph *saved, const struct weir_jobgraph *graph,
                                         struct weir_arena *arena);

/* The state that an operator of the new job takes over, or NULL if it starts with nothing. */
const struct weir_state_fate *weir_state_match_find(struct weir_state_match match, const struct weir_opspec *op);

/* INVALID if a state is lost, with the operator, the reason and the ways out. */
enum weir_rc weir_state_match_check(struct weir_state_match match, struct weir_error *err) WEIR_CHECKED;

#endif
