/*
 * What a sink log knows of itself, without files, threads or clocks: positions, segments, what may be drained, when it is full, and the state
 * of a checkpoint in bytes. SINKLOG-1 to SINKLOG-7: sink_log.h.
 *
 * [BOOK-1] cursor <= committed <= sealed <= next. Segments are contiguous, cover [some position <=
 *     cursor, sealed), and none is empty.
 * [BOOK-2] committed only moves to the end of a checkpoint that this very attempt prepared or
 *     restored (ONCE-2): an attempt that was replaced hears of checkpoints of its successor, whose
 *     positions are not those of its own records.
 * [BOOK-3] A state leaves out exactly the segments that end at or below the cursor it holds, and
 *     the cursor outside never decreases: so whoever restores it finds every record at or above the
 *     cursor outside.
 */
#ifndef WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_BOOK_H
#define WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_BOOK_H

#include "common/base/buf.h"
#include "common/base/error.h"
#include "common/store/shared_files.h"
#include "taskmanager/io/exactly_once/sink_cuts.h"

enum { WEIR__SEGMENT_NAME_MAX = WEIR_SHARED_NAME_BYTES };

struct weir__segment {
    uint32_t number; /* in the own name */
    uint64_t first, end;
    uint64_t bytes, hash; /* of the whole file */
    struct weir_shared_ref shared; /* if the book shares its segments */
};

struct weir__period_end {
    uint64_t checkpoint, end;
};

struct weir__sink_book {
    uint64_t next;       /* position of the next record */
    uint64_t sealed;     /* where the open period begins */
    uint64_t committed;  /* below it may be drained */
    uint64_t cursor;     /* below it is drained, as far as known */
    uint64_t open_bytes; /* of the open period */
    uint64_t held_bytes; /* of the segments */
    uint32_t next_number;
    struct weir__segment *segments; /* oldest first */
    size_t nsegments, segments_cap;
    struct weir__period_end *prepared; /* not committed, oldest first */
    size_t nprepared, prepared_cap;
    bool shares;            /* checkpoints have its segments in shared/ (SINKLOG-2) */
    bool by_name;           /* SINKLOG-13 */
    struct weir__cuts cuts; /* by_name: they cover [cursor, next) */
    bool by_marks;          /* SINKLOG-17 */
    uint64_t marked;        /* by_marks: below it is being published */
};

/* {0} is the book of a new log. */
void weir__sink_book_fini(struct weir__sink_book *book);

void weir__sink_book_append(struct weir__sink_book *book, uint32_t count, uint64_t bytes);

/* The open period, which has records, is the file `segment.number` of these bytes and hash. */
void weir__sink_book_seal(struct weir__sink_book *book, uint32_t number, uint64_t bytes, uint64_t hash);

/* Nothing is open: checkpoint k ends here. */
void weir__sink_book_prepared(struct weir__sink_book *book, uint64_t checkpoint);

/* True when more may be drained now. (BOOK-2) */
bool weir__sink_book_commit(struct weir__sink_book *book, uint64_t checkpoint);

/* Drained below cursor: segments that end there are taken off, their numbers appended to *numbers. */
void weir__sink_book_advance(struct weir__sink_book *book, uint64_t cursor, uint32_t **numbers, size_t *len, size_t *cap);

/* (SINKLOG-6) Only what will be drained by and by without help of this task counts: a prepared period whose checkpoint was aborted waits for the next
 * barrier, and that comes behind the rows that would wait here. */
bool weir__sink_book_full(const struct weir__sink_book *book, uint64_t bytes_max);

/* The bytes of the records at and above `marked`. */
uint64_t weir__sink_book_unmarked_bytes(const struct weir__sink_book *book);

/* Whose files a state names: `log-<vertex>-<subtask>-<attempt>-<number>`; and of which run its log is. */
struct weir__segment_owner {
    uint32_t vertex, subtask, attempt, run;
};

/* out: at least WEIR__SEGMENT_NAME_MAX. Own names have no "log-". */
void weir__segment_name(struct weir__segment_owner owner, uint32_t number, bool linked, char *out);

/* A state, decoded: segments' names in the checkpoint, and the segments with their numbers set to 0, 1, ... */
struct weir__book_state {
    uint32_t run, subtask; /* whose log it is: positions and cursor are that one's */
    uint64_t end, cursor;
    struct weir__segment *segments;
    char (*names)[WEIR__SEGMENT_NAME_MAX];
    size_t nsegments;
    bool shares; /* the names are those of shared files */
    bool by_name;
    struct weir__cut_list cuts; /* by_name: they cover [cursor, end) */
};

void weir__sink_book_encode(const struct weir__sink_book *book, struct weir__segment_owner owner, struct weir_buf *out);

/* False: not a state, or one that contradicts itself. */
bool weir__book_state_decode(struct weir_slice bytes, struct weir__book_state *out_state) WEIR_CHECKED;
void weir__book_state_fini(struct weir__book_state *state);

/* The book of an attempt that restores the state; book is new. */
void weir__sink_book_restore(struct weir__sink_book *book, const struct weir__book_state *state);

struct weir__cursor_seen {
    bool found;
    uint64_t cursor;
};

/* What the restored checkpoint says about the cursor. The numbers are 0 in a job that has none. */
struct weir__cursor_bounds {
    uint64_t checkpoint;
    uint64_t known, end;
    bool written_first; /* the cursor was written before any record entered a checkpoint (SINKLOG-12) */
};

/* (SINKLOG-5) Finds where draining goes on, from the cursor that the outside system shows after every
 * predecessor was fenced. CORRUPT, with what to do: a restart would find the same. */
enum weir_rc weir__book_cursor_check(struct weir__cursor_seen seen, struct weir__cursor_bounds bounds,
                                      uint64_t *out_cursor, struct weir_error *err) WEIR_CHECKED;

#endif
