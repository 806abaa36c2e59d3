/*
 * What the sink has sent of one sink log, for a table without a key. Such a table drops a repeated insert
 * only while it remembers the insert's token. So the sink repeats as little as it can, and only what the
 * table still remembers.
 *
 * The record is a small file below `<checkpoints>/<job>/sent/`. It is newer than the checkpoint, and like
 * that it outlives a failed job. Each attempt has a file of its own, so an old one cannot undo a newer one's.
 * Some object stores accept only one write a second to a name. So on S3 each save writes a new, numbered
 * file, and then removes the previous one. That needs WEIR_LEVEL_0_12.
 *
 * [CH-4] The record is durable before an insert is sent. So no row behind its `sent_end` is in the table.
 * [CH-5] Rows below its `done_end` are never sent again.
 * [CH-6] The rows between the two are in doubt. They are sent again as the same insert, and only if the
 *     table's gauge has moved by less than its window since they were first sent.
 * [CH-7] Materialized views pass a repeat on even if the table drops it, so CH-6 must hold for their targets too.
 * [CH-8] Between the record and the insert, the leader confirms that the attempt is the present one. So
 *     an attempt that was replaced sends at most the insert that its successor finds in doubt.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_SENT_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_SENT_H

#include "taskmanager/io/conn_ctx.h"

/* How far a table has come, and how much it remembers. */
struct weir_ch_gauge {
    int64_t inserts; /* grows by at least one for each part that an insert adds; -1: the server does not tell */
    int64_t time_s;  /* by the server's clock */
    int64_t window, window_s;
};

/* What else decides whether a repeat is dropped. {0}: no view and no asynchronous insert. */
struct weir_ch_survey {
    uint64_t targets;           /* a hash of the tables that materialized views fill from ours; 0: there is none */
    struct weir_ch_gauge views; /* those tables as one: the sum of their inserts, and the smallest windows */
    int64_t async_inserts;      /* into all tables since the server started; -1: the server does not tell */
    int64_t started_s;          /* when it started */
};

/* True if the table remembers now all that it has got since then. Both gauges are known. */
bool weir__ch_gauge_covers(const struct weir_ch_gauge *then, const struct weir_ch_gauge *now);

/* {0}: nothing was sent. */
struct weir_ch_sent {
    uint64_t version;             /* of the newest cut that was begun. Later cuts may use its positions again, after a rewind */
    uint64_t done_end, sent_end;  /* positions in the log */
    uint64_t token;               /* a hash of that of the insert in doubt */
    struct weir_ch_gauge gauge;   /* from before that insert */
    struct weir_ch_survey survey; /* likewise */
};

/* What is known of the token of the insert in doubt. */
enum weir_ch_memory {
    WEIR_CH_REMEMBERED,
    WEIR_CH_TABLE_FORGETS, /* these two forbid a repeat */
    WEIR_CH_VIEW_FORGETS,
    WEIR_CH_TABLE_UNKNOWN, /* the others leave it without proof */
    WEIR_CH_VIEWS_UNKNOWN,
    WEIR_CH_ASYNC_UNKNOWN,
    WEIR_CH_ASYNC_CROWDS,
};

/* (CH-6, CH-7) Compares the record with the present. */
enum weir_ch_memory weir__ch_sent_judge(const struct weir_ch_sent *sent, const struct weir_ch_gauge *gauge,
                                        const struct weir_ch_survey *survey);

/* The files that one attempt has written. It begins as {0}. */
struct weir_ch_files {
    uint64_t tries; /* of saving, since a failed write may have created its file */
    uint64_t saved; /* the number of the last try that has succeeded; 0: none */
};

/* Both block, and have the errors of fs.h. `load` gives the most advanced record of the context's log, and
 * leaves *out_is_found false if there is none. The first `save` removes those of earlier attempts. */
enum weir_rc weir__ch_sent_load(const struct weir_conn_ctx *ctx, struct weir_ch_sent *out_sent, bool *out_is_found, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__ch_sent_save(const struct weir_conn_ctx *ctx, const struct weir_ch_sent *sent, struct weir_ch_files *files,
                                struct weir_error *err) WEIR_CHECKED;

#endif
