/* Applies watermark alignment (alignment.h) to the source operator and its connector (SOURCE-12). */
#include "taskmanager/operators/source_private.h"

#include "taskmanager/io/client/client_warning.h"

enum { STILL_CHECK_MS = 1000 }; /* a source that others wait for looks so often whether it stands still (ALIGN-2) */

void weir_source_op_align(struct weir_source_op *op, struct weir_alignment_rules rules)
{
    rules.may_reorder = rules.may_reorder && op->source->vtable->pause_split != NULL;
    op->alignment = weir_alignment_begin(rules, op->now_ms);
    op->has_fixed_watermarks &= !rules.is_on || rules.is_cautious;
}

void weir_source_op_set_rear(struct weir_source_op *op, int64_t rear_ms)
{
    op->alignment.rear_ms = rear_ms;
}

int64_t weir_source_op_front(const struct weir_source_op *op)
{
    return op->idle || op->read_all ? WEIR_NO_FRONT : weir_alignment_front(&op->alignment, op->now_ms);
}

struct weir_alignment_sample weir_source_op_sample_alignment(const struct weir_source_op *op, int64_t now_ms)
{
    const struct weir_alignment *alignment = &op->alignment;
    struct weir_alignment_sample sample = {.paused_splits = op->paused_splits, .checked_rows = op->peeked_rows};
    sample.is_held = alignment->is_held || (alignment->held_rear_ms != WEIR_NO_REAR && now_ms - op->held_at_ms < WEIR_SAMPLE_INTERVAL_MS);
    sample.lead_ms = sample.is_held ? op->held_lead_ms : 0;
    return sample;
}

/* The event times in rows [first, first + count). NULL times do not count. Cautious rules also hear of
 * disorder among these rows: a batch hides it from the watermark, but the next may not. */
static struct time_span scan_times(struct weir_source_op *op, const struct weir_column *times, uint32_t first, uint32_t count)
{
    const int64_t *micros = WEIR_COLUMN_VALUES(times, const int64_t);
    int64_t min_us = INT64_MAX, max_us = INT64_MIN;
    uint64_t behind_us = 0;
    for (uint32_t row = first; row < first + count; row++) {
        if (!weir_column_is_null(times, row)) {
            min_us = micros[row] < min_us ? micros[row] : min_us;
            max_us = micros[row] > max_us ? micros[row] : max_us;
            uint64_t own_us = (uint64_t)max_us - (uint64_t)micros[row];
            behind_us = own_us > behind_us ? own_us : behind_us;
        }
    }
    if (op->alignment.rules.is_cautious && behind_us > 0) {
        weir_alignment_note_time(&op->alignment, -(int64_t)(behind_us / 1000), watermark_of(op, 0));
    }
    return (struct time_span){min_us == INT64_MAX ? INT64_MAX : floor_ms(min_us), floor_ms(max_us)};
}

static bool has_peeks(const struct weir_source_op *op)
{
    return op->alignment.rules.may_reorder && op->source->vtable->peek != NULL;
}

/* ALIGN-6. A restored watermark beside several unfinished files is the work of an earlier attempt's alignment. */
static void warn_if_made_late(struct weir_source_op *op, int64_t time_ms)
{
    if (op->has_warned || time_ms > op->watermark_ms) {
        return;
    }
    size_t unfinished = 0;
    for (size_t i = 0; has_peeks(op) && i < op->nsplits; i++) {
        unfinished += !op->splits[i].finished;
    }
    op->has_warned = op->alignment.has_acted || unfinished > 1;
    if (op->has_warned) {
        weir_conn_warn(op->conn, WEIR_WARN_ALIGNMENT_LATE_ROWS,
                       "rows are further out of order than the watermark's delay, and watermark alignment may have made them late. "
                       "Increase the delay, or set pipeline.watermark-alignment.state-threshold to 0");
    }
}

