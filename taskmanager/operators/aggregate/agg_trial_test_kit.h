/*
 * For the model tests of aggregates. Rows are (k, t, v) of small numbers, with t in milliseconds. The
 * output is folded into a text for each window's end and key, which a test compares with its own.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_AGGREGATE_AGG_TRIAL_TEST_KIT_H
#define WEIR_TASKMANAGER_OPERATORS_AGGREGATE_AGG_TRIAL_TEST_KIT_H

#include "common/expr/expr.h"
#include "common/plan/agg_partial.h"
#include "common/plan/op_class.h"
#include "taskmanager/operators/op_test_kit.h"

#include <stdio.h>

enum { KEYS = 4, TIMES = 64, VALUES = 6, CALLS_MAX = 16, TEXT_BYTES = 512 };

struct change {
    int k, t, v, sign;
};

struct trial {
    struct op_kit kit;
    struct weir_opspec spec; /* the test sets tag, window, flags and TTL before trial_open */
    struct weir_agg_call calls[CALLS_MAX];
    struct weir_arena *arena;
    uint32_t seed;
    char results[TIMES + 1][KEYS][TEXT_BYTES]; /* the window's start and the calls, each with a space behind it */
};

static inline int trial_below(struct trial *trial, int bound)
{
    return (int)weir_rand_below(&trial->kit.rand, (uint64_t)bound);
}

/* `calls` ends with NULL. */
static inline void trial_open(struct trial *trial, const char *const *calls)
{
    static const uint32_t key = 0;
    struct weir_opspec *spec = &trial->spec;
    struct weir_type number = weir_type_of(WEIR_TYPE_BIGINT);
    struct weir_field fields[] = {{"k", number}, {"t", weir_type_of(WEIR_TYPE_TIMESTAMP)}, {"v", number}};
    struct weir_schema *input = NULL, *output = NULL;
    struct weir_error *err = &trial->kit.err;
    op_kit_expect_ok(&trial->kit, weir_schema_create(fields, 3, WEIR_NO_COLUMN, &input, err));
    trial->arena = weir_arena_create(0);
    uint32_t count = 0;
    for (struct weir_expr *parsed, *bound; calls[count] != NULL; count++) {
        op_kit_expect_ok(&trial->kit, weir_expr_parse(weir_slice_str(calls[count]), trial->arena, &parsed, err));
        op_kit_expect_ok(&trial->kit, weir_expr_bind_agg(parsed, input, trial->arena, &bound, err));
        trial->calls[count] = (struct weir_agg_call){calls[count], bound};
    }
    bool windowed = spec->tag != WEIR_OP_GROUP_AGG;
    op_kit_expect_ok(&trial->kit, weir_agg_output_schema(input, &key, 1, trial->calls, count, windowed, &output, err));
    spec->uid = "op";
    spec->input = spec->u.agg.raw_input = input;
    spec->output = output;
    spec->u.agg.keys = &key;
    spec->u.agg.nkeys = spec->u.agg.window.time_column = 1;
    spec->u.agg.calls = trial->calls;
    spec->u.agg.ncalls = count;
    op_kit_expect_ok(&trial->kit, weir_op_class(spec->tag)->check(spec, err));
    op_kit_open(&trial->kit, spec, 1, trial->seed);
    trial->kit.step_effort = trial_below(trial, 2) == 0 ? 1 : 20000;
}

static inline void trial_close(struct trial *trial)
{
    op_kit_close(&trial->kit);
    weir_schema_unref(trial->spec.input);
    weir_schema_unref(trial->spec.output);
    weir_arena_destroy(trial->arena);
}

static inline void trial_expect(const struct trial *trial, int end, int k, const char *text)
{
    if (strcmp(trial->results[end][k], text) != 0) {
        ck_abort_msg("seed %u, end %d, key %d: \"%s\", not \"%s\"", trial->seed, end, k, trial->results[end][k], text);
    }
}

static inline void trial_fold_row(struct trial *trial, const struct weir_batch *batch, uint32_t row)
{
    uint32_t key = trial->spec.tag == WEIR_OP_GROUP_AGG ? 0 : 2;
    int k = (int)weir_value_get(&batch->cols[key], row).u.i64;
    int end = key == 0 ? 0 : (int)(weir_value_get(&batch->cols[1], row).u.i64 / 1000);
    struct weir_buf text = {0};
    weir_buf_put_fmt(&text, "%d ", key == 0 ? 0 : (int)(weir_value_get(&batch->cols[0], row).u.i64 / 1000));
    for (uint32_t i = key + 1; i < batch->ncols; i++) {
        struct weir_value value = weir_value_get(&batch->cols[i], row);
        weir_value_format(&value, &text);
        weir_buf_put_u8(&text, ' ');
    }
    weir_buf_put_u8(&text, 0);
    int kind = batch->row_kinds == NULL ? WEIR_INSERT : weir_batch_kinds(batch)[row];
    bool retracts = kind == WEIR_DELETE || (kind == WEIR_UPDATE_BEFORE && !trial->spec.u.agg.upserts);
    if (kind != WEIR_UPDATE_AFTER || !trial->spec.u.agg.upserts) {
        trial_expect(trial, end, k, retracts ? (char *)text.data : "");
    }
    snprintf(trial->results[end][k], TEXT_BYTES, "%s", retracts ? "" : (char *)text.data);
    weir_buf_fini(&text);
}

static inline void trial_fold(struct trial *trial)
{
    for (size_t b = 0; b < trial->kit.nout; b++) {
        const struct weir_batch *batch = trial->kit.out[b];
        for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
            trial_fold_row(trial, batch, batch->sel == NULL ? i : weir_batch_sel(batch)[i]);
        }
    }
    op_kit_clear_output(&trial->kit);
}

/* Sometimes crashes and rescales first. */
static inline void trial_send(struct trial *trial, const struct change *changes, uint32_t count)
{
    if (trial_below(trial, 6) == 0) {
        op_kit_checkpoint(&trial->kit);
        op_kit_restore(&trial->kit, 1 + (uint32_t)trial_below(trial, 3));
    }
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, trial->spec.input, count, NULL);
    for (uint32_t i = 0; i < count; i++, builder.nrows++) {
        ((int64_t *)(void *)builder.cols[0].values)[i] = changes[i].k;
        ((int64_t *)(void *)builder.cols[1].values)[i] = (int64_t)changes[i].t * 1000;
        ((int64_t *)(void *)builder.cols[2].values)[i] = changes[i].v;
        weir_batch_builder_set_kind(&builder, i, changes[i].sign < 0 ? WEIR_DELETE : WEIR_INSERT);
    }
    op_kit_process_take(&trial->kit, 0, weir_batch_builder_finish(&builder), trial->spec.u.agg.keys, 1);
    weir_batch_builder_fini(&builder);
    trial_fold(trial);
}

static inline void trial_watermark(struct trial *trial, int watermark_ms)
{
    op_kit_watermark(&trial->kit, watermark_ms);
    trial_fold(trial);
}

/* Only the first subtask gets the watermark, and then fewer subtasks take over (WINDOW-5). */
static inline void rescale_with_uneven_watermarks(struct trial *trial, int watermark_ms)
{
    struct weir_op *op = op_kit_flush(&trial->kit, 0);
    op_kit_finish(&trial->kit, op, op->vtable->watermark(op, watermark_ms, &trial->kit.err));
    trial_fold(trial);
    op_kit_checkpoint(&trial->kit);
    op_kit_restore(&trial->kit, 1 + trial->kit.parallelism / 3);
}

#endif
