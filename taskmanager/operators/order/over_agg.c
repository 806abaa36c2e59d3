#include "taskmanager/operators/order/over_agg.h"

#include "common/base/assert.h"

enum { RECOMPUTED_ROWS = 256 };

enum weir_rc weir_over_agg_init(struct weir_over_agg *agg, bool slides, struct weir_error *err)
{
    agg->agg = weir_agg_choose(agg->call, slides);
    agg->queue = slides && !agg->agg->retractable ? weir_over_queue_create(&agg->context->values, agg->offset) : NULL;
    if (agg->call->filter != NULL) {
        agg->filter_cell = weir_rowbytes_cell(agg->context->input, agg->call->filter->column);
    }
    if (weir_user_agg_create(agg->call, slides, agg->context->heap, agg->context->mem, &agg->user, err) != WEIR_OK) {
        return err->rc;
    }
    if (agg->call->nargs == 0) {
        return WEIR_OK;
    }
    agg->argument_cell = weir_rowbytes_cell(agg->context->input, agg->call->args[0]->column);
    struct weir_field field = {.name = "argument", .type = agg->call->args[0]->type};
    struct weir_schema *schema = NULL;
    enum weir_rc rc = weir_schema_create(&field, 1, WEIR_NO_COLUMN, &schema, err);
    if (rc == WEIR_OK) {
        weir_batch_builder_init(&agg->argument, schema, 1, agg->context->mem);
    }
    weir_schema_unref(schema);
    return rc;
}

void weir_over_agg_fini(struct weir_over_agg *agg)
{
    weir_batch_builder_fini(&agg->argument);
    weir_over_queue_destroy(agg->queue);
    weir_user_agg_destroy(agg->user);
}

static struct weir_type argument_type(const struct weir_over_agg *agg)
{
    weir_assert(agg->call->nargs == 1);
    return agg->call->args[0]->type;
}

static inline struct weir_item as_item(struct weir_slice item)
{
    return (struct weir_item){.bytes = item, .is_null = item.data == NULL};
}

static inline enum weir_rc update(struct weir_over_agg *agg, const struct weir_column *argument, int8_t sign, struct weir_error *err)
{
    uint16_t row = 0;
    struct weir_over_context *context = agg->context;
    const int8_t *signs = sign < 0 ? &sign : NULL;
    return agg->user != NULL ? weir_user_agg_update(agg->user, context->hosts, &context->payload, agg->offset, argument, &row, 1, signs, err)
                             : agg->agg->update(&context->payload, agg->offset, argument, &row, 1, signs, context->heap, err);
}

static enum weir_rc accumulate_converted(struct weir_over_agg *agg, struct weir_slice item, int8_t sign, struct weir_error *err)
{
    struct weir_value value = weir_item_value(as_item(item), argument_type(agg));
    if (agg->argument.cols[0].col.ndata > 1) { /* frees the buffers that longer values have outgrown */
        weir_batch_unref(weir_batch_builder_finish(&agg->argument));
    }
    weir_value_put(&value, &agg->argument.cols[0], 0);
    enum weir_rc rc = update(agg, &agg->argument.cols[0].col, sign, err);
    weir_batch_builder_undo_row(&agg->argument, 0);
    return rc;
}

/* A number has the same bytes in a row and in a column. BOOLEAN, whose cell has one byte, does not. */
static inline __attribute__((always_inline)) enum weir_rc accumulate(struct weir_over_agg *agg, struct weir_slice item, int8_t sign,
                                                                     struct weir_error *err)
{
    uint32_t width = agg->argument_cell.width;
    if (agg->call->nargs == 0) {
        return update(agg, NULL, sign, err);
    }
    if (width <= 1 || item.len != width) {
        return accumulate_converted(agg, item, sign, err);
    }
    struct weir_column_builder *argument = &agg->argument.cols[0];
    if (width == sizeof(int64_t)) {
        memcpy(argument->values, item.data, sizeof(int64_t));
    } else {
        memcpy(argument->values, item.data, width);
    }
    return update(agg, &argument->col, sign, err);
}

/* --- values in the MAP ------------------------------------------------------------------------ */

