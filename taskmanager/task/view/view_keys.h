/* Finds the keys of a materialized view that a query needs. Pure. */
#ifndef WEIR_TASKMANAGER_TASK_VIEW_VIEW_KEYS_H
#define WEIR_TASKMANAGER_TASK_VIEW_VIEW_KEYS_H

#include "common/layout/state_key.h"
#include "common/plan/view_table.h"

struct weir_key_columns weir_view_key_columns(const struct weir_table_spec *table, const struct weir_view_layout *layout,
                                              struct weir_arena *arena);

/* True if the filter, which is bound over the table's schema, passes only rows with these keys. It must
 * still be applied to them. */
bool weir_view_keys_of_filter(const struct weir_table_spec *table, const struct weir_view_layout *layout, const struct weir_expr *filter,
                              struct weir_arena *arena, struct weir_state_keys *out_keys);

#endif
