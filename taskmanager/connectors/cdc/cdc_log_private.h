/* The inside of the client that reads the log: cdc_log.c has its loop, cdc_log_changes.c the rows, and cdc_log_tables.c the loads. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LOG_PRIVATE_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LOG_PRIVATE_H

#include "taskmanager/connectors/cdc/cdc_link.h"
#include "taskmanager/connectors/cdc/cdc_log.h"

/* What the task has said of a member. */
struct weir_cdc_wish {
    uint32_t read_generation;
    uint64_t reload;
};

enum weir_cdc_stage {
    WEIR_CDC_STAGE_FIRST,
    WEIR_CDC_STAGE_WRITERS, /* of a WAITING table: the catalog was read, and older transactions must end */
    WEIR_CDC_STAGE_READY,   /* it needs to know the log's end */
    WEIR_CDC_STAGE_GOAL,    /* the log must pass `goal` */
};

/* The work on one table that no checkpoint has. It begins anew with each connection. */
struct weir_cdc_work {
    enum weir_cdc_stage stage;
    struct weir_buf memo, goal;
    int64_t due_ms;                    /* of the next look at the catalog */
    bool is_suspect;                   /* the log has described the table anew, so that look comes before its next change */
    int64_t misfit_since_ms;           /* of a table that the job follows; 0: it fits */
    int64_t event_time_us, changed_ms; /* the greatest time in its changes, and when the last one was read */
};

/* The client owns it, and may outlive the task (CLIENT-2). */
struct weir_cdc_log {
    struct weir_client *client;
    uint32_t nlanes;
    bool loads_rows, is_temporary;
    int64_t check_interval_ms;

    /* Under the client's lock. */
    struct weir_cdc_queue pieces;
    bool is_started, has_wishes;
    struct weir_cdc_wish *shared_wishes;
    struct weir_cdc_place confirmed;

    /* The rest is the client's alone, once it is started. */
    struct weir_cdc_link *link;
    void *reader; /* NULL while the log is not open */
    bool is_reader_ready;
    struct weir_cdc_state state, handed; /* behind the maker's entries, and behind the last piece */
    bool has_moved, has_changed_tables;  /* since that piece */
    struct weir_cdc_maker maker;
    struct weir_error failure; /* of a call that could not return it; it ends the connection */
    struct weir_cdc_wish *wishes;
    struct weir_cdc_work *works;
    uint32_t turn;  /* the member that was tended last */
    bool has_goals; /* something waits for the log to pass a place */

    /* The transaction that is being read. */
    bool is_in_transaction, is_visible;
    uint64_t transaction, changes;
    int64_t time_us;

    bool has_read_again;         /* for the maker's piece (CDC-4) */
    struct weir_buf ahead_until; /* the log's end behind those rows */
    struct weir_arena *arena;    /* for one change */
    struct weir_buf new_key;

    bool is_readable, was_drained, has_handed;
    int64_t handed_ms, tend_ms, tables_due_ms, lag_ms, lag_seen_ms;
    struct weir_cdc_measures measures;
};

/* True if the job has got no part of a transaction without the rest. */
static inline bool weir__cdc_log_is_between(const struct weir_cdc_log *log)
{
    return !log->is_in_transaction && !log->state.place.is_inside;
}

/* Hands the maker's piece to the task. An error goes to log->failure. */
void weir__cdc_log_hand_over(struct weir_cdc_log *log);

/* Does so if the piece has no room for so many entries. */
void weir__cdc_log_make_room(struct weir_cdc_log *log, uint32_t entries);

/* --- cdc_log_tables.c --- */

/* Before the log is opened, and behind that. */
enum weir_rc weir__cdc_tables_prepare(struct weir_cdc_log *log, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__cdc_tables_begin(struct weir_cdc_log *log, struct weir_error *err) WEIR_CHECKED;

/* Between two transactions: moves the loads on, looks at the catalog, and sets log->tables_due_ms. */
enum weir_rc weir__cdc_tables_tend(struct weir_cdc_log *log, struct weir_error *err) WEIR_CHECKED;

/* Looks at the catalog now, and reloads the table if it has changed. */
enum weir_rc weir__cdc_tables_check(struct weir_cdc_log *log, uint32_t idx, struct weir_error *err) WEIR_CHECKED;

/* Makes the table WAITING. */
void weir__cdc_tables_reload(struct weir_cdc_log *log, uint32_t member, const char *why);

/* Begins a generation that needs no chunk, since the log has all its rows. The piece must have room for two entries. */
void weir__cdc_tables_empty(struct weir_cdc_log *log, uint32_t member);

/* True if the member is that table of the database. */
bool weir__cdc_member_is(const struct weir_cdc_member *member, const char *schema, const char *name);

#endif