void weir__source_align_note_run(struct weir_source_op *op, const struct weir_column *times, uint32_t first, struct weir_split_run run)
{
    struct split_state *split = &op->splits[run.split];
    split->lead.rows += run.rows;
    if (!op->alignment.rules.may_hold) {
        return;
    }
    int64_t time_ms = scan_times(op, times, first, run.rows).least_ms;
    weir_alignment_note_time(&op->alignment, time_ms, watermark_of(op, split->max_time_ms));
    if (weir_alignment_has_stood_down(&op->alignment)) {
        warn_if_made_late(op, time_ms);
    }
}

/* Read one after the other, files lose no row but the last one's, however disordered they are. */
static bool has_disordered_files(const struct weir_source_op *op)
{
    return op->source->vtable->peek != NULL && op->alignment.margin_ms > 0;
}

bool weir__source_align_has_checked_order(const struct weir_source_op *op)
{
    return op->aligns_splits && op->peeked == op->nsplits && !has_disordered_files(op);
}

int64_t weir__source_align_time_ms(const struct weir_source_op *op, int64_t least_ms, size_t unfinished)
{
    if (!has_peeks(op) || unfinished <= 1) {
        return least_ms;
    }
    return weir__source_align_has_checked_order(op) ? least_ms : INT64_MIN;
}

/* Adds rows to those that were peeked at in the split. False: they have no times. */
static bool take_peeked_rows(struct weir_source_op *op, struct weir_batch *batch)
{
    struct weir_error err;
    bool is_sound = op->columns == NULL || weir__source_columns_compute(op->columns, &batch, &err) == WEIR_OK;
    int32_t column = is_sound ? weir_schema_time_column(batch->schema) : WEIR_NO_COLUMN;
    if (column != WEIR_NO_COLUMN) {
        struct time_span *seen = &op->peeked_times;
        struct time_span span = scan_times(op, &batch->cols[column], 0, weir_batch_rows(batch));
        weir_alignment_note_time(&op->alignment, span.least_ms, watermark_of(op, seen->greatest_ms));
        seen->least_ms = span.least_ms < seen->least_ms ? span.least_ms : seen->least_ms;
        seen->greatest_ms = span.greatest_ms > seen->greatest_ms ? span.greatest_ms : seen->greatest_ms;
    }
    weir_batch_unref(batch);
    return column != WEIR_NO_COLUMN;
}

/* A split without a time gets the least of the rows that were peeked at. If they are bad, it has none
 * until its turn, when the error is met again. */
static void end_peek(struct weir_source_op *op)
{
    struct split_state *split = &op->splits[op->peeked++];
    int64_t time_ms = op->peeked_times.least_ms;
    bool counts = time_ms < INT64_MAX && (op->max_ahead_ms < 0 || time_ms - weir_clock_wall_ms(op->conn->clock) <= op->max_ahead_ms);
    if (counts && split->max_time_ms == INT64_MIN) {
        split->max_time_ms = time_ms;
    }
    op->is_peeking = false;
}

/* Peeks at the next split that has no time, or under cautious rules at all that is left of each
 * (ALIGN-7). False: there is none left. */
static bool peek_at_next(struct weir_source_op *op, int64_t *out_wait_ms)
{
    const struct weir_source_vtable *vtable = op->source->vtable;
    bool to_end = op->alignment.rules.is_cautious;
    for (; vtable->peek != NULL && op->peeked < op->nsplits && !has_disordered_files(op); op->peeked++) {
        int64_t time_ms = op->splits[op->peeked].max_time_ms;
        if ((!to_end && time_ms != INT64_MIN) || vtable->split_finished(op->source, op->peeked)) {
            continue;
        }
        if (!op->is_peeking) {
            op->is_peeking = true;
            op->peeked_times = (struct time_span){INT64_MAX, time_ms};
        }
        struct weir_batch *batch = NULL;
        enum weir_rc rc = vtable->peek(op->source, op->peeked, to_end, &batch);
        if (batch != NULL) {
            op->peeked_rows += weir_batch_rows(batch);
            weir_alignment_note_check(&op->alignment, op->now_ms);
        }
        bool has_times = batch == NULL || take_peeked_rows(op, batch);
        bool goes_on = rc == WEIR_OK || rc == WEIR_AGAIN;
        if (to_end && (!has_times || (!goes_on && rc != WEIR_END))) {
            weir_alignment_stand_down(&op->alignment);
        }
        if (!goes_on) {
            end_peek(op);
        }
        *out_wait_ms = rc == WEIR_AGAIN ? -1 : 0;
        return true;
    }
    op->peeked_rows = 0;
    return false;
}

