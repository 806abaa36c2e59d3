/*
 * Answers queries for single keys of one job from the files of its checkpoints. No task takes part,
 * so any TaskManager can do it. Runs on S3 are read from this machine's copies where it has them.
 *
 * A query finds the subtask that had the key, and opens that subtask's operator empty, for the codecs
 * of its states. Each state that is kept by the key is then looked up where it lies. Timers are kept
 * by time, and are left out. What was read of `_metadata`, the task's file and the runs' indexes stays
 * in a cache.
 *
 * One thread at a time.
 */
#ifndef WEIR_TASKMANAGER_TASK_STATE_QUERY_H
#define WEIR_TASKMANAGER_TASK_STATE_QUERY_H

#include "common/base/buf.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/fs/fs.h"
#include "proto/state_query_kind.h"
#include "taskmanager/state/local_store.h"

enum { WEIR_STATE_QUERY_ANSWER_BYTES = 1 << 20 }; /* no row is added to an answer of this size */

/* What is pointed to outlives the reader. */
struct weir_query_reader_options {
    struct weir_fs *fs;
    const struct weir_clock *clock;
    struct weir_mem *mem; /* the cache, the job's plan and a query's operator are charged to it */
    uint64_t cache_bytes_max;
    struct weir_local_store *copies; /* may be NULL */
};

struct weir_state_query {
    struct weir_slice graph; /* encoded; needed only until the reader has it */
    const char *metadata_path;
    uint64_t metadata_bytes, metadata_hash;
    const char *uid;
    struct weir_slice key; /* as in common/layout/state_key.h */
    int64_t deadline_ms;   /* monotonic */
    enum weir_state_query_kind kind; /* view/view_query.h answers all but ENTRIES */
    struct weir_slice select_graph;
    const char *savepoint_dir; /* not NULL: it replaces the graph and the checkpoint, in all queries of this reader */
};

struct weir_query_reader;

/* Neither blocks. */
struct weir_query_reader *weir_query_reader_create(const struct weir_query_reader_options *options);
void weir_query_reader_destroy(struct weir_query_reader *reader); /* accepts NULL */

/* Appends {"rows": [...], "truncated": false}, with rows as in savepoint/state_text.h. Blocks.
 * STALE: the graph is needed. INVALID, UNSUPPORTED: the operator or the key. TIMEOUT. NOT_FOUND, CORRUPT,
 * IO and the errors of a store: the checkpoint's files, which the collector may have removed. */
enum weir_rc weir_query_reader_answer(struct weir_query_reader *reader, const struct weir_state_query *query, struct weir_buf *out,
                                      struct weir_error *err) WEIR_CHECKED;

#endif
