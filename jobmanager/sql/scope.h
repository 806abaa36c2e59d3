/*
 * A scope says what names mean at one place of a query. Scopes form a chain from a subquery outwards,
 * and the first one that knows a name decides. Only a table can hide an outer table.
 */
#ifndef WEIR_JOBMANAGER_SQL_SCOPE_H
#define WEIR_JOBMANAGER_SQL_SCOPE_H

#include "jobmanager/sql/relation.h"

struct weir_scope_column {
    const char *table;    /* the table's alias or name; NULL: it has neither */
    const struct weir_sql_database *database; /* NULL unless `table` is the name of a table or view */
    const char *name;
    const struct weir_expr *variable;
    bool merged; /* USING has replaced the column, so that only a qualified name finds it */
};

/* What FROM, or a part of it, gives. */
struct weir_scope_tables {
    struct weir_relation rows;
    struct weir_scope_column *columns;
    uint32_t ncolumns;
    bool incomplete; /* a table had a problem, so any name might be one of its columns */
};

/* The value of an aggregate or a similar call, which a rel has computed before the expression
 * around the call is bound. */
struct weir_scope_call {
    const struct weir_expr *written, *value;
    const struct weir_scope_call *next;
};

struct weir_scope {
    struct weir_binding *binding;
    const struct weir_scope *outer;

    /* Names of tables. */
    struct weir_sql_ctes ctes;
    bool *ctes_used;
    const struct weir_sql_view *view;  /* the view whose query this is; it sees no outer scope */
    const struct weir_scope *view_use; /* where that view is used */

    /* Names of columns. Subqueries are joined to from.rows. */
    struct weir_scope_tables from;
    struct weir_relation *right;         /* in ON: the join's right side, while from.rows is the left */
    const struct weir_sql_query *select; /* NULL outside a SELECT */
    const char *const *aliases;          /* in ORDER BY: the names of the result, which come first */
    struct weir_exprs aliased;           /* their values */

    /* Behind GROUP BY, the columns of FROM can only be read within `keys`. */
    bool grouped;
    struct weir_exprs keys, key_variables;
    const struct weir_scope_call *calls;

    /* Written expressions whose copies must not be bound again, because their values are random. */
    struct weir_exprs pinned, pinned_values;

    /* Directly around the VALUES of an INSERT: the table, and its column for each value of a row. */
    const struct weir_schema *target;
    struct weir_columns target_columns;

    const char *clause; /* whose expressions are being bound, such as "WHERE"; else NULL */
};

static inline struct weir_scope weir__scope_within(const struct weir_scope *outer)
{
    return (struct weir_scope){.binding = outer->binding, .outer = outer};
}

/* Whether the expression is a name: `a`, or `a.b.c`. */
bool weir__is_name(const struct weir_expr *expr);

/* The column that a name means, or the field within a column. `before_dot`: `.*` follows the name. */
const struct weir_expr *weir__scope_resolve(const struct weir_scope *scope, const struct weir_expr *name,
                                            bool before_dot);

/* The column of these tables alone that has the name, or NULL. `owner` names them in messages. */
struct weir_scope_column *weir__scope_column(struct weir_binding *binding, const struct weir_scope_tables *tables,
                                             struct weir_sql_name name, const char *owner);

/* Whether `qualifier.name` can mean the column; with a NULL qualifier, whether its bare name can. */
bool weir__scope_qualifies(const struct weir_expr *qualifier, const struct weir_scope_column *column);

/* In a grouped scope, makes the expression read keys in place of the columns of FROM. */
const struct weir_expr *weir__scope_regroup(const struct weir_scope *scope, const struct weir_expr *expr);

void weir__scope_add_call(struct weir_scope *scope, const struct weir_expr *written, const struct weir_expr *value);

/* From now on, the written expression and its copies are bound to this value. */
void weir__scope_pin(struct weir_scope *scope, const struct weir_expr *written, const struct weir_expr *value);

#endif
