#include "taskmanager/operators/reusing_projection.h"

#include "common/base/hmap.h"
#include "common/data/batch_slice.h"
#include "common/data/rowkey.h"
#include "common/expr/expr_facts.h"
#include "common/expr/expr_prog.h"
#include "common/plan/spec_recall.h"
#include "taskmanager/operators/recall.h"
#include "taskmanager/operators/row_queue.h"

/* The output begins with the plain columns, which are not volatile and identify a row. */
struct weir_reusing_projection {
    const struct weir_op *calc;
    uint32_t *plain_columns; /* 0, 1, ... */
    uint32_t nplain;
    struct weir_expr_prog **progs; /* by column; the first computes all plain ones */
    struct weir_arena *scratch;
};

/* Which logical row's evaluated or stored value a row takes. */
struct origin {
    uint16_t row;
    bool is_stored;
};

struct evaluation {
    const struct weir_batch *input;
    struct weir_batch *stored; /* a row for each logical one; NULL if the input has only inserts */
    struct origin *retracted;  /* what each retraction names; a row that is not known names itself */
    bool *ends_update;         /* RECALL-3 */
};

enum weir_rc weir_reusing_projection_create(const struct weir_op *calc, const int64_t *watermark_ms,
                                            struct weir_reusing_projection **out_projection, struct weir_error *err)
{
    const struct weir_expr *const *exprs = calc->spec->u.calc.exprs;
    const struct weir_recall_spec *recall = calc->ctx->recall->spec->u.own;
    uint32_t count = calc->spec->u.calc.nexprs, nplain = 0;
    bool reuses = false;
    for (uint32_t i = 0; i < count; i++) {
        nplain += nplain == i && weir_expr_find_node(exprs[i], weir_expr_node_is_volatile) == NULL;
        reuses = reuses || weir_expr_is_reusable(exprs[i]);
    }
    for (uint32_t i = 0; i < recall->keys.count; i++) {
        reuses = reuses && recall->keys.columns[i] < nplain;
    }
    if (!reuses || nplain == 0) {
        return WEIR_OK;
    }
    struct weir_reusing_projection *self = *out_projection = weir_malloc(sizeof(*self));
    *self = (struct weir_reusing_projection){.calc = calc, .nplain = nplain, .scratch = weir_arena_create(0)};
    self->progs = (struct weir_expr_prog **)weir_calloc(count, sizeof(struct weir_expr_prog *));
    self->plain_columns = weir_calloc(nplain, sizeof(*self->plain_columns));
    for (uint32_t i = 0; i < nplain; i++) {
        self->plain_columns[i] = i;
    }
    for (uint32_t i = 0; i < count; i += i == 0 ? nplain : 1) {
        if (weir_expr_prog_create(exprs + i, i == 0 ? nplain : 1, calc->spec->input, &self->progs[i], err) != WEIR_OK) {
            return err->rc;
        }
        weir_expr_prog_count_effort(self->progs[i], calc->ctx->effort);
        weir_expr_prog_use_hosts(self->progs[i], calc->ctx->conn.hosts);
        weir_expr_prog_watch_watermark(self->progs[i], watermark_ms);
    }
    return WEIR_OK;
}

void weir_reusing_projection_destroy(struct weir_reusing_projection *self)
{
    if (self == NULL) {
        return;
    }
    for (uint32_t i = 0; i < self->calc->spec->u.calc.nexprs; i++) {
        weir_expr_prog_destroy(self->progs[i]);
    }
    weir_arena_destroy(self->scratch);
    weir_free((void *)self->progs);
    weir_free(self->plain_columns);
    weir_free(self);
}

