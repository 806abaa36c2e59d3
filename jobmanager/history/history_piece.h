/*
 * A history as bytes, for other JobManagers and for the disk. It is cut into pieces of about
 * WEIR_HISTORY_PIECE_BYTES, each of which can be merged into another history by itself (HISTORY-1).
 * The history may change between two pieces. Pure.
 */
#ifndef WEIR_JOBMANAGER_HISTORY_HISTORY_PIECE_H
#define WEIR_JOBMANAGER_HISTORY_HISTORY_PIECE_H

#include "jobmanager/history/history.h"

enum { WEIR_HISTORY_PIECE_BYTES = 256 << 10 };

/* What is wanted, and where the next piece begins. */
struct weir_history_cursor {
    int64_t from_ms; /* older samples are left out */
    bool only_news;  /* of the events and the log lines */
    uint64_t subject, slot; /* both 0 for the first piece */
};

/* Appends the next piece and moves the cursor. Returns true if another one follows. */
bool weir_history_piece_encode(const struct weir_history *history, struct weir_history_cursor *cursor, struct weir_buf *out);

/* Samples that were taken at another interval go to the slots of their times. CORRUPT: nothing is
 * merged. */
enum weir_rc weir_history_piece_merge(struct weir_history *history, struct weir_slice piece,
                                      struct weir_error *err) WEIR_CHECKED;

/* All pieces, behind a line that names the format. CORRUPT: the pieces before the bad one are merged. */
void weir_history_file_encode(const struct weir_history *history, struct weir_buf *out);
enum weir_rc weir_history_file_merge(struct weir_history *history, struct weir_slice file,
                                     struct weir_error *err) WEIR_CHECKED;

#endif
