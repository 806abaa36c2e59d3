#include "taskmanager/operators/changelog/combine.h"

#include "common/data/batch_slice.h"

enum {
    ROW_EFFORT = 100,
    STAGE_DELAY_PARTS = 10, /* of the interval */
    STAGE_DELAY_MS_MAX = 250,
    /* COMBINE-3 */
    KEYS_MIN = 16,
    KEYS_AT_FIRST = 64,
    GROWTH_MAX = 4,
    PIECES = 4,     /* of a full buffer, so that a flush feels the backpressure */
    TIMING_MS = 50, /* the longest sleep while output is timed */
    /* COMBINE-4. Debloating shrinks batches only if each costs more than about 25 ms. */
    SLOW_MS = 10,
    BEHIND_MS_MAX = 100,
    /* COMBINE-5 */
    BYPASS_FACTOR = 8,
    BYPASS_MS_MAX = 5000,
    /* COMBINE-6 */
    BYTES_MIN = 64 << 10,
    BYTES_MAX = 64 << 20,
    MEMORY_CHECK_MS = 1000,
};

/* One filling of the buffer. */
struct round {
    int64_t began_ms, due_ms;
    uint64_t changes; /* an update counts once */
    uint64_t keys;
    int64_t batch_rows_max; /* of the input. Smaller output batches would cost more than no buffer */
    bool is_full;
};

struct combine {
    struct weir_op op;
    const struct weir_combine_spec *spec;
    struct weir_change_buffer *buffer; /* NULL while it is empty */
    struct weir_row_queue queue;
    struct round round;
    uint64_t charged_bytes;
    int64_t drainable_keys, drain_ms_max; /* COMBINE-3 */
    bool is_timing;                       /* the output has not been ready since output_began_ms */
    bool is_paused;
    int64_t output_began_ms;
    struct round timed; /* the sum of the rounds that were flushed since then */
    int64_t behind_until_ms, bypass_until_ms;
    bool has_ended; /* a hosted chain may emit rows after the end of input */
};

