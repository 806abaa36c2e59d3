/*
 * Says what a new version of a job means for the tables that it reads and writes. A table keeps what
 * the saved job has written. It therefore ends up with the new job's result only if the new job would
 * have written the same rows so far.
 *
 * Pure; any thread. Texts lie in the arena, and never hold the value of an option.
 */
#ifndef WEIR_COMMON_LAYOUT_TABLE_CHANGE_H
#define WEIR_COMMON_LAYOUT_TABLE_CHANGE_H

#include "common/layout/row_paths.h"

/* A table that either job writes, and that may not end up with the new job's result. */
struct weir_table_change {
    const char *table;
    const char *why;   /* a clause, such as "the filter (a > 1) is new" */
    const char *stays; /* whole sentences on what stays in the table */
};

struct weir_table_changes {
    struct weir_table_change *items;
    uint32_t count;
};

/* What the stateful operators up to a node of the new job have taken over. */
struct weir_row_past {
    bool is_resumed;    /* one of them is restored, so some rows are not made again */
    const char *change; /* why one of them does not go on as the saved one would have, or NULL */
};

/* The arrays have an item for each node of their flow. */
struct weir_table_versions {
    struct weir_flow saved, flow;
    const struct weir_path_inputs *saved_inputs, *inputs;
    const struct weir_row_past *pasts; /* of the new job; only weir_table_changes_find reads them */
};

struct weir_table_changes weir_table_changes_find(struct weir_table_versions versions, struct weir_arena *arena);

/* For a new job that takes no state at all: every table of the old job. */
struct weir_table_changes weir_table_changes_from_scratch(const struct weir_jobgraph *old, struct weir_arena *arena);

/* The paths into all sinks of the flow that write this table. */
struct weir_row_paths weir_table_paths(struct weir_flow flow, const struct weir_path_inputs *inputs, const struct weir_table_spec *table,
                                       struct weir_arena *arena);

/* True if both operators lead to one sink, and its table still exists, with the same place, columns and key. */
bool weir_table_is_same_behind(const struct weir_flow_node *saved, const struct weir_flow_node *node, struct weir_arena *arena);

/* True if a sink should find the very table on the server that the saved sink has written. */
bool weir_table_keeps_identity(const struct weir_table_spec *saved, const struct weir_table_spec *table);

/* The readers of a changelog without a key find a row by all its values. Returns why the sink would
 * take back rows that such a table never got, or that a table lacks because it is made anew; or NULL. */
const char *weir_table_false_retractions(struct weir_table_versions versions, const struct weir_flow_node *sink, struct weir_arena *arena);

/* Why a source may make other rows of the same records now, or NULL. */
const char *weir_table_read_change(const struct weir_table_spec *saved, const struct weir_table_spec *table, struct weir_arena *arena);

/* Why a LOOKUP or PREDICT may get other answers for the same rows now, or NULL. */
const char *weir_table_call_change(const struct weir_opspec *saved, const struct weir_opspec *op, struct weir_arena *arena);

#endif
