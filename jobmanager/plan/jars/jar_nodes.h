/*
 * Lowers the SCAN and the SINK of a hosted table (common/catalog/jar_table.h) to the ends of a mixed job:
 *
 *     connector's chains -> CALC -> FROM_STREAM -> query -> TO_STREAM -> connector's chains -> SINK
 *
 * A host says which chains there are. Each function may therefore fail without a problem of its own,
 * while its question is open (jobmanager/sql/sql_questions.h). Pure; one thread.
 */
#ifndef WEIR_JOBMANAGER_PLAN_JARS_JAR_NODES_H
#define WEIR_JOBMANAGER_PLAN_JARS_JAR_NODES_H

#include "jobmanager/plan/physical.h"

/* Marks a source with its changes and its end, which the binder needs. False after `reported` of the problems has grown. */
bool weir_jar_nodes_describe_source(struct weir_planner *planner, struct weir_table_spec *table, struct weir_expr_pos pos);

/* `narrowed` is the SCAN's table with the columns that the job reads. The node gives those. NULL likewise. */
struct weir_node *weir__jar_nodes_add_source(struct weir_physical *physical, const struct weir_table_spec *narrowed);

/* `input` gives the table's columns, and complete changes that are in order for each primary key. NULL likewise. */
struct weir_node *weir__jar_nodes_add_sink(struct weir_physical *physical, struct weir_node *input);

#endif