static int64_t lesser(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t greater(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t now_ms(const struct combine *self)
{
    return weir_clock_mono_ms(self->op.ctx->conn.clock);
}

static bool is_asked_for(const struct weir_combine_spec *spec)
{
    return spec->hold == WEIR_HOLD_FOR_INTERVAL || spec->hold == WEIR_HOLD_MINI_BATCH;
}

static enum weir_rc combine_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct combine *self = (struct combine *)op;
    const struct weir_conn_ctx *conn = &op->ctx->conn;
    self->spec = spec->u.own;
    weir_row_queue_init(&self->queue, (struct weir_row_layout){.output = spec->output, .parts = {spec->input}}, conn->mem);
    /* An unaligned checkpoint can store what a slow flush has left, so the settings come first there. */
    bool is_generous = is_asked_for(self->spec) && conn->settings->sinks_may_owe;
    self->drain_ms_max = is_generous ? greater(conn->debloat_ms, self->spec->interval_ms) : conn->debloat_ms / 2;
    self->drainable_keys = is_generous || conn->debloat_ms == 0 ? INT32_MAX : KEYS_AT_FIRST;
    return WEIR_OK;
}

static void free_buffer(struct combine *self)
{
    weir_change_buffer_destroy(self->buffer);
    weir_mem_uncharge(self->op.ctx->conn.mem, self->charged_bytes);
    self->buffer = NULL;
    self->charged_bytes = 0;
}

static void combine_close(struct weir_op *op)
{
    struct combine *self = (struct combine *)op;
    weir_row_queue_fini(&self->queue);
    free_buffer(self);
}

/* --- the speed of the output --- */

/* COMBINE-3. A quick flush of few keys may have gone into an empty channel, and so proves little. */
static void adapt_keys(struct combine *self, int64_t took_ms)
{
    int64_t keys = (int64_t)self->timed.keys, fitting = keys * self->drain_ms_max / greater(took_ms, 1);
    if (took_ms <= self->drain_ms_max) {
        self->drainable_keys = greater(self->drainable_keys, lesser(fitting, GROWTH_MAX * keys));
    } else if (keys >= KEYS_MIN) {
        self->drainable_keys = greater(fitting, KEYS_MIN);
    }
}

static void time_output(struct combine *self, const struct round *round)
{
    if (!self->is_timing) {
        self->is_timing = true;
        self->output_began_ms = now_ms(self);
        self->timed = (struct round){.began_ms = round->began_ms};
    }
    self->timed.keys += round->keys;
    self->timed.changes += round->changes;
    self->timed.is_full |= round->is_full;
}

static void end_timing(struct combine *self)
{
    const struct round *round = &self->timed;
    int64_t now = now_ms(self), took_ms = now - self->output_began_ms, keys_before = self->drainable_keys;
    if (self->op.ctx->conn.debloat_ms > 0) {
        adapt_keys(self, took_ms);
        self->behind_until_ms = took_ms >= SLOW_MS ? now + lesser(took_ms / 2, BEHIND_MS_MAX) : 0; /* COMBINE-4 */
    }
    bool is_at_limit = round->is_full ? self->drainable_keys < 2 * keys_before : round->keys >= WEIR_BATCH_ROWS_MAX;
    bool may_bypass = is_asked_for(self->spec) ? self->spec->is_optional && round->keys >= WEIR_BATCH_ROWS_MAX : is_at_limit;
    if (may_bypass && 8 * round->keys > 7 * round->changes) { /* COMBINE-5 */
        self->bypass_until_ms = now + lesser(BYPASS_FACTOR * greater(now - round->began_ms, self->spec->interval_ms), BYPASS_MS_MAX);
    }
    self->is_timing = false;
}

int64_t weir_combine_op_watch_output(struct weir_op *op, bool is_paused)
{
    struct combine *self = (struct combine *)op;
    self->is_paused = is_paused;
    if (self->is_timing && !is_paused && weir_row_queue_is_empty(&self->queue) && op->ctx->output_ready(op->ctx->emit_ctx)) {
        end_timing(self);
    }
    return self->is_timing ? TIMING_MS : -1;
}

/* --- flushing --- */

static enum weir_rc combine_resume(struct weir_op *op, struct weir_error *err)
{
    struct combine *self = (struct combine *)op;
    uint64_t piece_keys = (uint64_t)lesser(greater(self->drainable_keys / PIECES, self->round.batch_rows_max), WEIR_BATCH_ROWS_MAX / 2);
    while (!weir_row_queue_is_empty(&self->queue) || weir_change_buffer_take(self->buffer, piece_keys, &self->queue)) {
        if (weir_row_queue_is_empty(&self->queue)) {
            continue;
        }
        if (!op->ctx->output_ready(op->ctx->emit_ctx)) {
            return WEIR_AGAIN;
        }
        struct weir_batch *batch = NULL;
        if (weir_row_queue_pop(&self->queue, &batch, err) != WEIR_OK) {
            return err->rc;
        }
        weir_op_emit(op, batch);
    }
    free_buffer(self);
    return WEIR_OK;
}

static enum weir_rc begin_flush(struct combine *self, struct weir_error *err)
{
    if (self->buffer == NULL) {
        return WEIR_OK;
    }
    time_output(self, &self->round);
    return combine_resume(&self->op, err);
}

int64_t weir_combine_op_wait_ms(const struct weir_op *op)
{
    const struct combine *self = (const struct combine *)op;
    if (self->buffer == NULL) {
        return -1;
    }
    bool lacks_memory = self->charged_bytes > BYTES_MIN && weir_mem_room(op->ctx->conn.mem) == 0;
    return lacks_memory ? 0 : lesser(greater(self->round.due_ms - now_ms(self), 0), MEMORY_CHECK_MS);
}

static enum weir_rc combine_flush(struct weir_op *op, struct weir_error *err)
{
    bool is_due = op->ctx->barrier_is_next || op->ctx->idle_is_next || weir_combine_op_wait_ms(op) == 0;
    return is_due ? begin_flush((struct combine *)op, err) : WEIR_OK;
}

static enum weir_rc combine_end_input(struct weir_op *op, struct weir_error *err)
{
    struct combine *self = (struct combine *)op;
    self->has_ended = true;
    return begin_flush(self, err);
}

/* --- input --- */

/* Until when a change that comes now may be delayed. */
static int64_t due_ms(const struct combine *self, int64_t now)
{
    const struct weir_combine_spec *spec = self->spec;
    if (self->has_ended || now < self->bypass_until_ms) {
        return now;
    }
    if (spec->hold == WEIR_HOLD_UNTIL_BARRIER) {
        return INT64_MAX;
    }
    int64_t delay_ms = spec->interval_ms;
    if (spec->hold == WEIR_HOLD_MINI_BATCH) {
        int64_t offset_ms = spec->stage * lesser(spec->interval_ms / STAGE_DELAY_PARTS, STAGE_DELAY_MS_MAX);
        delay_ms -= (weir_clock_wall_ms(self->op.ctx->conn.clock) - offset_ms) % spec->interval_ms;
    }
    return greater(now + delay_ms, self->behind_until_ms);
}

/* COMBINE-6. False: the buffer is too large. */
static bool charge_memory(struct combine *self)
{
    struct weir_mem *mem = self->op.ctx->conn.mem;
    uint64_t bytes = weir_change_buffer_bytes(self->buffer);
    if (mem != NULL && !weir_mem_try_charge(mem, bytes - self->charged_bytes)) {
        return false;
    }
    self->charged_bytes = bytes;
    return bytes < BYTES_MIN || (bytes < BYTES_MAX && bytes < weir_mem_limit(mem) / WEIR_MEM_MARGIN_PARTS / self->spec->memory_part);
}

static enum weir_rc buffer_take(struct combine *self, struct weir_batch *batch, struct weir_error *err)
{
    struct round *round = &self->round;
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        round->changes += weir_batch_kind(batch, i) != WEIR_UPDATE_BEFORE;
    }
    round->batch_rows_max = greater(round->batch_rows_max, weir_batch_rows(batch));
    weir_change_buffer_add(self->buffer, batch);
    self->op.ctx->effort->spent += (uint64_t)weir_batch_rows(batch) * ROW_EFFORT;
    weir_batch_unref(batch);
    int64_t keys_max = self->spec->keys_max > 0 ? lesser(self->spec->keys_max, self->drainable_keys) : self->drainable_keys;
    round->keys = weir_change_buffer_keys(self->buffer);
    round->is_full = !charge_memory(self) || round->keys >= (uint64_t)keys_max;
    return round->is_full || weir_combine_op_wait_ms(&self->op) == 0 ? begin_flush(self, err) : WEIR_OK;
}

