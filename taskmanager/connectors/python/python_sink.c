/*
 * A sink in Python. At a barrier the host flushes, and may return a prepared transaction as opaque bytes.
 * Each checkpoint stores all transactions that are not committed yet, and a restore commits them again.
 * START follows only after that, since it lets the host abort what earlier attempts have left prepared.
 *
 * The state is empty, or u8 version | each transaction: u64 checkpoint, u64 rows so far, bytes.
 */
#include "taskmanager/connectors/python/python_link.h"

enum { STATE_VERSION = 1, PENDING_BYTES_MAX = 16 << 20 };

struct sink {
    struct weir_sink base;
    struct weir_python_link link;
    bool is_started;
    struct weir_buf pending; /* the transactions as in the state */
    struct weir_sink_positions rows;
};

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    if (weir__python_check(ctx->table, WEIR_FUNCTION_SINK, err) != WEIR_OK) {
        return err->rc;
    }
    struct sink *self = weir_malloc(sizeof(*self));
    *self = (struct sink){.base.vtable = &weir__python_sink, .link.ctx = ctx};
    *out_sink = &self->base;
    return WEIR_OK;
}

static void destroy(struct weir_sink *sink)
{
    struct sink *self = (struct sink *)sink;
    weir__python_link_fini(&self->link);
    weir_buf_fini(&self->pending);
    weir_free(self);
}

static enum weir_rc start(struct sink *self, struct weir_error *err)
{
    if (self->is_started) {
        return WEIR_OK;
    }
    self->is_started = true;
    const struct weir_conn_ctx *ctx = self->link.ctx;
    struct weir_buf *command = weir__python_begin(&self->link, WEIR_PYTHON_START);
    weir_buf_put_bytes(command, weir_slice_str(ctx->job_id));
    weir_buf_put_bytes(command, weir_slice_str(ctx->uid));
    weir_buf_put_u64(command, ctx->attempt_start_us);
    weir_buf_put_u32(command, ctx->subtask);
    weir_buf_put_u32(command, ctx->parallelism);
    return weir__python_call(&self->link, NULL, err);
}

static enum weir_rc write_batch(struct weir_sink *sink, const struct weir_batch *batch, struct weir_error *err)
{
    struct sink *self = (struct sink *)sink;
    uint32_t count = weir_batch_rows(batch);
    if (count == 0) {
        return WEIR_OK;
    }
    if (start(self, err) != WEIR_OK) {
        return err->rc;
    }
    const uint8_t *kinds = weir_batch_kinds(batch);
    const uint16_t *sel = weir_batch_sel(batch);
    struct weir_buf *command = weir__python_begin(&self->link, WEIR_PYTHON_WRITE);
    weir_buf_put_u32(command, kinds != NULL ? count : 0);
    for (uint32_t i = 0; kinds != NULL && i < count; i++) {
        weir_buf_put_u8(command, kinds[sel != NULL ? sel[i] : i]);
    }
    self->rows.taken += count;
    return weir__python_call(&self->link, batch, err);
}

