/*
 * RECALL gives a retraction the values that its row had (common/plan/spec_recall.h).
 *
 * [RECALL-1] All rows of a key have weights of one sign. A change of the other sign cancels one of
 *     them, and takes its values. So an insert also matches a retraction that has overtaken it.
 */
#include "taskmanager/operators/recall.h"

#include "common/data/batch_slice.h"
#include "common/data/rowkey.h"
#include "common/plan/spec_recall.h"
#include "taskmanager/operators/op_keyed.h"

struct recall {
    struct weir_op_keyed keyed;
    struct weir_state *weights; /* a MAP from each row of a key to its weight */
    struct weir_state_scan scan;
    /* The present batch. */
    const struct weir_slice *rows;
    uint32_t next_row;
};

static enum weir_rc recall_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct recall *recall = (struct recall *)op;
    const struct weir_recall_spec *own = spec->u.own;
    weir_op_keyed_init(&recall->keyed, own->keys);
    struct weir_state_desc desc = {.name = "weights", .kind = WEIR_STATE_MAP, .ttl_ms = spec->state_ttl_ms[0]};
    recall->weights = weir_op_keyed_declare_by_key(&recall->keyed, 0, desc);
    return WEIR_OK;
}

static void recall_close(struct weir_op *op)
{
    weir_state_scan_fini(&((struct recall *)op)->scan);
    weir_op_keyed_close(op);
}

static enum weir_rc pass_row(struct recall *recall, enum weir_row_kind kind, struct weir_error *err)
{
    struct weir_op_keyed *keyed = &recall->keyed;
    uint32_t row = recall->next_row++;
    weir_assert(row < keyed->rows.count);
    struct weir_state_rows key = weir_op_keyed_one(&keyed->rows, row);
    struct weir_state_edit edit = {.kind = WEIR_STATE_ADD, .order = recall->rows[row], .add = weir_op_keyed_weight(keyed, row)};
    struct weir_state_item kept;
    weir_state_scan_begin(&recall->scan, recall->weights, &key, 0, NULL);
    if (weir_state_scan_next(&recall->scan, &kept) && (kept.count < 0) != (edit.add < 0)) { /* RECALL-1 */
        edit.order = weir_row_queue_keep(&keyed->queue, kept.order);
    }
    weir_row_queue_add_row(&keyed->queue, kind, edit.order, 1);
    return weir_op_keyed_add_weights(keyed, recall->weights, &key, &edit, err);
}

/* Passes one row, or both rows of an update. A -U whose +U went elsewhere becomes a -D (ROWQUEUE-2). */
static enum weir_rc pass_change(struct recall *recall, struct weir_error *err)
{
    const struct weir_op_keyed *keyed = &recall->keyed;
    uint32_t row = recall->next_row;
    enum weir_row_kind kind = weir_op_keyed_kind(keyed, row);
    if (kind != WEIR_UPDATE_BEFORE) {
        return pass_row(recall, kind, err);
    }
    if (row + 1 == keyed->rows.count || weir_op_keyed_kind(keyed, row + 1) != WEIR_UPDATE_AFTER) {
        return pass_row(recall, WEIR_DELETE, err);
    }
    enum weir_rc rc = pass_row(recall, WEIR_UPDATE_BEFORE, err);
    return rc == WEIR_OK ? pass_row(recall, WEIR_UPDATE_AFTER, err) : rc;
}

static enum weir_rc pass_changes(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct recall *recall = (struct recall *)keyed;
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && weir_op_keyed_turn(keyed)) {
        if (recall->next_row == keyed->rows.count) {
            return weir_op_keyed_then(keyed, NULL);
        }
        rc = pass_change(recall, err);
    }
    return rc;
}

static enum weir_rc recall_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct recall *recall = (struct recall *)op;
    weir_op_keyed_begin(&recall->keyed, input, batch);
    recall->rows = weir_op_keyed_encode(&recall->keyed);
    recall->next_row = 0;
    weir_state_load(recall->weights, &recall->keyed.rows, NULL);
    return weir_op_keyed_run(&recall->keyed, pass_changes, err);
}

bool weir_recall_ends_update(const struct weir_op *op, const struct weir_batch *batch, uint32_t row)
{
    const struct weir_recall_spec *spec = op->spec->u.own;
    bool is_by_unique_key = spec->keys.count < batch->ncols; /* otherwise the state is kept by whole rows */
    const uint32_t *columns = spec->has_identity ? spec->identity : spec->keys.columns;
    uint32_t count = spec->has_identity ? spec->nidentity : spec->keys.count;
    bool is_same = (spec->has_identity || is_by_unique_key) && weir_batch_ends_update(batch, row);
    for (uint32_t i = 0; is_same && i < count; i++) {
        is_same = columns[i] < batch->ncols &&
                  weir_column_rows_equal(&batch->cols[columns[i]], weir_batch_physical(batch, row - 1), weir_batch_physical(batch, row));
    }
    return is_same;
}

const struct weir_slice *weir_recall_keys(const struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena)
{
    const struct weir_recall_spec *spec = op->spec->u.own;
    return weir_rowkeys_encode(batch, spec->keys.columns, spec->keys.count, arena);
}

const struct weir_slice *weir_recall_find(struct weir_op *op, const struct weir_batch *batch, struct weir_arena *arena)
{
    struct recall *recall = (struct recall *)op;
    weir_assert(recall->keyed.batch == NULL);
    uint32_t count = weir_batch_rows(batch);
    struct weir_slice *found = weir_arena_zalloc(arena, count * sizeof(*found));
    uint64_t *hashes = weir_arena_alloc(arena, count * sizeof(*hashes));
    weir_rowkeys_hash(batch, recall->keyed.keys[0].columns, recall->keyed.keys[0].nspread, arena, hashes);
    const struct weir_state_rows keys = {.hashes = hashes, .keys = weir_recall_keys(op, batch, arena), .count = count};
    for (uint32_t i = 0; i < count; i++) {
        if (!weir_batch_retracts(batch, i)) {
            continue;
        }
        struct weir_state_item kept, other;
        weir_state_scan_begin(&recall->scan, recall->weights, &keys, i, NULL);
        if (weir_state_scan_next(&recall->scan, &kept) && kept.count > 0 && !weir_state_scan_next(&recall->scan, &other)) {
            found[i] = weir_arena_slice(arena, kept.order);
        }
    }
    return found;
}

const struct weir_op_vtable weir_recall_op = {
    .name = "recall",
    .op_bytes = sizeof(struct recall),
    .open = recall_open,
    .close = recall_close,
    .process = recall_process,
    .resume = weir_op_keyed_resume,
};