static bool can_be_awaited(const struct weir_source_op *op, size_t split)
{
    return !op->splits[split].finished && has_backlog(op, split);
}

/* ALIGN-5. Returns true if a split's pause has ended. */
static bool pause_splits(struct weir_source_op *op)
{
    bool has_resumed = false;
    int64_t least_ms = INT64_MAX;
    for (size_t i = 0; i < op->nsplits && !has_disordered_files(op); i++) {
        least_ms = op->splits[i].max_time_ms < least_ms && can_be_awaited(op, i) ? op->splits[i].max_time_ms : least_ms;
    }
    int64_t waited_ms = op->paused_splits > 0 && op->poll.batch == NULL ? op->idle_clock_ms - op->paused_clock_ms : 0;
    weir_alignment_note_least_split(&op->alignment, least_ms, op->nsplits, waited_ms);
    op->paused_clock_ms = op->idle_clock_ms;
    op->paused_splits = 0;
    for (uint32_t i = 0; i < op->nsplits; i++) {
        struct split_state *split = &op->splits[i];
        bool was_paused = split->lead.is_paused;
        weir_alignment_judge_split(&op->alignment, split->max_time_ms, split->has_rows, &split->lead);
        split->lead.is_paused = split->lead.is_paused && can_be_awaited(op, i); /* only a fetch shows a new backlog */
        op->paused_splits += split->lead.is_paused;
        if (split->lead.is_paused != was_paused) {
            op->source->vtable->pause_split(op->source, i, split->lead.is_paused);
            has_resumed = has_resumed || was_paused;
        }
    }
    if (op->paused_splits > 0) {
        weir_alignment_note_act(&op->alignment, op->now_ms);
    }
    return has_resumed;
}

bool weir__source_align_waits(struct weir_source_op *op, int64_t *out_wait_ms)
{
    struct weir_alignment *alignment = &op->alignment;
    if (!alignment->rules.is_on || op->read_all || !weir_source_op_knows_positions(op)) {
        return false;
    }
    op->aligns_splits =
        op->aligns_splits || (op->nsplits > 1 && !has_disordered_files(op) && weir_alignment_wants_splits_aligned(alignment));
    if (op->aligns_splits && peek_at_next(op, out_wait_ms)) {
        return true;
    }
    if (op->aligns_splits) {
        (void)pause_splits(op);
    }
    *out_wait_ms = op->idle ? 0 : weir_alignment_hold(alignment, op->now_ms); /* no gate waits for the rows of an idle subtask */
    if (*out_wait_ms > 0) {
        op->held_at_ms = op->now_ms;
        bool is_time = alignment->rear_ms > INT64_MIN / 2; /* a front without a watermark creeps, too (ALIGN-7) */
        op->held_lead_ms = is_time ? alignment->watermark_ms - alignment->rear_ms : 0;
    }
    return *out_wait_ms > 0;
}

void weir__source_align_note_no_rows(struct weir_source_op *op, struct weir_source_event *event)
{
    if (!op->alignment.rules.is_on) {
        return;
    }
    bool is_behind = false;
    for (size_t i = 0; !is_behind && i < op->nsplits; i++) {
        is_behind = can_be_awaited(op, i);
    }
    if (!is_behind) {
        weir_alignment_note_caught_up(&op->alignment, op->now_ms);
    }
    (void)weir_alignment_note_progress(&op->alignment, 0, op->watermark_due_ms, op->now_ms);
    if (event->kind == WEIR_SOURCE_NOTHING && (op->paused_splits > 0 || weir_source_op_front(op) != WEIR_NO_FRONT)) {
        event->wait_ms = op->paused_splits > 0 && pause_splits(op) ? 0 : shorter_wait(event->wait_ms, STILL_CHECK_MS);
    }
}
