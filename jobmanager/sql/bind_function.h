/* Calls of users' functions in a query. binding.h says how a problem is passed on. */
#ifndef WEIR_JOBMANAGER_SQL_BIND_FUNCTION_H
#define WEIR_JOBMANAGER_SQL_BIND_FUNCTION_H

#include "jobmanager/sql/bind_parts.h"
#include "jobmanager/sql/function_call.h"

/* The user's function that a call of this name means here, or NULL. Reports nothing. */
struct weir_sql_function *weir__find_function(const struct weir_scope *scope, const char *name);

/* The same for a written node of any kind. */
struct weir_sql_function *weir__function_of(const struct weir_scope *scope, const struct weir_expr *written);

struct weir_call_site weir__call_site(const struct weir_binding *binding);

/* Makes the function ready, and asks its host about a call. NULL after a problem or a question. */
const struct weir_user_call *weir__describe_call(struct weir_binding *binding, struct weir_sql_function *function,
                                                 const struct weir_argument *args, uint32_t nargs, struct weir_expr_pos pos);

/* Adds a written argument with its value bound by `bind`, or all columns for `*`. The job builders, which
 * know no columns, write `$COLUMN_OR`(a, b, c): that is the argument a if FROM has such a column, and else b and c. */
void weir__add_call_arg(struct weir_scope *scope, const struct weir_expr *written,
                        const struct weir_expr *(*bind)(struct weir_scope *scope, const struct weir_expr *expr),
                        struct weir_call_args *args);

/* weir_function_call_bind, within the statement's limits. */
const struct weir_expr *weir__typed_call(struct weir_binding *binding, struct weir_sql_function *function, const struct weir_expr *written,
                                         struct weir_call_args args, const struct weir_expr *filter);

/* The user's function of a part of FROM, if its arguments are values and not tables; else NULL. */
struct weir_sql_function *weir__table_function_of(const struct weir_scope *scope, const struct weir_sql_from *from);

/* Calls such a function for each row of scope->from. The result has those rows, and its items are
 * the variables of the new columns. */
struct weir_selection weir__bind_table_call(struct weir_scope *scope, const struct weir_sql_from *from, bool outer);

/* The parser cannot tell a user's aggregate from a scalar function. This asks the hosts, and returns
 * the scope's SELECT with such calls as nodes of the kind AGG. FROM must be bound, and not yet grouped. */
const struct weir_sql_query *weir__mark_aggregates(const struct weir_scope *scope);

/* All columns of a rel under their own names. Accepts NULL, which gives no items. */
struct weir_selection weir__selection_of(struct weir_binding *binding, const struct weir_rel *rel);

#endif
