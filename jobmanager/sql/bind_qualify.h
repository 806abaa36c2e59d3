/*
 * QUALIFY filters the rows of a SELECT behind its calls with OVER. As in Flink, a name in it means an
 * alias of the select list before it means a column.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_QUALIFY_H
#define WEIR_JOBMANAGER_SQL_BIND_QUALIFY_H

#include "jobmanager/sql/bind_parts.h"

/* Calls with OVER are computed before the select list. So this returns the query with the aliases
 * within those of QUALIFY replaced by their expressions. */
const struct weir_sql_query *weir__qualify_expand(struct weir_binding *binding, const struct weir_sql_query *query,
                                                  const struct weir_scope_tables *from);

/* Computes the random items of the select list whose aliases the written QUALIFY reads, so that it tests
 * the values that are selected. `with_over` chooses the items that contain OVER, or the others. */
void weir__qualify_pin_items(struct weir_scope *scope, const struct weir_expr *qualify, bool with_over);

/* Filters the scope's rows, after the select list was bound. */
void weir__bind_qualify(struct weir_scope *scope, const struct weir_selection *selection);

#endif
