/*
 * The table into which a SELECT writes, as JobManager and TaskManager both know it. A client gets
 * each of its rows as a JSON object: the member "op" (+I, -U, +U or -D), then the columns. Pure.
 */
#ifndef WEIR_COMMON_PLAN_RESULT_TABLE_H
#define WEIR_COMMON_PLAN_RESULT_TABLE_H

#include "common/plan/jobgraph.h"

/* People cannot name this connector in a table's options. It has one subtask. */
#define WEIR_COLLECT_CONNECTOR "collect"

/* From level 14 on, the table has this option if its client gets Arrow batches instead of JSON. */
#define WEIR_RESULT_ARROW_OPTION "arrow"

void weir_result_table_use_arrow(struct weir_jobgraph *graph);
bool weir_result_table_is_arrow(const struct weir_jobgraph *graph);

/* The columns under the names that a client sees: one that is called "op" gets a number. A new
 * reference. */
const struct weir_schema *weir_result_table_schema(const struct weir_schema *columns);

/* Finds the vertex that writes the result. False if the graph is NULL or not that of a SELECT. */
bool weir_result_table_find(const struct weir_jobgraph *graph, uint32_t *out_vertex);

/* The count of rows behind which a LIMIT lets no change follow, or UINT64_MAX. */
uint64_t weir_result_table_rows_max(const struct weir_jobgraph *graph);

#endif