static enum weir_rc flush_rows(struct sink *self, uint64_t checkpoint, struct weir_error *err)
{
    if (start(self, err) != WEIR_OK) {
        return err->rc;
    }
    (void)weir__python_begin(&self->link, WEIR_PYTHON_PREPARE);
    if (weir__python_call(&self->link, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_slice transaction = self->link.reply.rest;
    if (self->pending.len + transaction.len > PENDING_BYTES_MAX) {
        return weir_error_set(err, WEIR_DATA,
                              "table %s: the results of prepare() that wait for a checkpoint have more than %d MiB; "
                              "store the rows elsewhere, and return a reference",
                              self->link.ctx->table->name, PENDING_BYTES_MAX >> 20);
    }
    if (transaction.len > 0) {
        weir_buf_put_u64(&self->pending, checkpoint);
        weir_buf_put_u64(&self->pending, self->rows.taken);
        weir_buf_put_bytes(&self->pending, transaction);
    } else if (self->pending.len == 0) {
        self->rows.published = self->rows.taken;
    }
    return WEIR_OK;
}

static enum weir_rc prepare(struct weir_sink *sink, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    struct sink *self = (struct sink *)sink;
    enum weir_rc rc = flush_rows(self, checkpoint, err);
    if (rc == WEIR_OK && self->pending.len > 0) {
        weir_buf_put_u8(out, STATE_VERSION);
        weir_buf_put_slice(out, weir_buf_slice(&self->pending));
    }
    return rc;
}

static enum weir_rc refuse_state(const struct sink *self, struct weir_error *err)
{
    return weir_error_set(err, WEIR_CORRUPT, "table %s: the stored transactions are damaged", self->link.ctx->table->name);
}

static enum weir_rc commit(struct weir_sink *sink, uint64_t checkpoint, struct weir_error *err)
{
    struct sink *self = (struct sink *)sink;
    while (self->pending.len > 0) {
        struct weir_reader reader = weir_reader(weir_buf_slice(&self->pending));
        uint64_t prepared_at = weir_read_u64(&reader), rows = weir_read_u64(&reader);
        struct weir_slice transaction = weir_read_bytes(&reader);
        if (reader.failed || prepared_at > checkpoint) {
            return reader.failed ? refuse_state(self, err) : WEIR_OK;
        }
        weir_buf_put_bytes(weir__python_begin(&self->link, WEIR_PYTHON_COMMIT), transaction);
        if (weir__python_call(&self->link, NULL, err) != WEIR_OK) {
            return err->rc;
        }
        self->rows.published = self->is_started ? rows : 0; /* a restored count is that of an earlier attempt */
        memmove(self->pending.data, self->pending.data + self->pending.len - reader.rest.len, reader.rest.len);
        self->pending.len = reader.rest.len;
    }
    return WEIR_OK;
}

static enum weir_rc restore(struct weir_sink *sink, uint64_t checkpoint, struct weir_slice state, bool last, struct weir_error *err)
{
    (void)last;
    struct sink *self = (struct sink *)sink;
    if (state.len == 0) {
        return WEIR_OK;
    }
    if (state.data[0] != STATE_VERSION) {
        return refuse_state(self, err);
    }
    weir_buf_put(&self->pending, state.data + 1, state.len - 1);
    return commit(sink, checkpoint, err);
}

/* Unlike a failure of CLOSE, one of FINISH fails the task: close() may be what writes the last rows. */
static enum weir_rc close_sink(struct sink *self, struct weir_error *err)
{
    (void)weir__python_begin(&self->link, WEIR_PYTHON_FINISH);
    return weir__python_call(&self->link, NULL, err);
}

static enum weir_rc finish(struct weir_sink *sink, struct weir_error *err)
{
    struct sink *self = (struct sink *)sink;
    return flush_rows(self, 0, err) == WEIR_OK && commit(sink, 0, err) == WEIR_OK ? close_sink(self, err) : err->rc;
}

/* An attempt that only drains is the last one, so it must abort what is left. */
static enum weir_rc drain(struct weir_sink *sink, struct weir_error *err)
{
    struct sink *self = (struct sink *)sink;
    const struct weir_conn_ctx *ctx = self->link.ctx;
    if (self->is_started) {
        return close_sink(self, err);
    }
    return ctx->hosts != NULL && (ctx->table->call->description.flags & WEIR_FUNCTION_RECOVERS) != 0 ? start(self, err) : WEIR_OK;
}

static bool progress(const struct weir_sink *sink, struct weir_sink_positions *out_progress)
{
    *out_progress = ((const struct sink *)sink)->rows;
    return true;
}

const struct weir_sink_vtable weir__python_sink = {
    .connector = "python",
    .create = create,
    .destroy = destroy,
    .write = write_batch,
    .finish = finish,
    .prepare = prepare,
    .commit = commit,
    .restore = restore,
    .drain = drain,
    .progress = progress,
};
