/*
 * Reads an operator's state in a savepoint without a job, and answers in pages. No connector is opened.
 *
 * [READER-1] For a slice, the reader opens the operator as one of `slices` subtasks, restores it, and
 *     walks its states. So it reads whatever a job could, and a key's entries come together and in
 *     order. But each page fetches all files that reach into the slice.
 * [READER-2] A pass restores nothing, and reads each file once (op_scan.h). Its reader can be kept for
 *     the next page. A new reader gives the same page, but has to read all earlier entries first.
 */
#ifndef WEIR_TASKMANAGER_TASK_SAVEPOINT_STATE_READER_H
#define WEIR_TASKMANAGER_TASK_SAVEPOINT_STATE_READER_H

#include "common/layout/state_match.h"
#include "proto/savepoint_file.h"
#include "taskmanager/operators/op.h"

enum { WEIR_STATE_ONE_PASS = 0 }; /* as the number of slices */

struct weir_state_question {
    const char *dir, *uid;
    uint32_t slice, slices;
    uint64_t from;    /* so many rows of the slice or pass are skipped */
    bool only_counts;
    const char *key;  /* only the rows with this key, its values separated by commas; NULL: all */
};

/* What is pointed to outlives the readers. */
struct weir_state_reader_env {
    struct weir_fs *fs;
    struct weir_mem *mem; /* the whole budget; a reader has a share of it, as a job does */
    struct weir_state_backend *backend;
    const struct weir_clock *clock;
};

/* A pass between two pages. It holds open files. One thread at a time. */
struct weir_state_reader;

/* Appends {"rows": [{"state", "key", "value"}, ...], "next", "entries", "bytes"}. "next" is the `from`
 * of the next page, or null. In a pass, "entries" and "bytes" count up to the end of the page.
 *
 * *kept is NULL, or a reader that continues with this question, which the call takes. Afterwards it is
 * the caller's reader for the next page, or NULL. Blocks; any thread. NOT_FOUND, INVALID, CORRUPT, RESOURCE. */
enum weir_rc weir_state_read(const struct weir_state_question *question, const struct weir_state_reader_env *env,
                             struct weir_state_reader **kept, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* True if the reader has stopped where the question begins. */
bool weir_state_reader_continues(const struct weir_state_reader *reader, const struct weir_state_question *question);
void weir_state_reader_destroy(struct weir_state_reader *reader); /* accepts NULL */

/* The start of one operator of a new job from a savepoint, as the first of at most `slices` subtasks. */
struct weir_state_rehearsal {
    const struct weir_savepoint *savepoint;
    const struct weir_state_fate *fate;
    uint32_t slices;
    struct weir_hosts *hosts; /* of the new job, for this thread */
    int64_t deadline_ms;      /* monotonic; what has not failed by then counts as OK */
};

/* The time for loading code extends the deadline. */
bool weir_state_rehearsal_has_time(const struct weir_state_rehearsal *rehearsal, const struct weir_clock *clock);

/* Restores and converts the state, and discards it. Blocks; any thread. */
enum weir_rc weir_state_rehearse(const struct weir_state_rehearsal *rehearsal, const struct weir_state_reader_env *env,
                                 struct weir_error *err) WEIR_CHECKED;

#endif
