/*
 * Collects all that prevents the first start of a database copy, and reports it at once, so that one
 * round of changes is enough. Pure; one thread.
 */
#ifndef WEIR_JOBMANAGER_SQL_COPY_PROBLEMS_H
#define WEIR_JOBMANAGER_SQL_COPY_PROBLEMS_H

#include "common/sql/sql_ast.h"
#include "common/sql/sql_problems.h"
#include "common/sql/sql_statement.h"

/* {0} is empty. The texts are borrowed, and the lists lie in the arena that the calls get. */
struct weir_copy_problems {
    const char *server;
    const char *slots;                     /* WEIR_FINDING_SLOTS, or NULL. Only the planned job can tell whether it needs one of them */
    struct weir_sql_texts fixes;           /* statements, each once, in the order in which they must run */
    struct weir_sql_texts tables, reasons; /* of the tables that cannot be copied */
};

void weir_copy_problems_refuse(struct weir_copy_problems *problems, const char *table, const char *why, struct weir_arena *arena);

/* Moves the findings about a source (common/catalog/copy_marks.h) out of a table's description. Returns why the table
 * cannot be read, or NULL. */
const char *weir_copy_problems_take(struct weir_copy_problems *problems, struct weir_sql_table *table, struct weir_arena *arena);

/* `excluded` is the statement's pattern, or NULL. */
void weir_copy_problems_report(const struct weir_copy_problems *problems, const char *excluded, struct weir_sql_problems *out,
                               struct weir_expr_pos pos);

#endif
