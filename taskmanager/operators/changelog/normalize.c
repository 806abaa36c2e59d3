/*
 * NORMALIZE (common/plan/spec_normalize.h). Encoding version 1 of its state is the last row of each
 * key. During a batch, a key without a row has no bytes. With counts_rows, the payload is the row's count.
 */
#include "common/plan/spec_normalize.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/operators/op_keyed.h"

struct normalize {
    struct weir_op_keyed keyed;
    struct weir_state *last_rows;
    bool counts_rows, has_warned;
    /* The present batch. */
    struct weir_row_groups groups;
    uint8_t **payloads; /* of each group */
    const struct weir_slice *rows;
    uint32_t next;
};

static enum weir_rc normalize_open(struct weir_op *op, const struct weir_opspec *opspec, struct weir_error *err)
{
    (void)err;
    struct normalize *self = (struct normalize *)op;
    const struct weir_normalize_spec *spec = opspec->u.own;
    weir_op_keyed_init(&self->keyed, spec->keys);
    struct weir_state_desc rows = {.name = "rows", .has_bytes = true, .ttl_ms = opspec->state_ttl_ms[0]};
    rows.payload_bytes = spec->counts_rows ? sizeof(int64_t) : 0;
    self->counts_rows = spec->counts_rows;
    self->has_warned = spec->is_view; /* a row that a view has forgotten is gone from the result too */
    self->last_rows = weir_op_keyed_declare_by_key(&self->keyed, 0, rows);
    return WEIR_OK;
}

/* Nothing tells the delete of a forgotten key from one that is repeated, so it cannot be passed on. */
static void warn_of_dropped_delete(struct normalize *self)
{
    const struct weir_conn_ctx *conn = &self->keyed.op.ctx->conn;
    weir_task_warn(conn, WEIR_WARN_DELETE_DROPPED, NULL,
                   "a changelog's delete was dropped, since the job has no row of its key. If table.exec.state.ttl has made "
                   "the job forget that row, it stays in the result; raise the TTL, or set none");
    self->has_warned = true;
}

static enum weir_rc apply_row(struct normalize *self, uint32_t row, struct weir_error *err)
{
    weir_assert(self->rows[row].len > 0);
    struct weir_row_queue *queue = &self->keyed.queue;
    uint8_t *payload = self->payloads[self->groups.of_row[row]];
    struct weir_slice before = weir_state_bytes(self->last_rows, payload);
    struct weir_slice after = weir_op_keyed_weight(&self->keyed, row) > 0 ? self->rows[row] : weir_slice_str("");
    /* With a TTL, even an update that changes nothing keeps the state of later operators alive. */
    if (self->keyed.op.spec->state_ttl_ms[0] == 0 && weir_slice_eq(before, after)) {
        return WEIR_OK;
    }
    if (before.len == 0 && after.len == 0 && !self->has_warned) {
        warn_of_dropped_delete(self);
    }
    if (before.len > 0) {
        weir_row_queue_add_row(queue, after.len > 0 ? WEIR_UPDATE_BEFORE : WEIR_DELETE, weir_row_queue_keep(queue, before), 1);
    }
    if (after.len > 0) {
        weir_row_queue_add_row(queue, before.len > 0 ? WEIR_UPDATE_AFTER : WEIR_INSERT, after, 1);
    }
    return weir_state_set_bytes(self->last_rows, payload, after, err);
}

/* A negative count waits for the insert that its retraction has overtaken. With a TTL, the row has expired instead. */
static enum weir_rc count_row(struct normalize *self, uint32_t row, struct weir_error *err)
{
    uint8_t *payload = self->payloads[self->groups.of_row[row]];
    int64_t *count = (int64_t *)(void *)payload;
    int64_t weight = weir_op_keyed_weight(&self->keyed, row);
    if (*count + weight < 0 && self->keyed.op.spec->state_ttl_ms[0] > 0) {
        return WEIR_OK;
    }
    *count += weight;
    weir_row_queue_add_row(&self->keyed.queue, weight > 0 ? WEIR_INSERT : WEIR_DELETE, self->rows[row], 1);
    return weir_state_set_bytes(self->last_rows, payload, *count != 0 ? self->rows[row] : weir_slice_str(""), err);
}

static void erase_deleted_keys(struct normalize *self)
{
    for (uint32_t i = 0; i < self->groups.keys.count; i++) {
        if (weir_state_bytes(self->last_rows, self->payloads[i]).len == 0) {
            weir_state_erase(self->last_rows, 0, self->payloads[i]);
        }
    }
}

static enum weir_rc apply_rows(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct normalize *self = (struct normalize *)keyed;
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && weir_op_keyed_turn(keyed)) {
        if (self->next == keyed->rows.count) {
            erase_deleted_keys(self);
            return weir_op_keyed_then(keyed, NULL);
        }
        rc = (self->counts_rows ? count_row : apply_row)(self, self->next++, err);
    }
    return rc;
}

static enum weir_rc look_up(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct normalize *self = (struct normalize *)keyed;
    self->groups = weir_op_keyed_group(keyed);
    self->payloads = weir_op_keyed_array(keyed, sizeof(*self->payloads));
    self->rows = weir_op_keyed_encode(keyed);
    self->next = 0;
    keyed->step = apply_rows;
    return weir_state_get(self->last_rows, &self->groups.keys, self->payloads, NULL, err);
}

static enum weir_rc normalize_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct weir_op_keyed *keyed = (struct weir_op_keyed *)op;
    weir_op_keyed_begin(keyed, input, batch);
    return weir_op_keyed_run(keyed, look_up, err);
}

const struct weir_op_vtable weir_normalize_op = {
    .name = "normalize",
    .op_bytes = sizeof(struct normalize),
    .combines_updates = true,
    .open = normalize_open,
    .close = weir_op_keyed_close,
    .process = normalize_process,
    .resume = weir_op_keyed_resume,
};
