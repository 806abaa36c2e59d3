/*
 * CREATE DATABASE AS DATABASE: one job that copies the tables of a database in an outside catalog into
 * tables that it makes in another. It is planned as a statement set with one INSERT for each table.
 *
 * The *shape* of a copy is a hash of the chosen tables, with their columns and keys. If the source can be
 * followed, the job carries its shape. The leader then plans the job's text from time to time, and
 * releases it when the shape differs (jobmanager/script/successor.h).
 *
 * [COPY-1] Outside the key, every column of a followed table may be NULL and has no limit of length. So
 *     the job need not change when a column gets longer, or loses its NOT NULL.
 * [COPY-2] A column that the source has dropped is written as NULL, so it keeps no old values. Any other
 *     column that only the target has is left alone, unless the target can only replace whole rows.
 * [COPY-3] The job's text is written anew, with the settings and both catalogs. So planning it again
 *     does not depend on the stored catalog, nor on the rest of the script.
 */
#ifndef WEIR_JOBMANAGER_SQL_DATABASE_COPY_H
#define WEIR_JOBMANAGER_SQL_DATABASE_COPY_H

#include "jobmanager/sql/session.h"
#include "jobmanager/sql/sql_result.h"

/* As weir_sql_job_plan. The result is DONE if the shape is that of the request's `running_copy`. */
struct weir_sql_result weir_database_copy_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* The shape of a job that is to be followed, else NULL. Borrowed from the graph. */
const char *weir_database_copy_shape(const struct weir_jobgraph *graph);

bool weir_database_copy_writes(const struct weir_jobgraph *graph, const char *table);

#endif