/* OVERAGG-2. AGAIN: one value that the new one makes useless was removed instead. */
static enum weir_rc keep_value(const struct weir_over_agg *agg, int64_t position, struct weir_slice item, struct weir_error *err)
{
    enum weir_agg_reads reads = agg->agg->reads;
    bool is_extreme = reads == WEIR_AGG_READS_MIN || reads == WEIR_AGG_READS_MAX;
    const struct weir_over_value *last = is_extreme ? weir_over_queue_peek(agg->queue, WEIR_QUEUE_BACK) : NULL;
    if (last != NULL) {
        int order = weir_item_compare(as_item(last->item), as_item(item), argument_type(agg));
        if (reads == WEIR_AGG_READS_MIN ? order >= 0 : order <= 0) {
            return weir_over_queue_pop(agg->queue, WEIR_QUEUE_BACK, err) == WEIR_OK ? WEIR_AGAIN : err->rc;
        }
    }
    return weir_over_queue_push(agg->queue, position, item, err);
}

/* OVERAGG-1 */
static enum weir_rc count_value(struct weir_over_agg *agg, struct weir_slice item, int8_t sign, struct weir_error *err)
{
    struct weir_over_context *context = agg->context;
    struct weir_value value = weir_item_value(as_item(item), argument_type(agg));
    struct weir_item_room room;
    weir_buf_clear(&context->order);
    weir_buf_put_u32(&context->order, agg->offset);
    weir_over_item_encode(&context->order, weir_item_of(&value, &room).bytes); /* one zero, and one NaN */
    struct weir_state_edit add = {.kind = WEIR_STATE_ADD, .order = weir_buf_slice(&context->order), .add = sign};
    enum weir_rc rc = weir_state_edit(context->values.map, &context->values.key, &add, err);
    bool counts = add.before == 0 || (add.after == 0 && agg->queue == NULL);
    return rc == WEIR_OK && counts ? accumulate(agg, item, sign, err) : rc;
}

/* --- the frame -------------------------------------------------------------------------------- */

enum weir_rc weir_over_agg_move(struct weir_over_agg *agg, int64_t position, struct weir_slice row, int8_t sign,
                                struct weir_error *err)
{
    const struct weir_expr *call = agg->call;
    if (call->filter != NULL) {
        struct weir_slice passes = weir_rowbytes_read(&agg->filter_cell, row);
        if (passes.len == 0 || passes.data[0] == 0) {
            return WEIR_OK;
        }
    }
    struct weir_slice item = weir_slice_str("");
    if (call->nargs > 0) {
        item = weir_rowbytes_read(&agg->argument_cell, row);
    }
    if (item.data == NULL && !agg->agg->takes_nulls) {
        return WEIR_OK;
    }
    if (agg->queue == NULL) {
        return call->distinct ? count_value(agg, item, sign, err) : accumulate(agg, item, sign, err);
    }
    if (sign > 0) {
        return keep_value(agg, position, item, err);
    }
    const struct weir_over_value *first = weir_over_queue_peek(agg->queue, WEIR_QUEUE_FRONT);
    return first != NULL && first->position == position ? weir_over_queue_pop(agg->queue, WEIR_QUEUE_FRONT, err) : WEIR_OK;
}

/* Counts each value of the frame up or down. The orders of the counts lie before those of positions. */
static enum weir_rc count_frame(struct weir_over_agg *agg, int8_t sign, struct weir_error *err)
{
    struct weir_buf *copy = &agg->context->value;
    enum weir_rc rc = WEIR_OK;
    weir_over_queue_scan(agg->queue, &agg->context->scan);
    for (struct weir_state_item entry; rc == WEIR_OK && weir_state_scan_next(&agg->context->scan, &entry);) {
        weir_buf_clear(copy);
        weir_buf_put_slice(copy, entry.value);
        rc = count_value(agg, weir_over_item_decode(weir_buf_slice(copy)), sign, err);
    }
    return rc;
}

/* Gives a user's function the frame's values in batches, since each call is a round trip. */
static enum weir_rc recompute_in_batches(struct weir_over_agg *agg, struct weir_error *err)
{
    struct weir_over_context *context = agg->context;
    uint8_t *payloads[RECOMPUTED_ROWS];
    uint16_t rows[RECOMPUTED_ROWS];
    struct weir_batch_builder values;
    weir_batch_builder_init(&values, agg->argument.schema, RECOMPUTED_ROWS, context->mem);
    weir_over_queue_scan(agg->queue, &agg->context->scan);
    enum weir_rc rc = WEIR_OK;
    for (bool has_more = true; rc == WEIR_OK && has_more;) {
        struct weir_state_item entry;
        while (values.nrows < RECOMPUTED_ROWS && (has_more = weir_state_scan_next(&context->scan, &entry))) {
            struct weir_value value = weir_item_value(as_item(weir_over_item_decode(entry.value)), argument_type(agg));
            weir_value_put(&value, &values.cols[0], values.nrows);
            payloads[values.nrows] = context->payload;
            rows[values.nrows] = (uint16_t)values.nrows;
            values.nrows++;
        }
        struct weir_batch *batch = weir_batch_builder_finish(&values);
        if (batch != NULL) {
            rc = weir_user_agg_update(agg->user, context->hosts, payloads, agg->offset, &batch->cols[0], rows, batch->nrows, NULL, err);
        }
        weir_batch_unref(batch);
    }
    weir_batch_builder_fini(&values);
    return rc;
}

