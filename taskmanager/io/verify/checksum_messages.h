/*
 * What the subtasks of a vertex tell each other while they verify a table by checksums. Orders and
 * replies are notes in the news of checkpoints. Whatever grows with the table is a file in the job's
 * folder `verify/`. Both matter only within one verification, so no format is kept between releases.
 */
#ifndef WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_MESSAGES_H
#define WEIR_TASKMANAGER_IO_VERIFY_CHECKSUM_MESSAGES_H

#include "taskmanager/io/conn_ctx.h"

/* From subtask 0. */
struct weir_checksum_order {
    uint64_t number;    /* of the verification; it rises. 0: none is under way */
    bool ends_journals; /* the target has been read */
};

/* From each subtask that has opened a journal for that verification. */
struct weir_checksum_reply {
    bool is_written;   /* the journal has ended, and is in its file */
    uint64_t changed;  /* the keys in that file */
    const char *error; /* empty unless the journal was lost */
};

/* At a barrier. */
void weir_checksum_order_send(const struct weir_conn_ctx *ctx, struct weir_checksum_order order);
void weir_checksum_reply_send(const struct weir_conn_ctx *ctx, uint64_t number, struct weir_checksum_reply reply);

/* The sum of the replies to one verification. */
struct weir_checksum_replies {
    uint32_t count, written;
    uint64_t attempts; /* rises if one of the subtasks restarts */
    uint64_t changed;
    struct weir_slice error; /* of any subtask; borrowed from the news */
};

/* Both read ctx->news. */
struct weir_checksum_order weir_checksum_order_find(const struct weir_conn_ctx *ctx);
struct weir_checksum_replies weir_checksum_replies_find(const struct weir_conn_ctx *ctx, uint64_t number);

struct weir_checksum_file {
    uint64_t number;
    bool is_journal; /* else it has hashes of the target's rows */
    uint32_t index;  /* the subtask of a journal, or a count from 0 */
};

/* These three block, and any thread may call them. Their errors are those of fs.h. */
enum weir_rc weir_checksum_file_write(const struct weir_conn_ctx *ctx, struct weir_checksum_file file, struct weir_slice bytes,
                                      struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_checksum_file_read(const struct weir_conn_ctx *ctx, struct weir_checksum_file file, uint64_t bytes_max,
                                     struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* Removes the vertex's files of this verification and of earlier ones, as far as it can. */
void weir_checksum_files_discard(const struct weir_conn_ctx *ctx, uint64_t number);

#endif
