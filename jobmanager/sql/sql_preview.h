/*
 * What is different when a script is planned as a preview (common/plan/preview.h): each INSERT is a
 * statement of its own, and sources are read so that nobody else notices.
 */
#ifndef WEIR_JOBMANAGER_SQL_SQL_PREVIEW_H
#define WEIR_JOBMANAGER_SQL_SQL_PREVIEW_H

#include "common/catalog/connector_desc.h"
#include "common/sql/sql_script.h"
#include "jobmanager/sql/sql_result.h"

struct weir_sql_preview {
    bool from_last;   /* the last records of each partition, else only those that come from now on */
    const char *user; /* "" where there are no tokens */
    uint32_t level;   /* the cluster's */
};

/* The same statements, but with one for each INSERT of a statement set. */
struct weir_sql_statements weir_sql_preview_split(struct weir_sql_statements statements, struct weir_arena *arena);

/* Changes a table that a preview uses at pos. False after it has reported why it must not be read. */
bool weir_sql_preview_adapt_table(const struct weir_sql_preview *preview, struct weir_table_spec *table,
                                  enum weir_table_role role, struct weir_expr_pos pos, struct weir_sql_problems *problems,
                                  struct weir_sql_problems *notices);

/* (PREVIEW-1) Marks the sink `collect`. */
void weir_sql_preview_mark(const struct weir_sql_preview *preview, struct weir_table_spec *sink, struct weir_arena *arena);

/* Takes all that would change the cluster out of the results, and checks that they fit one request. */
void weir_sql_preview_disarm(struct weir_sql_result *results, uint32_t count, struct weir_sql_problems *problems,
                             struct weir_sql_problems *notices);

#endif
