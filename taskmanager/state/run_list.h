/*
 * The list of runs that hold one keyed state. A run is a sorted file of rows and tombstones that is
 * never changed. The first runs are the base, which holds the whole state as of one freeze; each
 * later one holds what changed afterwards. Laid over each other in order, they give the state.
 *
 * [RUNS-1] The newest changes stay in the list itself, as its tail, until they are worth a file. So
 *     a quiet state makes no files.
 * [RUNS-2] Dropping a space writes nothing. The list has the spaces that hold entries, each with the
 *     first run that counts for it. Rows of other spaces, and rows in earlier runs, are dead.
 * [RUNS-3] A run whose rows are all dead leaves the list. So windows that have fired cost nothing.
 *
 * As bytes, behind the spaces of keyed_files.h:
 *
 *   u64 next number | each space: u64 first run
 *   u32 runs | each: u64 number, u8 is base, i64 first, i64 last space, name, u64 bytes, u64 hash
 *   the tail, ascending by key to the end: u8 is erased, key, value
 *
 * Names, keys and values have a u32 length. Keys are those of BACKEND-1. Pure.
 */
#ifndef WEIR_TASKMANAGER_STATE_RUN_LIST_H
#define WEIR_TASKMANAGER_STATE_RUN_LIST_H

#include "common/store/shared_files.h"
#include "taskmanager/state/keyed_files.h"

struct weir_run {
    uint64_t number; /* ascends along the list */
    bool is_base;    /* no two runs of the base overlap */
    int64_t first_space, last_space;
    struct weir_shared_ref ref;
};

struct weir_run_space {
    int64_t space;
    uint64_t first_run;
    bool is_new; /* all its entries are of the newest freeze; not encoded */
};

struct weir_run_row {
    struct weir_slice key, value;
    bool erased;
};

/* {0} is the list of a state that was never written. */
struct weir_run_list {
    struct weir_run *runs;
    size_t nruns, runs_cap;
    uint64_t next_number;
    struct weir_run_space *spaces; /* ascending */
    uint32_t nspaces;
    struct weir_buf tail;
};

void weir_run_list_fini(struct weir_run_list *list);

/* Takes the spaces of the next freeze. `dropped` went since the last one, and may have come back. */
void weir_run_list_set_spaces(struct weir_run_list *list, const struct weir_keyed_manifest *manifest,
                              const int64_t *dropped, size_t ndropped);

/* True if rows of this space from before the newest freeze still count. */
bool weir_run_list_continues(const struct weir_run_list *list, int64_t space);

/* False if all rows of the run are dead (RUNS-3). */
bool weir_run_list_needs(const struct weir_run_list *list, const struct weir_run *run);

/* Finds the spaces that begin to count with list->runs[at] (at == nruns: with the tail) and
 * may have dead rows in the runs before. out_spaces has room for nspaces. Returns how many. */
size_t weir_run_list_reborn(const struct weir_run_list *list, size_t at, int64_t *out_spaces);

/* Appends a run with the next number. */
struct weir_run *weir_run_list_add(struct weir_run_list *list);

/* The rows of a tail. Reading returns false at its end; the row is borrowed from the bytes. */
void weir_run_row_encode(const struct weir_run_row *row, struct weir_buf *tail);
bool weir_run_row_read(struct weir_reader *tail, struct weir_run_row *out_row);

/* Every run has been put. */
void weir_run_list_encode(const struct weir_run_list *list, struct weir_buf *out);

/* Decodes manifest->runs into a list that is {0}, and is to be finished after an error too. CORRUPT. */
enum weir_rc weir_run_list_decode(struct weir_run_list *list, const struct weir_keyed_manifest *manifest,
                                  struct weir_error *err) WEIR_CHECKED;

#endif
