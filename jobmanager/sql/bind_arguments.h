/*
 * The arguments of the table functions that the client writes for Flink programs: constants, and whole
 * tables. After a problem, these functions return zero, an empty text or NULL.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_ARGUMENTS_H
#define WEIR_JOBMANAGER_SQL_BIND_ARGUMENTS_H

#include "jobmanager/sql/bind_function.h"

enum { WEIR_ARGUMENT_UID_BYTES_MAX = 64 };

const struct weir_expr *weir__argument_value(struct weir_binding *binding, const struct weir_sql_arg *arg);
char *weir__argument_text(struct weir_binding *binding, const struct weir_sql_arg *arg, size_t bytes_max);
uint32_t weir__argument_number(struct weir_binding *binding, const struct weir_sql_arg *arg, uint32_t max);
bool weir__argument_flag(struct weir_binding *binding, const struct weir_sql_arg *arg);

/* The rel has exactly the table's columns. `out_names` gets their names, and may be NULL. */
const struct weir_rel *weir__argument_table(const struct weir_scope *scope, const struct weir_sql_arg *arg, const char *const **out_names);

#endif
