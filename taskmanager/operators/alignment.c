#include "taskmanager/operators/alignment.h"

#include <string.h>

enum {
    FRONT_INTERVAL_MS = 100,        /* a slow subtask reports its front so often */
    ACT_MEMORY_MS = 60000,          /* a subtask that keeps up with its input forgets an act after so long */
    STILL_ROWS_PER_SPLIT = 1 << 17, /* a least split that has not moved within so many rows of each split stands still */
};

struct weir_alignment weir_alignment_begin(struct weir_alignment_rules rules, int64_t now_ms)
{
    struct weir_alignment alignment = {
        .rules = rules,
        .rear_ms = WEIR_NO_REAR,
        .watermark_ms = INT64_MIN,
        .moved_at_ms = now_ms,
        .front_ms = INT64_MIN,
        .front_at_ms = now_ms,
        .held_rear_ms = WEIR_NO_REAR,
        .least_ms = INT64_MAX,
    };
    for (int i = 0; i < WEIR_ALIGNMENT_MARKS; i++) {
        alignment.marks_ms[i] = INT64_MIN;
    }
    return alignment;
}

static uint64_t rows_per_mark(const struct weir_alignment *alignment)
{
    return alignment->rules.lead_rows / WEIR_ALIGNMENT_MARKS;
}

/* ALIGN-6 */
static bool may_act(const struct weir_alignment *alignment, uint64_t trial_rows)
{
    return !alignment->rules.is_cautious || (alignment->margin_ms == 0 && alignment->rows >= trial_rows);
}

static bool keeps_up(const struct weir_alignment *alignment)
{
    return !alignment->rules.is_strict && alignment->rows < alignment->behind_from_rows;
}

void weir_alignment_note_act(struct weir_alignment *alignment, int64_t now_ms)
{
    alignment->has_acted = true;
    alignment->acted_at_ms = now_ms;
}

bool weir_alignment_note_progress(struct weir_alignment *alignment, uint64_t rows, int64_t watermark_ms, int64_t now_ms)
{
    if (watermark_ms > alignment->watermark_ms) {
        alignment->watermark_ms = watermark_ms;
        alignment->moved_at_ms = now_ms;
    }
    alignment->rows += rows;
    alignment->waited_ms = rows > 0 ? 0 : alignment->waited_ms;
    bool is_mark = alignment->rows - alignment->marked_rows >= rows_per_mark(alignment);
    if (is_mark) {
        memmove(alignment->marks_ms, alignment->marks_ms + 1, (WEIR_ALIGNMENT_MARKS - 1) * sizeof(alignment->marks_ms[0]));
        alignment->marks_ms[WEIR_ALIGNMENT_MARKS - 1] = alignment->watermark_ms;
        alignment->marked_rows = alignment->rows;
    }
    if (is_mark || now_ms - alignment->front_at_ms >= FRONT_INTERVAL_MS) {
        alignment->front_ms = alignment->watermark_ms;
        alignment->front_at_ms = now_ms;
    }
    bool is_urgent = is_mark && alignment->rear_ms != WEIR_NO_REAR && alignment->rules.may_hold && alignment->margin_ms == 0 &&
                     may_act(alignment, WEIR_ALIGNMENT_TRIAL_ROWS) && !(alignment->rules.is_cautious && keeps_up(alignment));
    if (is_urgent && alignment->watermark_ms > INT64_MIN) {
        weir_alignment_note_act(alignment, now_ms);
    }
    return is_urgent;
}

void weir_alignment_note_check(struct weir_alignment *alignment, int64_t now_ms)
{
    alignment->moved_at_ms = now_ms;
    if (now_ms - alignment->front_at_ms >= FRONT_INTERVAL_MS && alignment->front_ms < WEIR_NO_FRONT) {
        alignment->front_ms++;
        alignment->front_at_ms = now_ms;
    }
}