static enum weir_rc recompute(struct weir_over_agg *agg, struct weir_error *err)
{
    enum weir_agg_reads reads = agg->agg->reads;
    if (reads != WEIR_AGG_READS_ALL && !(agg->call->distinct && reads == WEIR_AGG_READS_LAST)) {
        const struct weir_over_value *value = weir_over_queue_peek(agg->queue, reads == WEIR_AGG_READS_LAST ? WEIR_QUEUE_BACK : WEIR_QUEUE_FRONT);
        return value == NULL ? WEIR_OK : accumulate(agg, value->item, 1, err);
    }
    if (weir_over_queue_write(agg->queue, err) != WEIR_OK) {
        return err->rc;
    }
    if (agg->call->distinct) {
        enum weir_rc rc = count_frame(agg, 1, err);
        return rc == WEIR_OK ? count_frame(agg, -1, err) : rc;
    }
    if (agg->user != NULL && agg->call->nargs > 0) {
        return recompute_in_batches(agg, err);
    }
    weir_over_queue_scan(agg->queue, &agg->context->scan);
    for (struct weir_state_item entry; weir_state_scan_next(&agg->context->scan, &entry);) {
        enum weir_rc rc = accumulate(agg, weir_over_item_decode(entry.value), 1, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_over_agg_result(struct weir_over_agg *agg, struct weir_column_builder *col, uint32_t row,
                                  struct weir_error *err)
{
    enum weir_rc rc = agg->queue != NULL ? recompute(agg, err) : WEIR_OK;
    if (rc == WEIR_OK && agg->user != NULL) {
        weir_user_agg_ask(agg->user, agg->context->payload + agg->offset, row);
        rc = weir_user_agg_answer(agg->user, agg->context->hosts, col, err);
    } else if (rc == WEIR_OK) {
        rc = agg->agg->result(agg->context->payload + agg->offset, agg->context->heap, col->type, col, row, err);
    }
    if (agg->queue != NULL) {
        weir_over_agg_release(agg, agg->context->payload);
    }
    return rc;
}

/* --- checkpoints: u32 length, then the accumulator -------------------------------------------- */

void weir_over_agg_encode(const struct weir_over_agg *agg, const uint8_t *payload, struct weir_buf *out)
{
    size_t at = out->len;
    weir_buf_put_u32(out, 0);
    if (agg->agg->encode != NULL) {
        agg->agg->encode(payload + agg->offset, agg->context->heap, out);
    } else {
        weir_buf_put(out, payload + agg->offset, agg->agg->acc_bytes);
    }
    weir_buf_set_u32(out, at, (uint32_t)(out->len - at - sizeof(uint32_t)));
}

enum weir_rc weir_over_agg_decode(const struct weir_over_agg *agg, struct weir_reader *reader, uint8_t *payload,
                                  struct weir_error *err)
{
    struct weir_slice bytes = weir_read_bytes(reader);
    if (reader->failed || (agg->agg->decode == NULL && bytes.len != agg->agg->acc_bytes)) {
        return weir_error_set(err, WEIR_CORRUPT, "the state of %s has a wrong length", agg->call->name);
    }
    if (agg->agg->decode != NULL) {
        return agg->agg->decode(bytes, payload + agg->offset, agg->context->heap, err);
    }
    memcpy(payload + agg->offset, bytes.data, bytes.len);
    return WEIR_OK;
}

void weir_over_agg_release(const struct weir_over_agg *agg, uint8_t *payload)
{
    if (agg->agg->release != NULL) {
        agg->agg->release(payload + agg->offset, agg->context->heap);
    }
    memset(payload + agg->offset, 0, agg->agg->acc_bytes);
}