/* A retraction names an earlier row of the batch, or else a stored one. */
static enum weir_rc find_retracted(struct weir_reusing_projection *self, struct evaluation *eval, struct weir_column *plain_cols,
                                   struct weir_error *err)
{
    const struct weir_batch *input = eval->input;
    const struct weir_schema *schema = self->calc->spec->output;
    const struct weir_batch plain = {.nrows = input->nrows,
                                     .ncols = self->nplain,
                                     .nsel = input->nsel,
                                     .sel = input->sel,
                                     .row_kinds = input->row_kinds,
                                     .schema = schema,
                                     .cols = plain_cols};
    uint32_t count = weir_batch_rows(input);
    const struct weir_slice *stored = weir_recall_find(self->calc->ctx->recall, &plain, self->scratch);
    if (weir_row_parts_decode(&(struct weir_row_layout){.output = schema, .parts = {schema}},
                              &(struct weir_row_parts){.parts = {stored}, .count = count}, self->calc->ctx->conn.mem, &eval->stored,
                              err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_slice *names = weir_rowkeys_encode(&plain, self->plain_columns, self->nplain, self->scratch);
    const struct weir_slice *stored_names = weir_rowkeys_encode(eval->stored, self->plain_columns, self->nplain, self->scratch);
    struct weir_hmap *added = weir_hmap_create(0);
    eval->retracted = weir_arena_alloc(self->scratch, count * sizeof(*eval->retracted));
    eval->ends_update = weir_arena_alloc(self->scratch, count * sizeof(*eval->ends_update));
    for (uint32_t i = 0; i < count; i++) {
        eval->ends_update[i] = weir_recall_ends_update(self->calc->ctx->recall, &plain, i);
        struct origin *origin = &eval->retracted[i];
        *origin = (struct origin){.row = (uint16_t)i};
        if (!weir_batch_retracts(input, i)) {
            (void)weir_hmap_put(added, names[i], origin);
            continue;
        }
        const struct origin *earlier = weir_hmap_remove(added, names[i]);
        origin->row = earlier != NULL ? earlier->row : origin->row;
        origin->is_stored = earlier == NULL && stored[i].len > 0 && weir_slice_eq(names[i], stored_names[i]);
    }
    weir_hmap_destroy(added);
    return WEIR_OK;
}

/* True if the expression reads the same values in this logical row and the one before it. */
static bool reads_same(const struct weir_expr *expr, const struct weir_batch *batch, uint32_t row)
{
    bool is_same = expr->kind != WEIR_EXPR_COLUMN ||
                   weir_column_rows_equal(&batch->cols[expr->column], weir_batch_physical(batch, row - 1), weir_batch_physical(batch, row));
    for (uint32_t i = 0; is_same && i < expr->nargs; i++) {
        is_same = reads_same(expr->args[i], batch, row);
    }
    return is_same;
}

/* Fills the origins of one column's values, and returns the rows that must be evaluated. */
static struct weir_batch *choose_origins(const struct evaluation *eval, const struct weir_expr *expr, struct origin *origins)
{
    const struct weir_batch *input = eval->input;
    struct weir_buffer *sel = weir_buffer_create(input->nrows * sizeof(uint16_t), input->mem);
    uint32_t count = 0;
    for (uint32_t i = 0; i < weir_batch_rows(input); i++) {
        uint32_t model = eval->ends_update[i] && reads_same(expr, input, i) ? i - 1 : eval->retracted[i].row;
        origins[i] = model < i ? origins[model] : eval->retracted[i];
        if (model == i && !origins[i].is_stored) {
            ((uint16_t *)(void *)sel->data)[count++] = (uint16_t)weir_batch_physical(input, i);
        }
    }
    return weir_batch_select_take(input, sel, count);
}

static enum weir_rc eval_reusing(struct weir_reusing_projection *self, const struct evaluation *eval, uint32_t column,
                                 struct weir_column *out_col, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = self->calc->ctx;
    const struct weir_batch *input = eval->input;
    struct origin *origins = weir_arena_alloc(self->scratch, weir_batch_rows(input) * sizeof(*origins));
    struct weir_batch *rest = choose_origins(eval, self->calc->spec->u.calc.exprs[column], origins);
    struct weir_column fresh = {0};
    enum weir_rc rc =
        weir_batch_rows(rest) == 0 ? WEIR_OK : weir_expr_prog_eval(self->progs[column], rest, ctx->now_ms, ctx->conn.mem, &fresh, err);
    weir_batch_unref(rest);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, self->calc->spec->output, input->nrows, ctx->conn.mem);
    for (uint32_t i = 0; i < weir_batch_rows(input); i++) {
        const struct weir_column *from = origins[i].is_stored ? &eval->stored->cols[column] : &fresh;
        uint32_t from_row = origins[i].is_stored ? origins[i].row : weir_batch_physical(input, origins[i].row);
        weir_column_builder_copy(&builder.cols[column], weir_batch_physical(input, i), from, from_row);
    }
    builder.nrows = input->nrows;
    struct weir_batch *built = weir_batch_builder_finish(&builder);
    *out_col = weir_column_ref(&built->cols[column]);
    weir_batch_unref(built);
    weir_batch_builder_fini(&builder);
    weir_column_unref(&fresh);
    return WEIR_OK;
}

enum weir_rc weir_reusing_projection_eval(struct weir_reusing_projection *self, const struct weir_batch *batch,
                                          struct weir_column *out_cols, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = self->calc->ctx;
    const struct weir_opspec *spec = self->calc->spec;
    enum weir_rc rc = weir_expr_prog_eval(self->progs[0], batch, ctx->now_ms, ctx->conn.mem, out_cols, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct evaluation eval = {.input = batch};
    uint32_t done = self->nplain;
    if (batch->row_kinds != NULL) {
        rc = find_retracted(self, &eval, out_cols, err);
    }
    while (rc == WEIR_OK && done < spec->u.calc.nexprs) {
        rc = eval.retracted != NULL && weir_expr_is_reusable(spec->u.calc.exprs[done])
                 ? eval_reusing(self, &eval, done, &out_cols[done], err)
                 : weir_expr_prog_eval(self->progs[done], batch, ctx->now_ms, ctx->conn.mem, &out_cols[done], err);
        done += rc == WEIR_OK;
    }
    for (uint32_t i = 0; rc != WEIR_OK && i < done; i++) {
        weir_column_unref(&out_cols[i]);
    }
    weir_batch_unref(eval.stored);
    weir_arena_reset(self->scratch);
    return rc;
}
