/* TO_STREAM (common/plan/spec_stream.h). Any element but IDLE ends idleness, so it emits ACTIVE only in place of a watermark. */
#include "common/data/value.h"
#include "common/plan/spec_stream.h"
#include "taskmanager/operators/op.h"

struct to_stream {
    struct weir_op op;
    const struct weir_to_stream_spec *spec;
    uint32_t width;           /* of the table */
    struct weir_column *cols; /* scratch */
    bool is_idle;
};

static enum weir_rc to_stream_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct to_stream *self = (struct to_stream *)op;
    self->spec = spec->u.own;
    self->width = weir_schema_count(spec->input);
    self->cols = weir_calloc(weir_schema_count(spec->output), sizeof(*self->cols));
    return WEIR_OK;
}

static void to_stream_close(struct weir_op *op)
{
    weir_free(((struct to_stream *)op)->cols);
}

static bool have_same_key(const struct weir_to_stream_spec *spec, const struct weir_batch *batch, uint32_t row, uint32_t other)
{
    for (uint32_t i = 0; i < spec->nkey; i++) {
        struct weir_value a = weir_value_get(&batch->cols[spec->key[i]], row), b = weir_value_get(&batch->cols[spec->key[i]], other);
        if (!weir_value_same(&a, &b)) {
            return false;
        }
    }
    return true;
}

/* (ELEMENT-3) Changes the kinds, and returns how many rows are kept. */
static uint32_t select_upserts(const struct weir_to_stream_spec *spec, const struct weir_batch *batch, uint8_t *kinds, uint16_t *kept)
{
    const uint16_t *sel = weir_batch_sel(batch);
    uint32_t count = 0;
    bool follows_retraction = false;
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        uint32_t row = sel != NULL ? sel[i] : i;
        if (follows_retraction && kinds[row] == WEIR_UPDATE_AFTER && have_same_key(spec, batch, row, kept[count - 1])) {
            count--;
        }
        follows_retraction = kinds[row] == WEIR_UPDATE_BEFORE;
        kinds[row] = follows_retraction ? WEIR_DELETE : kinds[row];
        kept[count++] = (uint16_t)row;
    }
    return count;
}

static enum weir_rc to_stream_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    (void)input;
    (void)err;
    struct to_stream *self = (struct to_stream *)op;
    struct weir_mem *mem = op->ctx->conn.mem;
    struct weir_buffer *kinds = weir_buffer_create(batch->nrows, mem);
    if (batch->row_kinds != NULL) {
        memcpy(kinds->data, weir_batch_kinds(batch), batch->nrows);
    }
    bool selects = self->spec->gives_upserts;
    struct weir_buffer *sel = selects ? weir_buffer_create(batch->nrows * sizeof(uint16_t), mem) : weir_buffer_ref(batch->sel);
    uint32_t nsel = selects ? select_upserts(self->spec, batch, kinds->data, (uint16_t *)(void *)sel->data) : batch->nsel;
    for (uint32_t i = 0; i < self->width; i++) {
        self->cols[i] = weir_column_ref(&batch->cols[i]);
    }
    self->cols[self->width + WEIR_STREAM_KIND] = (struct weir_column){.type = weir_type_of(WEIR_TYPE_TINYINT), .values = kinds};
    self->cols[self->width + WEIR_STREAM_MARK] =
        (struct weir_column){.type = weir_type_of(WEIR_TYPE_BIGINT), .values = weir_buffer_create(batch->nrows * sizeof(int64_t), mem)};
    self->is_idle = false;
    weir_op_emit(op, weir_batch_make_take(op->spec->output, self->cols, batch->nrows, sel, nsel, NULL, mem));
    return WEIR_OK;
}

static void emit_control(struct to_stream *self, uint8_t kind, int64_t watermark_ms)
{
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, self->op.spec->output, 1, self->op.ctx->conn.mem);
    for (uint32_t i = 0; i < self->width; i++) {
        weir_column_builder_put_null(&builder.cols[i], 0);
    }
    builder.cols[self->width + WEIR_STREAM_KIND].values[0] = kind;
    memcpy(builder.cols[self->width + WEIR_STREAM_MARK].values, &watermark_ms, sizeof(watermark_ms));
    builder.nrows = 1;
    self->is_idle = kind == WEIR_STREAM_IDLE;
    weir_op_emit(&self->op, weir_batch_builder_finish(&builder));
    weir_batch_builder_fini(&builder);
}

/* The chain emits the maximal watermark itself, when its input ends. */
static enum weir_rc to_stream_watermark(struct weir_op *op, int64_t watermark_ms, struct weir_error *err)
{
    (void)err;
    struct to_stream *self = (struct to_stream *)op;
    if (self->spec->passes_watermarks && watermark_ms != WEIR_WATERMARK_MAX) {
        emit_control(self, WEIR_STREAM_WATERMARK, watermark_ms);
    } else if (self->is_idle) {
        emit_control(self, WEIR_STREAM_ACTIVE, 0);
    }
    return WEIR_OK;
}

static void to_stream_idle(struct weir_op *op)
{
    emit_control((struct to_stream *)op, WEIR_STREAM_IDLE, 0);
}

const struct weir_op_vtable weir_to_stream_op = {
    .name = "to_stream",
    .op_bytes = sizeof(struct to_stream),
    .open = to_stream_open,
    .close = to_stream_close,
    .process = to_stream_process,
    .watermark = to_stream_watermark,
    .idle = to_stream_idle,
};
