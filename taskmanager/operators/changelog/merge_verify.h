/*
 * MERGE's part of a verification (docs/internals/verification.md). Each key gets a *mark*, which says
 * how the source's row and the target's row compare with the job's state. The marks are transient
 * state, so they can spill but are in no checkpoint. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_CHANGELOG_MERGE_VERIFY_H
#define WEIR_TASKMANAGER_OPERATORS_CHANGELOG_MERGE_VERIFY_H

#include "common/plan/table_status.h"
#include "taskmanager/operators/changelog/merge_layouts.h"
#include "taskmanager/operators/op.h"
#include "taskmanager/state/state.h"

struct weir_merge_verify {
    const struct weir_opspec *spec;
    const struct weir_merge_layouts *layouts;
    struct weir_state *marks;
    struct weir_state *foreign_rows; /* the target's rows of unknown keys, if a delete needs the whole row */
    int64_t space;                   /* of the open verification's marks */
    bool is_open, has_target;
    uint64_t number; /* under which the findings are reported; 0: they are not counted yet */
    struct weir_verify_findings findings;
};

/* Declares the marks, so it follows the operator's other states. It borrows all arguments. */
void weir__merge_verify_init(struct weir_merge_verify *verify, struct weir_states *states, const struct weir_opspec *spec,
                             const struct weir_merge_layouts *layouts);

void weir__merge_verify_open(struct weir_merge_verify *verify, bool has_target);
void weir__merge_verify_close(struct weir_merge_verify *verify); /* also if none is open */

/* Drops the spaces below `space`. False: as for weir_state_drop. */
static inline bool weir__merge_drop_before(struct weir_state *state, int64_t space)
{
    return weir_state_spaces_before(state, space) == 0 || weir_state_drop(state, space - 1);
}

/* Frees the marks of closed verifications. False: as for weir_state_drop. */
bool weir__merge_verify_drop_marks(struct weir_merge_verify *verify) WEIR_CHECKED;

/* A row that a SELECT has found. */
struct weir_merge_sighting {
    struct weir_slice row;
    bool is_of_target;
    bool is_known; /* the job's state has the key */
    bool is_same;  /* and this row for it */
};

/* Both take an item for each key. RESOURCE. */
enum weir_rc weir__merge_verify_mark_seen(struct weir_merge_verify *verify, struct weir_state_rows keys,
                                          const struct weir_merge_sighting *sightings, struct weir_arena *arena, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__merge_verify_mark_changed(struct weir_merge_verify *verify, struct weir_state_rows keys, const bool *is_known,
                                             struct weir_arena *arena, struct weir_error *err) WEIR_CHECKED;

/* After begin_count, `count` takes each mark. If the state has more keys than were marked, the last takes each of its keys. */
void weir__merge_verify_begin_count(struct weir_merge_verify *verify, uint64_t number);
void weir__merge_verify_count(struct weir_merge_verify *verify, const struct weir_state_entry *marked);
void weir__merge_verify_count_if_unmarked(struct weir_merge_verify *verify, const struct weir_state_entry *known);

/* At a barrier: adds the findings to the news, if there are any. The note's data is the u64 number, and the findings. */
void weir__merge_verify_report(const struct weir_merge_verify *verify, const struct weir_conn_ctx *ctx);

/* What a key needs besides a reload. */
enum weir_merge_remedy {
    WEIR_MERGE_NOTHING,
    WEIR_MERGE_REWRITE, /* the target lacks the row that the state has */
    WEIR_MERGE_DELETE,  /* only the target has the key */
};

enum weir_merge_remedy weir__merge_verify_remedy(const struct weir_merge_verify *verify, const uint8_t *mark);

/* The target's row of a key whose remedy is DELETE, borrowed until the next call. Only for a MERGE without bare deletes. */
struct weir_slice weir__merge_verify_foreign_row(const struct weir_merge_verify *verify, const struct weir_state_entry *marked);

#endif
