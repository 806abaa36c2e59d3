#include "taskmanager/connectors/cdc/cdc_piece.h"

#include "common/base/assert.h"

#include <stdio.h>

void weir__cdc_piece_destroy(struct weir_cdc_piece *piece)
{
    while (piece != NULL) {
        struct weir_cdc_piece *next = piece->next;
        weir_batch_unref(piece->batch);
        weir_bad_records_destroy(piece->bad);
        weir_rejected_fini(&piece->rejected);
        weir__cdc_state_fini(&piece->state);
        weir_buf_fini(&piece->progress.after);
        weir_free(piece);
        piece = next;
    }
}

void weir__cdc_queue_push_take(struct weir_cdc_queue *queue, struct weir_cdc_piece *piece)
{
    struct weir_cdc_piece **end = &queue->first;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = piece;
    queue->count++;
}

struct weir_cdc_piece *weir__cdc_queue_pop(struct weir_cdc_queue *queue)
{
    struct weir_cdc_piece *piece = queue->first;
    if (piece != NULL) {
        queue->first = piece->next;
        queue->count--;
        piece->next = NULL;
    }
    return piece;
}

static void begin_piece(struct weir_cdc_maker *maker)
{
    maker->piece = weir_calloc(1, sizeof(*maker->piece));
    maker->piece->watermark_ms = INT64_MIN;
    maker->ctx.errors_skipped = &maker->piece->skipped;
    maker->ctx.rejected = &maker->piece->rejected;
    maker->ctx.bad_records = NULL;
    maker->bytes = 0;
}

enum weir_rc weir__cdc_maker_init(struct weir_cdc_maker *maker, const struct weir_conn_ctx *ctx, struct weir_error *err)
{
    *maker = (struct weir_cdc_maker){.ctx = *ctx};
    begin_piece(maker);
    return weir__records_create(&maker->ctx, &maker->records, err);
}

void weir__cdc_maker_fini(struct weir_cdc_maker *maker)
{
    weir__records_destroy(maker->records);
    weir__cdc_piece_destroy(maker->piece);
    weir_batch_builder_fini(&maker->builder);
    weir__cdc_row_fini(&maker->row);
}

void weir__cdc_maker_add_bytes(struct weir_cdc_maker *maker, enum weir_entry_kind kind, const struct weir_cdc_load *load,
                               struct weir_slice key, struct weir_slice row)
{
    struct weir_batch_builder *builder = &maker->builder;
    if (builder->cols == NULL) {
        weir_batch_builder_init(builder, maker->ctx.table->schema, WEIR_BATCH_ROWS_MAX, maker->ctx.mem);
    }
    weir_assert(builder->nrows < builder->nrows_max);
    uint32_t entry = builder->nrows++;
    ((uint32_t *)(void *)builder->cols[WEIR_MERGE_BRANCH].values)[entry] = load->member + 1U;
    builder->cols[WEIR_MERGE_KIND].values[entry] = (uint8_t)kind;
    ((uint32_t *)(void *)builder->cols[WEIR_MERGE_GENERATION].values)[entry] = load->generation;
    if (builder->ncols > WEIR_MERGE_COLUMNS) {
        weir_column_builder_put_null(&builder->cols[WEIR_MERGE_COLUMNS], entry);
    }
    if (key.len > 0) {
        weir_column_builder_put_str(&builder->cols[WEIR_MERGE_KEY], entry, key);
    }
    if (row.len > 0) {
        weir_column_builder_put_str(&builder->cols[WEIR_MERGE_ROW], entry, row);
    }
    maker->bytes += key.len + row.len;
}

void weir__cdc_maker_add(struct weir_cdc_maker *maker, enum weir_entry_kind kind, const struct weir_cdc_load *load,
                         const struct weir_cdc_row *row)
{
    static const struct weir_cdc_row no_row;
    row = row != NULL ? row : &no_row;
    weir__cdc_maker_add_bytes(maker, kind, load, weir_buf_slice(&row->key), weir_buf_slice(&row->row));
    if (row->left_out.len > 0) {
        weir_column_builder_put_str(&maker->builder.cols[WEIR_MERGE_LEFT_OUT], maker->builder.nrows - 1, weir_buf_slice(&row->left_out));
    }
}

enum weir_rc weir__cdc_maker_refuse(struct weir_cdc_maker *maker, const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells,
                                    const char *where, struct weir_error *err)
{
    if (maker->ctx.table->on_error == WEIR_ON_ERROR_TABLE && maker->piece->bad == NULL &&
        weir_bad_records_create(maker->ctx.table, maker->ctx.mem, &maker->piece->bad, err) != WEIR_OK) {
        return err->rc;
    }
    maker->ctx.bad_records = maker->piece->bad;
    char position[WEIR_RECORD_POSITION_MAX];
    (void)snprintf(position, sizeof(position), "%s.%s: %s", binding->schema, binding->name, where);
    weir_buf_clear(&maker->row.scratch);
    weir__cdc_row_describe(binding, cells, &maker->row.scratch);
    maker->bytes += maker->row.scratch.len + strlen(err->text);
    return weir__records_bad(maker->records, weir_buf_slice(&maker->row.scratch), position, err);
}

struct weir_cdc_piece *weir__cdc_maker_finish(struct weir_cdc_maker *maker)
{
    struct weir_cdc_piece *piece = maker->piece;
    if (maker->builder.cols != NULL) {
        piece->batch = weir_batch_builder_finish(&maker->builder);
        weir_batch_builder_fini(&maker->builder);
        maker->builder = (struct weir_batch_builder){0};
    }
    begin_piece(maker);
    return piece;
}
