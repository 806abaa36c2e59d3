/*
 * Cuts: how a sink log is divided for a system that keeps no cursor but lets the writer choose
 * names. A cut is a run of records that is written as a whole, under a name that stands for exactly
 * those records. Writing it again changes nothing. This module decides where cuts end; it has no
 * files, threads or clocks.
 *
 * [CUT-1] A cut ends with the record that reaches records_max or bytes_max, at the first barrier
 *     that finds it old enough and the backlog short, or when the sink ends it. Until then it is open,
 *     across any number of checkpoints. No cut is empty.
 * [CUT-2] A checkpoint stores the open cut as if it ended at the barrier. So all attempts that
 *     restore a checkpoint have the same cuts, whether they only drain or go on, and none of them
 *     extends a cut that another may have written.
 * [CUT-3] A cut is written only when all its records are committed. The attempt that has extended a
 *     cut beyond checkpoint k thus writes it only when k will never be restored again.
 * [CUT-4] A name consists of the cut's positions and its origin, a number that stands for the job,
 *     sink, subtask and attempt that appended the records. The origin is stored with the cut.
 *     Records that are computed anew get other names, even after a return to an old savepoint.
 */
#ifndef WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_CUTS_H
#define WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_CUTS_H

#include "common/base/buf.h"
#include "common/base/rc.h"

enum { WEIR_CUT_NAME_MAX = 64 };

/* The records [first, end) of a log. */
struct weir_cut {
    uint64_t first, end;
    uint64_t origin;  /* CUT-4 */
    uint64_t version; /* one more than that of the attempt's cut before */
};

struct weir_cut_rules {
    uint64_t records_max, bytes_max; /* above 0; UINT64_MAX for no limit */
    int64_t age_ms;   /* a barrier ends a cut whose first record is this old; 0: every barrier does */
    uint32_t backlog_max; /* no barrier ends a cut while so many committed ones wait, so a slow server gets fewer requests; 0: no limit */
    uint64_t version; /* of this attempt's first cut, for systems that compare versions */
};

/* Writes the name, such as "5d0e7c1b9a3f4e62-1200-500": origin, first position, number of records.
 * A part of a cut has a name of the same kind. */
void weir_cut_name(const struct weir_cut *cut, char out_name[WEIR_CUT_NAME_MAX]);

/* Cuts that follow each other, oldest first. {0} is empty. */
struct weir__cut_list {
    struct weir_cut *items;
    size_t len, cap;
};

void weir__cut_list_fini(struct weir__cut_list *list);
void weir__cut_list_add(struct weir__cut_list *list, const struct weir_cut *cut);
/* Removes the cuts that end at or below the cursor. */
void weir__cut_list_drop(struct weir__cut_list *list, uint64_t cursor);
/* The end of the cut that holds the record before `position`; `position` itself if none does. */
uint64_t weir__cut_list_round_up(const struct weir__cut_list *list, uint64_t position);

struct weir__cuts {
    struct weir_cut_rules rules;
    struct weir__cut_list ended; /* not known to be written */
    struct weir_cut open;        /* may have no records */
    uint64_t open_bytes;
    int64_t opened_ms; /* when the open cut got its first record */
};

void weir__cuts_init(struct weir__cuts *cuts, const struct weir_cut_rules *rules, uint64_t origin);
void weir__cuts_fini(struct weir__cuts *cuts);

/* Notes `count` more records, of which record i ends at byte ends[i]. */
void weir__cuts_append(struct weir__cuts *cuts, const uint32_t *ends, uint32_t count, int64_t now_ms);

/* (CUT-1) The records below `committed` are committed. */
void weir__cuts_barrier(struct weir__cuts *cuts, uint64_t committed, int64_t now_ms);

/* Ends the open cut at the position, unless it has no record below it. */
void weir__cuts_end_at(struct weir__cuts *cuts, uint64_t position);

/* (CUT-2) */
void weir__cuts_encode(const struct weir__cuts *cuts, struct weir_buf *out);

/* Adds the encoded cuts to an empty list. False unless they cover exactly [first, end). */
bool weir__cuts_decode(struct weir_reader *reader, uint64_t first, uint64_t end, struct weir__cut_list *list) WEIR_CHECKED;

/* Takes over a checkpoint's cuts before the first append; the log goes on at `end`. */
void weir__cuts_restore(struct weir__cuts *cuts, const struct weir__cut_list *list, uint64_t end);

#endif
