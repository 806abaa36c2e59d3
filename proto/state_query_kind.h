/* What a STATE_QUERY asks of a checkpoint. The numbers are on the wire. */
#ifndef WEIR_PROTO_STATE_QUERY_KIND_H
#define WEIR_PROTO_STATE_QUERY_KIND_H

enum weir_state_query_kind {
    WEIR_STATE_QUERY_ENTRIES = 0,     /* one key of any operator, as in taskmanager/task/state_query.h */
    WEIR_STATE_QUERY_VIEW_ROWS = 1,   /* one key or all rows of the job's view, as JSON objects with commas between them */
    WEIR_STATE_QUERY_VIEW_SELECT = 2, /* the result of a direct query, as the sink `collect` gives it */
    WEIR_STATE_QUERY_POSITIONS = 3,   /* encoded books that list all splits by their ids */
};

#endif