/* Begins a round, unless the batch is to pass at once. Large batches show that debloating has done no harm. */
static void choose_to_buffer(struct combine *self, const struct weir_batch *batch)
{
    if (self->is_timing && !self->is_paused) {
        end_timing(self);
    }
    int64_t now = now_ms(self), due = due_ms(self, now);
    if (due > now && (self->spec->hold != WEIR_HOLD_WHEN_BEHIND || weir_batch_rows(batch) < WEIR_BATCH_ROWS_MAX / 4)) {
        self->buffer = weir_change_buffer_create(&self->spec->netting);
        self->round = (struct round){.began_ms = now, .due_ms = due};
    } else {
        time_output(self, &(struct round){.began_ms = now});
    }
}

static enum weir_rc combine_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    (void)input;
    struct combine *self = (struct combine *)op;
    struct weir_batch *changes = self->spec->drops_unchanged ? weir_changes_drop_unchanged(batch) : weir_batch_ref(batch);
    if (changes == NULL) {
        return WEIR_OK;
    }
    if (self->buffer == NULL && self->spec->hold != WEIR_HOLD_NEVER) {
        choose_to_buffer(self, changes);
    }
    if (self->buffer != NULL) {
        return buffer_take(self, changes, err);
    }
    weir_op_emit(op, changes);
    return WEIR_OK;
}

const struct weir_op_vtable weir_combine_op = {
    .name = "combine",
    .op_bytes = sizeof(struct combine),
    .open = combine_open,
    .close = combine_close,
    .process = combine_process,
    .flush = combine_flush,
    .end_input = combine_end_input,
    .resume = combine_resume,
};
