/*
 * Answers the kinds of STATE_QUERY that are about a materialized view (proto/state_query_kind.h). A
 * *direct query* runs a SELECT's operators on the calling thread, so it needs no job, slot or record in
 * the cluster log. Calls block. One thread at a time.
 */
#ifndef WEIR_TASKMANAGER_TASK_VIEW_VIEW_QUERY_H
#define WEIR_TASKMANAGER_TASK_VIEW_VIEW_QUERY_H

#include "taskmanager/task/view/view_cursor.h"

struct weir_view_query {
    struct weir_view_checkpoint checkpoint;
    const struct weir_table_spec *table; /* the sink of the view's job */
    struct weir_mem *budget;             /* is charged as for bytes in transit, which fail no job */
    struct weir_arena *arena;
};

/* key.data is NULL for all rows. LIMIT: they exceed WEIR_VIEW_DIRECT_BYTES_MAX. INVALID, UNSUPPORTED: the key. */
enum weir_rc weir_view_query_rows(const struct weir_view_query *query, struct weir_slice key, struct weir_buf *out, struct weir_error *err)
    WEIR_CHECKED;

/* LIMIT: the SELECT is too large or too slow for a direct query. */
enum weir_rc weir_view_query_select(const struct weir_view_query *query, struct weir_slice graph, struct weir_buf *out,
                                    struct weir_error *err) WEIR_CHECKED;

enum weir_rc weir_view_query_positions(const struct weir_view_query *query, const struct weir_jobgraph *graph, struct weir_buf *out,
                                       struct weir_error *err) WEIR_CHECKED;

#endif
