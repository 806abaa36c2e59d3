/*
 * A fetcher is the part of a source that knows an outside system with positions: it reads the rows
 * that follow a position in a split. fetcher_source adds the thread, repeats, read-ahead and
 * checkpoints. client.h lists the codes of errors.
 *
 * [FETCH-1] Rows, bad records and position of a fetch count together or not at all. A checkpoint has
 *     the position behind the last fetch that the task has taken.
 * [FETCH-2] The splits of a bounded table are read one after the other, so that a fetcher can keep
 *     a cursor open. Those of other tables take turns.
 * [FETCH-3] A fetcher with `enumerate_families` may add splits while it reads. They count together
 *     with the fetch that added them, so no checkpoint has a finished split without its successors.
 *     A family is a listed split and all that descend from it; it is always read by one subtask.
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_FETCHER_H
#define WEIR_TASKMANAGER_IO_CLIENT_FETCHER_H

#include "taskmanager/io/client/client.h"
#include "taskmanager/io/records.h"

struct weir_fetch_splits;

/* ctx, builder and records keep their addresses from one fetch to the next. */
struct weir_fetch {
    const struct weir_conn_ctx *ctx;    /* the client's, with errors_skipped and bad_records */
    struct weir_split split;
    struct weir_buf *position;          /* empty at a split's beginning; the fetcher moves it behind its rows */
    struct weir_batch_builder *builder; /* empty; takes the rows, up to about WEIR_BATCH_BYTES_MAX */
    struct weir_batch *batch;           /* the fetcher may give its rows here instead, without a selection, if it returns OK */
    struct weir_records *records;       /* takes bad records, and decodes if the table has a format */
    bool finished;                      /* the fetcher sets it when the split has no further rows */
    bool holds_time;                    /* the fetcher sets it if older rows may follow (weir_split_run) */
    int64_t pause_ms;                   /* the fetcher sets it to delay the split's next fetch */

    /* For fetchers with families (FETCH-3). */
    uint32_t number;                    /* of the split among those of this subtask and attempt */
    int64_t next_number;                /* the fetcher sets it to give that split the next turn, even in a pause */
    bool has_backlog;                   /* the fetcher sets it unless the split is known to have no more rows now */
    struct weir_fetch_splits *splits;   /* for the two functions below */
};

enum weir_fetch_progress { WEIR_FETCH_UNKNOWN, WEIR_FETCH_UNFINISHED, WEIR_FETCH_FINISHED };

/* Says how far the subtask's split with that id is. It counts fetch->finished, but not the splits
 * that this fetch has added. */
enum weir_fetch_progress weir_fetch_progress(const struct weir_fetch *fetch, struct weir_slice id);

/* Adds a copy of a split with a new id to the family of fetch->split. */
void weir_fetch_add_split(struct weir_fetch *fetch, struct weir_split split);

struct weir_fetcher_vtable {
    struct weir_client_vtable client;

    /* As in weir_source_vtable. It has no client, and may make one by weir_client_visit. */
    enum weir_rc (*enumerate)(const struct weir_table_spec *table, void (*add)(void *add_ctx, struct weir_split split),
                              void *add_ctx, struct weir_error *err);

    /* Instead of `enumerate` (FETCH-3). The data of every split begins with its family's number as a
     * u32, which is the index of a listed split. Family n goes to subtask n % parallelism. */
    enum weir_rc (*enumerate_families)(const struct weir_table_spec *table, uint32_t parallelism,
                                       void (*add)(void *add_ctx, struct weir_split split), void *add_ctx, struct weir_error *err);

    /* Blocks on the client's thread; it may give no rows. DATA and LIMIT fail the task. */
    enum weir_rc (*fetch)(void *state, struct weir_fetch *fetch, struct weir_error *err);

    /* True if the rows up to this position of an unfinished split are no state that the table ever had, so
     * that a checkpoint there is not whole (common/plan/ckpt_news.h). Pure; any thread. May be NULL. */
    bool (*is_partial)(struct weir_slice position);
};

#endif
