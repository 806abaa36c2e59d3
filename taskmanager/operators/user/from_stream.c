/*
 * FROM_STREAM (common/plan/spec_stream.h). It emits a batch of elements in runs, each of which ends
 * before a late row. The chain passes the watermark on between two runs (OP-6).
 *
 * If the rows bring their watermarks, it follows Flink's WatermarkAssignerOperator. A watermark takes
 * effect at once if it has advanced by more than the watermark interval, and otherwise when that
 * interval has passed on the clock.
 */
#include "common/base/assert.h"
#include "common/plan/spec_stream.h"
#include "taskmanager/operators/op.h"

static const int64_t LAST_TIME_MS = 253402300799999; /* the end of the year 9999 */

struct from_stream {
    struct weir_op op;
    const struct weir_from_stream_spec *spec;
    uint32_t width;           /* of the table */
    struct weir_column *cols; /* scratch */
    struct weir_op_backlog backlog;
    struct weir_batch *batch; /* NULL once all of it was emitted */
    uint32_t next;            /* its first logical row that was not */
    int64_t watermark_ms;     /* in effect before that row */
    int64_t highest_mark_ms;  /* of all rows so far */
    bool is_idle;
    /* Times are counted in ticks. These stop under back pressure, which is no idleness. */
    int64_t since_watermark_ms, since_row_ms;
};

static enum weir_rc from_stream_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct from_stream *self = (struct from_stream *)op;
    self->spec = spec->u.own;
    self->width = weir_schema_count(spec->output);
    self->cols = weir_calloc(self->width, sizeof(*self->cols));
    self->backlog = (struct weir_op_backlog){.watermark_ms = WEIR_WATERMARK_MIN, .wait_ms = -1, .owns_idleness = true};
    self->watermark_ms = self->highest_mark_ms = WEIR_WATERMARK_MIN;
    op->ctx->backlog = &self->backlog;
    op->ctx->wants_ticks = self->spec->rows_have_marks;
    return WEIR_OK;
}

static void from_stream_close(struct weir_op *op)
{
    struct from_stream *self = (struct from_stream *)op;
    weir_batch_unref(self->batch);
    weir_free(self->cols);
}

/* --- time --- */

/* WEIR_WATERMARK_MIN for NULL. */
static int64_t time_ms(const struct weir_column *column, uint32_t row)
{
    int64_t micros = WEIR_COLUMN_VALUES(column, const int64_t)[row];
    return weir_column_is_null(column, row) ? WEIR_WATERMARK_MIN : (micros / 1000) - (micros % 1000 < 0);
}

static void raise_to(int64_t *value, int64_t at_least)
{
    *value = at_least > *value ? at_least : *value;
}

static void publish_time(struct from_stream *self)
{
    self->backlog.has_watermark |= self->watermark_ms > self->backlog.watermark_ms;
    self->backlog.watermark_ms = self->watermark_ms;
    self->backlog.has_idle = self->is_idle; /* again, since rows and watermarks end the engine's idleness */
}

static void note_row_mark(struct from_stream *self, int64_t mark_ms)
{
    self->is_idle = false;
    self->since_row_ms = 0;
    raise_to(&self->highest_mark_ms, mark_ms);
    int64_t last_ms = self->watermark_ms > 0 ? self->watermark_ms : 0; /* Flink counts from 0 */
    if (self->highest_mark_ms > last_ms && self->highest_mark_ms - last_ms > self->op.ctx->conn.settings->watermark_interval_ms) {
        self->watermark_ms = self->highest_mark_ms;
    }
}

static void note_control(struct from_stream *self, uint8_t kind, int64_t mark_ms)
{
    if (kind == WEIR_STREAM_WATERMARK) {
        raise_to(&self->watermark_ms, self->spec->has_event_time ? mark_ms : WEIR_WATERMARK_MIN);
        return;
    }
    if (kind == WEIR_STREAM_ENDED && self->spec->has_event_time) {
        raise_to(&self->watermark_ms, LAST_TIME_MS);
    }
    self->is_idle = kind == WEIR_STREAM_IDLE;
    self->backlog.has_watermark |= !self->is_idle; /* GATE-8 */
}

/* ELEMENT-1 */
static bool must_follow_watermark(const struct from_stream *self, uint32_t row)
{
    return self->spec->has_event_time && self->watermark_ms > self->backlog.watermark_ms &&
           time_ms(&self->batch->cols[self->spec->event_time], row) <= self->watermark_ms;
}

/* --- rows --- */

/* Returns how many rows the run has. */
static uint32_t select_run(struct from_stream *self, uint16_t *rows)
{
    const uint16_t *sel = weir_batch_sel(self->batch);
    const uint8_t *kinds = WEIR_COLUMN_VALUES(&self->batch->cols[self->width + WEIR_STREAM_KIND], const uint8_t);
    const struct weir_column *marks = &self->batch->cols[self->width + WEIR_STREAM_MARK];
    uint32_t count = 0;
    for (; self->next < weir_batch_rows(self->batch); self->next++) {
        uint32_t row = sel != NULL ? sel[self->next] : self->next;
        if (kinds[row] >= WEIR_STREAM_WATERMARK) {
            note_control(self, kinds[row], time_ms(marks, row));
            continue;
        }
        if (must_follow_watermark(self, row)) {
            break;
        }
        rows[count++] = (uint16_t)row;
        if (self->spec->rows_have_marks) {
            note_row_mark(self, time_ms(marks, row));
        }
    }
    return count;
}

