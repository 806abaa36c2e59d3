/*
 * TIME_SORT (common/plan/spec_time_sort.h). Each waiting row is a timer, since the timers of one time
 * and hash come out in the order of their keys. Such a key is: sort key | arrival | row | u32 length
 * of the row.
 */
#include "common/plan/spec_time_sort.h"
#include "taskmanager/operators/op_keyed.h"

struct time_sort {
    struct weir_op_keyed keyed;
    const struct weir_time_sort_spec *spec;
    struct weir_state *waiting;
    int64_t arrivals;
    struct weir_watermark *watermark;
};

static enum weir_rc time_sort_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct time_sort *sort = (struct time_sort *)op;
    sort->spec = spec->u.own;
    weir_op_keyed_init(&sort->keyed, sort->spec->partition);
    sort->waiting = weir_op_keyed_declare(&sort->keyed, 0, (struct weir_state_desc){.name = "rows", .kind = WEIR_STATE_TIMERS, .has_unique_timers = true});
    weir_states_keep(op->ctx->states, "arrivals", &sort->arrivals);
    sort->watermark = weir_states_add_watermark(op->ctx->states);
    return WEIR_OK;
}

static enum weir_rc store_rows(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct time_sort *sort = (struct time_sort *)keyed;
    struct weir_spec_order order = sort->spec->order;
    const struct weir_slice *rows = weir_op_keyed_encode(keyed);
    struct weir_slice *keys = weir_sortkeys_make(keyed->batch, order.items, order.count, keyed->arena);
    for (uint32_t i = 0; i < keyed->rows.count; i++) {
        size_t row_at = keys[i].len + WEIR_SORTKEY_I64_BYTES;
        size_t len = row_at + rows[i].len + sizeof(uint32_t);
        uint8_t *key = weir_arena_alloc(keyed->arena, len);
        memcpy(key, keys[i].data, keys[i].len);
        weir_sortkey_put_i64(key + keys[i].len, ++sort->arrivals);
        memcpy(key + row_at, rows[i].data, rows[i].len);
        weir_le_put_u32(key + row_at + rows[i].len, (uint32_t)rows[i].len);
        keys[i] = weir_slice(key, len);
    }
    keyed->rows.keys = keys;
    keyed->step = NULL;
    const int64_t *due_ms = weir_op_keyed_times_ms(keyed, &keyed->batch->cols[order.items[0].column], 0);
    return weir_state_set_timers(sort->waiting, &keyed->rows, due_ms, err);
}

static enum weir_rc time_sort_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct time_sort *sort = (struct time_sort *)op;
    struct weir_op_keyed *keyed = &sort->keyed;
    weir_op_keyed_begin(keyed, input, batch);
    /* A row at the watermark is not before any emitted one, so it is in time. */
    const struct weir_column *time = &batch->cols[sort->spec->order.items[0].column];
    weir_op_keyed_drop_late(keyed, weir_op_keyed_times_ms(keyed, time, 1), sort->watermark);
    return weir_op_keyed_run(keyed, store_rows, err);
}

static enum weir_rc emit_due_rows(struct weir_op_keyed *keyed, struct weir_error *err)
{
    const struct time_sort *sort = (struct time_sort *)keyed;
    while (!weir_op_keyed_rests(keyed) && weir_op_keyed_turn(keyed)) {
        struct weir_state_timer timer;
        if (!weir_state_take_timer(sort->waiting, sort->watermark->ms, &timer)) {
            return weir_op_keyed_then(keyed, NULL);
        }
        weir_op_keyed_note_due(keyed, timer.due);
        size_t end = timer.key.len - sizeof(uint32_t);
        if (timer.key.len < sizeof(uint32_t) || weir_le_get_u32(timer.key.data + end) > end) {
            return weir_error_set(err, WEIR_CORRUPT, "a row in the state is cut off");
        }
        size_t len = weir_le_get_u32(timer.key.data + end);
        struct weir_slice row = weir_row_queue_keep(&keyed->queue, weir_slice(timer.key.data + end - len, len));
        weir_row_queue_add_row(&keyed->queue, WEIR_INSERT, row, 1);
    }
    return WEIR_OK;
}

static enum weir_rc time_sort_watermark(struct weir_op *op, int64_t watermark_ms, struct weir_error *err)
{
    struct time_sort *sort = (struct time_sort *)op;
    return weir_op_keyed_fire(&sort->keyed, sort->watermark, watermark_ms, emit_due_rows, err);
}

const struct weir_op_vtable weir_time_sort_op = {
    .name = "time_sort",
    .op_bytes = sizeof(struct time_sort),
    .open = time_sort_open,
    .close = weir_op_keyed_close,
    .process = time_sort_process,
    .watermark = time_sort_watermark,
    .lower_watermark = weir_op_keyed_lower_watermark,
    .resume = weir_op_keyed_resume,
};
