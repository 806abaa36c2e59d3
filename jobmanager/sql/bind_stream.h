/*
 * The table functions that the client writes where a Flink program converts between a table and a
 * DataStream:
 *
 *     FROM_STREAM(TABLE elements, changes => 'upserts', primary_key => DESCRIPTOR(id), event_time => DESCRIPTOR(ts))
 *     TO_STREAM(TABLE totals, changes => 'all')
 *
 * docs/internals/mixed-jobs.md lists their arguments.
 */
#ifndef WEIR_JOBMANAGER_SQL_BIND_STREAM_H
#define WEIR_JOBMANAGER_SQL_BIND_STREAM_H

#include "jobmanager/sql/bind_function.h"

bool weir__is_stream_conversion(const struct weir_sql_from *from);

/* The items are variables. */
struct weir_selection weir__bind_stream_conversion(const struct weir_scope *scope, const struct weir_sql_from *from);

#endif
