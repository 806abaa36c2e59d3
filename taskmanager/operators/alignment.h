/*
 * Watermark alignment for one subtask of a source. An operator that waits for the watermark must store
 * all that one source sends ahead of the others. So a subtask that is ahead stops reading, and so does
 * a split that is ahead of its subtask's other splits. This module decides when. Pure.
 *
 * A subtask's *front* is the watermark up to which others are to wait for it. Its *rear* is the least
 * front among the subtasks whose rows meet its own. task/task_alignment.h carries both.
 *
 * [ALIGN-1] A subtask is held while the watermark that it had about lead_rows rows ago, and at least
 *     three polls ago, is more than the drift ahead of its rear. So it reads on while its own front is
 *     under way. No front is below that watermark, so the subtask with the least front is not held.
 * [ALIGN-2] Nobody waits for a subtask that is idle or has ended, or whose watermark has stood still for
 *     WEIR_ALIGNMENT_PATIENCE_MS. A rear that has held a subtask for so long counts no more either,
 *     since the task that is to raise it may hang or be cut off.
 * [ALIGN-3] Unless the rules are strict, nobody waits for a subtask that keeps up with its input.
 * [ALIGN-4] A row behind the watermark of its own split is not late as long as other splits lag. Unless
 *     the rules are strict, alignment takes no such lag away: the drift grows by a margin of twice the
 *     greatest disorder that was seen.
 * [ALIGN-5] A split is paused while it is more than the drift ahead of the least split that has a
 *     backlog, once it has given a quarter of lead_rows there. No split is paused for one that stands still.
 * [ALIGN-6] Cautious rules act only on a subtask that has given many rows, and none behind its split's
 *     watermark. The first such row ends alignment for the rest of the attempt. That may be too late
 *     for the row itself, so the subtask remembers whether it was aligned, and can then warn.
 * [ALIGN-7] Files that are read one after the other make no row of each other late, whatever the timing.
 *     So under cautious rules they are read side by side only after all their rows were found in order.
 *     The front creeps forward during that check, so others wait for as long as it makes progress.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_ALIGNMENT_H
#define WEIR_TASKMANAGER_OPERATORS_ALIGNMENT_H

#include <stdbool.h>
#include <stdint.h>

#define WEIR_NO_REAR INT64_MAX        /* no state piles up, so nothing is aligned */
#define WEIR_NO_FRONT (INT64_MAX - 1) /* there is nobody to wait for */

enum { WEIR_ALIGNMENT_PATIENCE_MS = 5000, WEIR_ALIGNMENT_MARKS = 4 };

/* ALIGN-6: the rows before a subtask is held, and before its splits are paused. The second is more,
 * so that small files are not read twice (ALIGN-7). */
enum { WEIR_ALIGNMENT_TRIAL_ROWS = 1 << 14, WEIR_ALIGNMENT_SPLIT_TRIAL_ROWS = 1 << 16 };

/* {0}: the source takes no part. */
struct weir_alignment_rules {
    bool is_on;
    bool is_strict;   /* the table has its own max-drift */
    bool is_cautious; /* nobody has asked for alignment (ALIGN-6) */
    bool may_hold;    /* if false, others wait for the source, but it waits for nobody */
    bool may_reorder; /* its splits may be paused */
    int64_t drift_ms;
    uint64_t lead_rows;
};

/* Watermarks are event times. The moments now_ms are monotonic, and so are the members that end in _at_ms. */
struct weir_alignment {
    struct weir_alignment_rules rules;
    int64_t rear_ms; /* set by the owner */
    int64_t watermark_ms, moved_at_ms;
    int64_t marks_ms[WEIR_ALIGNMENT_MARKS]; /* the watermark after each quarter of lead_rows, the oldest first */
    uint64_t rows, marked_rows;
    uint64_t behind_from_rows; /* the subtask has a backlog if it reaches so many rows without catching up */
    int64_t front_ms, front_at_ms;
    int64_t margin_ms; /* ALIGN-4 */
    bool has_acted;    /* lately, so that the watermark may be further on than it would be without alignment */
    int64_t acted_at_ms;
    bool is_held;
    int64_t held_rear_ms, held_at_ms; /* the last rear that has held the subtask, and since when */

    /* ALIGN-5 */
    int64_t least_ms;
    uint64_t least_since_rows;
    int64_t waited_ms; /* for the least split, without any row */
    bool ignores_least;
};

/* What is kept for each split. It begins as {0}. */
struct weir_split_lead {
    uint64_t rows; /* the owner adds those that the split gives; this module resets them */
    bool is_paused;
};

struct weir_alignment weir_alignment_begin(struct weir_alignment_rules rules, int64_t now_ms);

/* The subtask has given so many rows, maybe none, and has this watermark behind them. Returns true if
 * the watermark should be given out at once, because state piles up. */
bool weir_alignment_note_progress(struct weir_alignment *alignment, uint64_t rows, int64_t watermark_ms, int64_t now_ms);

/* The subtask has checked the order of more rows (ALIGN-7). */
void weir_alignment_note_check(struct weir_alignment *alignment, int64_t now_ms);

/* A split has given a row of that time while it had that watermark (ALIGN-4). */
void weir_alignment_note_time(struct weir_alignment *alignment, int64_t time_ms, int64_t split_watermark_ms);

/* True once cautious rules have met a row behind its split's watermark (ALIGN-6). */
static inline bool weir_alignment_has_stood_down(const struct weir_alignment *alignment)
{
    return alignment->rules.is_cautious && alignment->margin_ms > 0;
}

/* For cautious rules, if it cannot be told whether the rows are in order. */
static inline void weir_alignment_stand_down(struct weir_alignment *alignment)
{
    alignment->margin_ms = alignment->margin_ms > 0 ? alignment->margin_ms : 1;
}

/* The owner has paused a split, or moved the watermark past splits that would have held it back. */
void weir_alignment_note_act(struct weir_alignment *alignment, int64_t now_ms);

/* None of the splits has anything to read now. */
void weir_alignment_note_caught_up(struct weir_alignment *alignment, int64_t now_ms);

/* The front of a subtask that is neither idle nor ended. */
int64_t weir_alignment_front(const struct weir_alignment *alignment, int64_t now_ms);

/* 0: the subtask may read. Otherwise it is held for so long, or until its rear changes. */
int64_t weir_alignment_hold(struct weir_alignment *alignment, int64_t now_ms);

/* True once state piles up and enough rows were seen to know their disorder. */
bool weir_alignment_wants_splits_aligned(const struct weir_alignment *alignment);

/* Tells the watermark of the least split that has a backlog, or INT64_MAX, and how long the splits
 * were asked since the last call. A call of weir_alignment_judge_split for each split follows. */
void weir_alignment_note_least_split(struct weir_alignment *alignment, int64_t least_ms, uint64_t splits, int64_t passed_ms);

/* Sets lead->is_paused. A split that has given no row yet gets no lead. */
void weir_alignment_judge_split(const struct weir_alignment *alignment, int64_t watermark_ms, bool has_rows, struct weir_split_lead *lead);

#endif
