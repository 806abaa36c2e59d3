/*
 * Volatile values, such as NOW(), over rows that are updated. A retraction would get another value
 * than its row had, so the operator RECALL keeps the values of the live rows.
 */
#ifndef WEIR_JOBMANAGER_PLAN_RECALL_NODES_H
#define WEIR_JOBMANAGER_PLAN_RECALL_NODES_H

#include "jobmanager/plan/physical.h"

/* Whether the rel that is being lowered has such values, and something depends on their matching. */
bool weir__recall_is_needed(const struct weir_physical *physical);

/* Gives the columns of `from`, which is the rel's input, and behind them the volatile expressions
 * of `exprs`. In `exprs`, these are replaced by their columns. NULL after a reported problem. */
struct weir_node *weir__recall_append(struct weir_physical *physical, struct weir_node *from, struct weir_exprs *exprs);

/* Adds the operator that weir__recall_answers will follow if the rel's input is updated. A shuffle of whole rows
 * between the two would separate the halves of an update. So the input is shuffled instead, by columns that
 * an update is likely to keep: a unique key, or else the call's arguments. */
struct weir_node *weir__recall_add_caller(struct weir_physical *physical, enum weir_op_tag tag, const char *uid, struct weir_node *from,
                                          struct weir_columns arguments);

/* Adds a RECALL behind `from`, which gives the rel's input and what the table or model `name` answered. */
struct weir_node *weir__recall_answers(struct weir_physical *physical, struct weir_node *from, const char *name);

/* Adds a RECALL behind `from`, whose first columns are those of `rows`. The live rows that agree on
 * `keys` differ only in the values that `origin` gave them. */
struct weir_node *weir__recall_by(struct weir_physical *physical, struct weir_node *from, const struct weir_rel *rows,
                                  struct weir_columns keys, const char *origin);

/* Like weir__node_add_proctime, for the rel's input if that is updated. A retraction gets the time
 * of its row, so that it falls into the same window. NULL after a reported problem. */
struct weir_node *weir__recall_proctime(struct weir_physical *physical, struct weir_node *from, uint32_t column);

#endif
