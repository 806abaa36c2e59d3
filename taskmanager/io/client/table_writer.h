/*
 * A writer is the part of a sink that knows the outside system: it writes one request of rows.
 * writer_sink adds batching, order, repeats, bad rows and checkpoints. The client's thread makes
 * every call but `limit`. client.h lists the codes of errors.
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_TABLE_WRITER_H
#define WEIR_TASKMANAGER_IO_CLIENT_TABLE_WRITER_H

#include "taskmanager/io/client/client.h"

enum { WEIR_ROW_UNKNOWN = -1 };

/* What one request writes. It is valid until the request has ended or `close` is called. */
struct weir_rows {
    /* The rows 0 to count - 1, without a selection. If the connector takes upserts and the table has
     * a PRIMARY KEY, each key appears once with its newest change (+I, +U or -D), sorted by key. */
    const struct weir_batch *batch;
    const struct weir_slice *records; /* each row in the table's format; NULL if it has none */
    uint32_t count;                   /* at most WEIR_BATCH_ROWS_MAX */

    /* Holds for all rows, and is above that of every earlier change of their keys, also by earlier
     * attempts. It is the attempt's start in microseconds plus a count of requests. */
    uint64_t version;

    uint64_t position;       /* use weir_rows_position */
    const uint16_t *offsets; /* likewise; NULL: 0, 1, 2 and so on */
    const char *name;        /* exactly once by name: unique together with a position; else NULL */
    void *writer_data;       /* free for the writer */

    /* The adapter's side of the two functions below. */
    void (*on_refused)(struct weir_rows *rows, uint32_t row, const struct weir_error *why);
    void (*on_done)(struct weir_rows *rows, enum weir_rc rc, int32_t bad_row, const struct weir_error *err);
};

/* The row's number in its subtask's output, which stays the same when the row is sent again. Without
 * exactly-once, each attempt counts from 0. */
static inline uint64_t weir_rows_position(const struct weir_rows *rows, uint32_t row)
{
    return rows->position + (rows->offsets != NULL ? rows->offsets[row] : row);
}

static inline bool weir_rows_is_delete(const struct weir_rows *rows, uint32_t row)
{
    const uint8_t *kinds = weir_batch_kinds(rows->batch);
    return kinds != NULL && (kinds[row] == WEIR_DELETE || kinds[row] == WEIR_UPDATE_BEFORE); /* REPAIR-5 */
}

/* For servers that answer row by row: this row was not written, and why->rc says whether it is bad,
 * can succeed later, or was refused for an UNKNOWN reason. The request then ends with OK, which holds for the other rows. */
static inline void weir_rows_refuse(struct weir_rows *rows, uint32_t row, const struct weir_error *why)
{
    rows->on_refused(rows, row, why);
}

/* Ends the request. With OK, err may be NULL. DATA and LIMIT mean that no row was written. With DATA,
 * bad_row is the row at fault, or WEIR_ROW_UNKNOWN: the adapter then halves the request to find it. */
static inline void weir_rows_done(struct weir_rows *rows, enum weir_rc rc, int32_t bad_row, const struct weir_error *err)
{
    rows->on_done(rows, rc, bad_row, err);
}

struct weir_writer_limits {
    uint32_t rows_max;     /* of a request; default 1,000 */
    uint32_t bytes_max;    /* of its records, or else its values; a larger row goes alone; default 4 MiB */
    uint32_t requests_max; /* under way at once; default 1, and always 1 by key, which keeps the order */
    int64_t gather_ms;     /* by name: the rows of checkpoints that come faster are gathered for about so long */
};

/* The place in the outside system that says how many of a subtask's rows are written. */
struct weir_cursor {
    const char *name;  /* job/sink/run/subtask: ASCII, at most 100 bytes */
    uint64_t attempt;  /* the attempt's start in microseconds; a newer attempt has a larger number */
    uint64_t from, to; /* for commit */
};

struct weir_writer_vtable {
    struct weir_client_vtable client;
    uint32_t rows_max, bytes_max, requests_max; /* 0: the default */

    /* Changes the limits according to the table's options. The adapter itself obeys
     * sink.buffer-flush.max-rows and sink.max-retries. Pure; may be NULL. INVALID. */
    enum weir_rc (*limit)(const struct weir_table_spec *table, struct weir_writer_limits *limits, struct weir_error *err);

    /* Starts the request. weir_rows_done ends it, within this call or later. */
    void (*write)(void *state, struct weir_rows *rows);

    /*
     * Exactly once by cursor; NULL if the system cannot. Both block, and both return STALE if a newer
     * attempt has the cursor. After any error of commit, fence comes before the next one.
     * fence: stops all earlier attempts, and earlier connections of this one, and then reads the
     *   cursor. A cursor that is missing is created at 0.
     * commit: writes the rows and moves the cursor from `from` to `to`, or does neither. There may be
     *   no rows, and then no batch. EXTERNAL if the cursor does not stand at `from`.
     */
    enum weir_rc (*fence)(void *state, const struct weir_cursor *cursor, uint64_t *out_position, struct weir_error *err);
    enum weir_rc (*commit)(void *state, const struct weir_cursor *cursor, const struct weir_rows *rows,
                           struct weir_error *err);

    /* Writes the rows in a transaction and rolls it back, to learn whether the server would take
     * them (trial.h). It blocks, and touches no cursor. UNKNOWN if it cannot tell. May be NULL. */
    enum weir_rc (*rehearse)(void *state, const struct weir_rows *rows, struct weir_error *err);

    /* The server may refuse a row because of rows with other keys, as a unique or foreign key does
     * (WRITE-5). Such a writer does not use weir_rows_refuse. */
    bool rows_interact;

    bool names; /* exactly once by name: writing the same name and position again changes nothing */
};

#endif