void weir_alignment_note_time(struct weir_alignment *alignment, int64_t time_ms, int64_t split_watermark_ms)
{
    if (!alignment->rules.is_strict && time_ms <= split_watermark_ms) {
        int64_t margin_ms = 2 * (split_watermark_ms - time_ms + 1); /* times come from microseconds, so this fits */
        alignment->margin_ms = margin_ms > alignment->margin_ms ? margin_ms : alignment->margin_ms;
    }
}

void weir_alignment_note_caught_up(struct weir_alignment *alignment, int64_t now_ms)
{
    alignment->has_acted = alignment->has_acted && now_ms - alignment->acted_at_ms < ACT_MEMORY_MS;
    alignment->behind_from_rows = alignment->rows + alignment->rules.lead_rows + 1;
}

int64_t weir_alignment_front(const struct weir_alignment *alignment, int64_t now_ms)
{
    bool stands_still = !alignment->is_held && now_ms - alignment->moved_at_ms >= WEIR_ALIGNMENT_PATIENCE_MS;
    return keeps_up(alignment) || stands_still || alignment->front_ms > WEIR_NO_FRONT ? WEIR_NO_FRONT : alignment->front_ms;
}

static bool is_ahead(const struct weir_alignment *alignment, int64_t watermark_ms, int64_t other_ms)
{
    uint64_t allowed_ms = (uint64_t)alignment->rules.drift_ms + (uint64_t)alignment->margin_ms;
    return watermark_ms > other_ms && (uint64_t)watermark_ms - (uint64_t)other_ms > allowed_ms;
}

int64_t weir_alignment_hold(struct weir_alignment *alignment, int64_t now_ms)
{
    if (alignment->is_held) {
        alignment->moved_at_ms = now_ms;
    }
    alignment->is_held = false;
    if (!alignment->rules.may_hold || alignment->rear_ms >= WEIR_NO_FRONT || !may_act(alignment, WEIR_ALIGNMENT_TRIAL_ROWS) ||
        !is_ahead(alignment, alignment->marks_ms[0], alignment->rear_ms)) {
        return 0;
    }
    if (alignment->rear_ms != alignment->held_rear_ms) {
        alignment->held_rear_ms = alignment->rear_ms;
        alignment->held_at_ms = now_ms;
    }
    int64_t left_ms = alignment->held_at_ms + WEIR_ALIGNMENT_PATIENCE_MS - now_ms;
    alignment->is_held = left_ms > 0;
    if (alignment->is_held) {
        weir_alignment_note_act(alignment, now_ms);
    }
    return alignment->is_held ? left_ms : 0;
}

bool weir_alignment_wants_splits_aligned(const struct weir_alignment *alignment)
{
    const struct weir_alignment_rules *rules = &alignment->rules;
    return rules->may_reorder && may_act(alignment, WEIR_ALIGNMENT_SPLIT_TRIAL_ROWS) &&
           (rules->is_strict || (alignment->rear_ms != WEIR_NO_REAR && alignment->rows >= rules->lead_rows));
}

void weir_alignment_note_least_split(struct weir_alignment *alignment, int64_t least_ms, uint64_t splits, int64_t passed_ms)
{
    alignment->waited_ms += passed_ms;
    if (least_ms != alignment->least_ms) {
        alignment->least_ms = least_ms;
        alignment->least_since_rows = alignment->rows;
        alignment->waited_ms = 0;
        alignment->ignores_least = false;
    }
    uint64_t rows_max = splits * (STILL_ROWS_PER_SPLIT + alignment->rules.lead_rows);
    alignment->ignores_least |=
        alignment->waited_ms >= WEIR_ALIGNMENT_PATIENCE_MS || alignment->rows - alignment->least_since_rows > rows_max;
}

void weir_alignment_judge_split(const struct weir_alignment *alignment, int64_t watermark_ms, bool has_rows, struct weir_split_lead *lead)
{
    if (alignment->ignores_least || weir_alignment_has_stood_down(alignment) || !is_ahead(alignment, watermark_ms, alignment->least_ms)) {
        *lead = (struct weir_split_lead){0};
        return;
    }
    lead->is_paused = !has_rows || lead->rows >= rows_per_mark(alignment);
}