static enum weir_rc check_not_null(const struct from_stream *self, const struct weir_batch *run, struct weir_error *err)
{
    for (uint32_t i = 0; i < self->width; i++) {
        const struct weir_field *field = weir_schema_field(run->schema, i);
        bool is_time = self->spec->has_event_time && i == self->spec->event_time;
        if ((field->type.not_null || is_time) && run->cols[i].validity != NULL) {
            for (uint32_t row = 0; row < run->nrows; row++) {
                if (weir_column_is_null(&run->cols[i], row)) {
                    return weir_error_set(err, WEIR_INVALID,
                                          "a record of a DataStream has NULL in `%s`, which is %s; filter such records out", field->name,
                                          is_time ? "its table's event time" : "NOT NULL");
                }
            }
        }
    }
    return WEIR_OK;
}

/* The result has no other physical rows, whose kinds and NULLs would be invalid in the table. */
static struct weir_batch *table_rows(struct from_stream *self, const uint16_t *rows, uint32_t count)
{
    struct weir_batch *run = count == self->batch->nrows ? weir_batch_ref(self->batch) : weir_batch_gather(self->batch, rows, count);
    for (uint32_t i = 0; i < self->width; i++) {
        self->cols[i] = weir_column_ref(&run->cols[i]);
    }
    struct weir_buffer *kinds = self->spec->has_changes ? weir_buffer_ref(run->cols[self->width + WEIR_STREAM_KIND].values) : NULL;
    weir_batch_unref(run);
    return weir_batch_make_take(self->op.spec->output, self->cols, count, NULL, 0, kinds, self->op.ctx->conn.mem);
}

static enum weir_rc emit_run(struct from_stream *self, struct weir_error *err)
{
    uint16_t rows[WEIR_BATCH_ROWS_MAX];
    uint32_t count = select_run(self, rows);
    if (count > 0) {
        struct weir_batch *run = table_rows(self, rows, count);
        if (check_not_null(self, run, err) != WEIR_OK) {
            weir_batch_unref(run);
            return err->rc;
        }
        weir_op_emit(&self->op, run);
    }
    publish_time(self);
    if (self->next == weir_batch_rows(self->batch)) {
        weir_batch_unref(self->batch);
        self->batch = NULL;
        self->backlog.fill = WEIR_BACKLOG_EMPTY;
    }
    return WEIR_OK;
}

/* --- events --- */

static enum weir_rc from_stream_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    (void)input;
    struct from_stream *self = (struct from_stream *)op;
    weir_assert(self->batch == NULL); /* ELEMENT-2 */
    self->batch = weir_batch_ref(batch);
    self->next = 0;
    self->backlog.fill = WEIR_BACKLOG_OVERFULL;
    return self->backlog.has_watermark ? WEIR_OK : emit_run(self, err);
}

static enum weir_rc from_stream_poll(struct weir_op *op, bool *out_any, struct weir_error *err)
{
    struct from_stream *self = (struct from_stream *)op;
    if (self->batch == NULL || self->backlog.has_watermark || !op->ctx->output_ready(op->ctx->emit_ctx)) {
        return WEIR_OK;
    }
    *out_any = true;
    return emit_run(self, err);
}

static enum weir_rc from_stream_tick(struct weir_op *op, int64_t now_ms, struct weir_error *err)
{
    (void)now_ms;
    (void)err;
    struct from_stream *self = (struct from_stream *)op;
    const struct weir_job_settings *settings = op->ctx->conn.settings;
    if (self->batch != NULL || self->is_idle || self->watermark_ms >= LAST_TIME_MS) {
        return WEIR_OK;
    }
    self->is_idle = settings->idle_timeout_ms > 0 && self->since_row_ms >= settings->idle_timeout_ms;
    self->since_row_ms += WEIR_OP_TICK_MS;
    self->since_watermark_ms += WEIR_OP_TICK_MS;
    if (self->is_idle || self->since_watermark_ms >= settings->watermark_interval_ms) {
        self->since_watermark_ms = 0;
        raise_to(&self->watermark_ms, self->highest_mark_ms);
        publish_time(self);
    }
    return WEIR_OK;
}

/* Of the input's own watermarks only the last one counts, which says that no element follows. */
static enum weir_rc from_stream_watermark(struct weir_op *op, int64_t watermark_ms, struct weir_error *err)
{
    (void)err;
    struct from_stream *self = (struct from_stream *)op;
    if (watermark_ms == WEIR_WATERMARK_MAX) {
        weir_assert(self->batch == NULL);
        self->watermark_ms = WEIR_WATERMARK_MAX;
        self->is_idle = false;
        publish_time(self);
    }
    return WEIR_OK;
}

static enum weir_rc from_stream_flush(struct weir_op *op, struct weir_error *err)
{
    (void)err;
    weir_assert(!op->ctx->barrier_is_next || ((struct from_stream *)op)->batch == NULL); /* ELEMENT-2 */
    return WEIR_OK;
}

const struct weir_op_vtable weir_from_stream_op = {
    .name = "from_stream",
    .op_bytes = sizeof(struct from_stream),
    .open = from_stream_open,
    .close = from_stream_close,
    .process = from_stream_process,
    .watermark = from_stream_watermark,
    .tick = from_stream_tick,
    .poll = from_stream_poll,
    .flush = from_stream_flush,
};
