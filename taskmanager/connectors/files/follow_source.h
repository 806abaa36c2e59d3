/*
 * The source "filesystem" of a table that has no end. A follower decides which bytes come next:
 * those of a log that is written and rotated (log_follower.c), or of the files that appear in a
 * folder (folder_follower.c). This module runs it and makes rows of the bytes.
 *
 * [FOLLOW-1] The table has one split, so one subtask reads it at any parallelism. The split's data
 *     and its position are both a state of the follower; the data is the state at submission.
 * [FOLLOW-2] Fetching and decoding take turns. While a fetch is in flight no place moves, but a
 *     checkpoint may save the follower.
 * [FOLLOW-3] A state is: u8 version | the follower's own bytes | u32 CRC32C of both.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FILES_FOLLOW_SOURCE_H
#define WEIR_TASKMANAGER_CONNECTORS_FILES_FOLLOW_SOURCE_H

#include "taskmanager/connectors/files/file_lines.h"

enum { WEIR_FOLLOW_VERSION = 1, WEIR_FOLLOW_CHUNK_BYTES = 512 << 10 };

/* One turn of a follower. The source sets the first two members, and the follower the others. */
struct weir_follow_turn {
    int64_t now_ms; /* monotonic */
    uint8_t *room;  /* WEIR_FOLLOW_CHUNK_BYTES */
    struct weir_file_piece piece; /* its place is NULL if nothing was read */
    bool continues;  /* the piece follows the piece before; else it begins at its place */
    bool holds_time; /* as in weir_split_run */
    int64_t wait_ms; /* until the next turn; 0: there is more to do */
    uint32_t files_lost;
};

struct weir_follower_vtable {
    const char *name; /* begins the split's id */
    size_t state_bytes;
    /* Writes the state with which a job begins. May block. */
    enum weir_rc (*first_state)(const struct weir_table_spec *table, struct weir_fs *fs, struct weir_buf *out, struct weir_error *err);
    /* Fills a zeroed state. If the bytes are damaged, it sets saved->failed. */
    enum weir_rc (*init)(void *state, const struct weir_conn_ctx *ctx, struct weir_reader *saved, struct weir_error *err);
    void (*fini)(void *state);
    void (*save)(const void *state, struct weir_buf *out);
    /* The steps of a turn, which begins when the whole piece before was decoded. Only `fetch` runs
     * off the task's thread; it must not change what `save` reads. */
    void (*before_fetch)(void *state);
    enum weir_rc (*fetch)(void *state, struct weir_follow_turn *turn, struct weir_error *err);
    void (*after_fetch)(void *state, struct weir_follow_turn *turn);
};

/* For `after_fetch`: lines of a file may never be read. */
void weir__follow_report_lost(const struct weir_conn_ctx *ctx, struct weir_follow_turn *turn, const char *path);

extern const struct weir_follower_vtable weir__log_follower;
extern const struct weir_follower_vtable weir__folder_follower;

/* The source "filesystem" passes `enumerate` and `create` of unbounded tables on to this one. */
extern const struct weir_source_vtable weir__follow_source;

#endif
