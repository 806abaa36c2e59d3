#include "taskmanager/operators/aggregate/window_output.h"

#include "common/base/assert.h"

enum { WINDOW_START = 0, WINDOW_END = 1, FIRST_KEY = 2, ROWS_PER_MEASURE = 16 };

void weir_window_output_init(struct weir_window_output *output, struct weir_op *op, const struct weir_agg_set *set,
                             const struct weir_state *state)
{
    *output = (struct weir_window_output){.op = op, .set = set, .state = state};
    output->key_columns = weir_calloc(op->spec->u.agg.nkeys, sizeof(*output->key_columns));
    for (uint32_t i = 0; i < op->spec->u.agg.nkeys; i++) {
        output->key_columns[i] = FIRST_KEY + i;
    }
    for (uint32_t i = 0; i < weir_schema_count(op->spec->output); i++) {
        output->has_views = output->has_views || weir_type_is_view(weir_schema_field(op->spec->output, i)->type.id);
    }
}

void weir_window_output_fini(struct weir_window_output *output)
{
    weir_batch_builder_fini(&output->builder);
    weir_free(output->key_columns);
}

static int64_t micros_of(int64_t ms)
{
    int64_t micros;
    return __builtin_mul_overflow(ms, 1000, &micros) ? (ms < 0 ? INT64_MIN : INT64_MAX) : micros;
}

static bool is_full(const struct weir_window_output *output)
{
    const struct weir_batch_builder *builder = &output->builder;
    bool measures = output->has_views || builder->nrows % ROWS_PER_MEASURE == 0;
    return builder->nrows == builder->nrows_max ||
           (measures && weir_batch_builder_bytes(builder) + weir_agg_set_awaited_bytes(output->set) >= WEIR_BATCH_BYTES_MAX);
}

enum weir_rc weir_window_output_add(struct weir_window_output *output, const struct weir_window_row *row,
                                    struct weir_error *err)
{
    const struct weir_opspec *spec = output->op->spec;
    struct weir_batch_builder *builder = &output->builder;
    if (!output->building) {
        uint64_t most = weir_state_size(output->state);
        weir_batch_builder_init(builder, spec->output, most < WEIR_BATCH_ROWS_MAX ? (uint32_t)most : WEIR_BATCH_ROWS_MAX,
                                output->op->ctx->conn.mem);
        output->building = true;
    }
    weir_assert(builder->nrows < builder->nrows_max);
    uint32_t at = builder->nrows++;
    ((int64_t *)(void *)builder->cols[WINDOW_START].values)[at] = micros_of(row->start_ms);
    ((int64_t *)(void *)builder->cols[WINDOW_END].values)[at] = micros_of(row->end_ms);
    enum weir_rc rc = weir_rowkey_decode(row->key, builder, output->key_columns, spec->u.agg.nkeys, at, err);
    if (rc == WEIR_OK) {
        rc = weir_agg_set_results(output->set, row->payload, builder, FIRST_KEY + spec->u.agg.nkeys, at, err);
    }
    for (uint32_t i = 0; i < row->counts.count; i++) {
        struct weir_window_count count = row->counts.items[i];
        ((int64_t *)(void *)builder->cols[FIRST_KEY + spec->u.agg.nkeys + count.call].values)[at] = count.value;
    }
    return rc == WEIR_OK && is_full(output) ? weir_window_output_flush(output, err) : rc;
}

enum weir_rc weir_window_output_flush(struct weir_window_output *output, struct weir_error *err)
{
    if (!output->building) {
        return WEIR_OK;
    }
    if (weir_agg_set_finish_results(output->set, &output->builder, FIRST_KEY + output->op->spec->u.agg.nkeys, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_batch *batch = weir_batch_builder_finish(&output->builder);
    weir_batch_builder_fini(&output->builder);
    output->building = false;
    weir_op_emit(output->op, batch);
    return WEIR_OK;
}
