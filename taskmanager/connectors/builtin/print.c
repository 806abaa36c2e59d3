/*
 * The sink "print": rows as lines on standard output, as Flink's print connector writes them:
 *
 *     +I[a, 1, null]              one subtask, no identifier
 *     prefix> -U[a, 1, null]      one subtask
 *     prefix:2> +U[a, 1, null]    the second of several subtasks; without identifier "2> "
 *
 * At least once: a checkpoint waits until the rows before it are written out, so that none is lost; the rows behind the last checkpoint are
 * printed again after a failure, since a line printed cannot be taken back. There is no state.
 */
#include "taskmanager/io/conn_registry.h"

#include "common/catalog/connector_desc.h"
#include "common/data/nested.h"
#include "taskmanager/formats/fmt_java.h"
#include "taskmanager/io/std_writer.h"

struct print {
    struct weir_sink base;
    struct weir_std_writer writer;
    char *prefix;
    struct weir_nested_style style;
};

static const struct weir_sink_vtable print_sink;

static void put_as_cast(const struct weir_value *value, struct weir_buf *out)
{
    if (value->is_null) {
        weir_buf_put_str(out, "null");
    } else {
        weir_value_format(value, out);
    }
}

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    (void)err;
    struct print *print = weir_calloc(1, sizeof(*print));
    const char *identifier = weir_table_option(ctx->table, "print-identifier");
    bool named = identifier != NULL && identifier[0] != '\0';
    bool as_flink = weir_connector_option_is(ctx->table, "print-form", "flink");
    print->style = (struct weir_nested_style){"+I[", "]", as_flink ? weir_fmt_java_write : put_as_cast};
    print->base.vtable = &print_sink;
    weir_std_writer_init(&print->writer, ctx, weir_connector_flag(ctx->table, "standard-error") ? stderr : stdout);
    print->prefix = ctx->parallelism > 1 ? weir_strfmt("%s%s%u> ", named ? identifier : "", named ? ":" : "", ctx->subtask + 1)
                    : named              ? weir_strfmt("%s> ", identifier)
                                         : weir_strdup("");
    *out_sink = &print->base;
    return WEIR_OK;
}

static void destroy(struct weir_sink *sink)
{
    struct print *print = (struct print *)sink;
    if (print != NULL) {
        weir_std_writer_fini(&print->writer);
        weir_free(print->prefix);
        weir_free(print);
    }
}

static void put_row(struct print *print, const struct weir_batch *batch, uint32_t row)
{
    static const char *const kinds[] = {"+I[", "-U[", "+U[", "-D["};
    const uint8_t *row_kinds = weir_batch_kinds(batch);
    struct weir_buf *out = &print->writer.out.fill;
    weir_buf_put_str(out, print->prefix);
    weir_buf_put_str(out, kinds[row_kinds == NULL ? WEIR_INSERT : row_kinds[row]]);
    for (uint32_t i = 0; i < batch->ncols; i++) {
        struct weir_value value = weir_value_get(&batch->cols[i], row);
        weir_buf_put_str(out, i > 0 ? ", " : "");
        weir_nested_format(&value, &print->style, out);
    }
    weir_buf_put_str(out, "]\n");
}

static enum weir_rc name_table(const struct print *print, enum weir_rc rc, struct weir_error *err)
{
    return rc == WEIR_OK || rc == WEIR_AGAIN ? rc : weir_error_prefix(err, "table %s", print->writer.out.ctx->table->name);
}

static enum weir_rc write_batch(struct weir_sink *sink, const struct weir_batch *batch, struct weir_error *err)
{
    struct print *print = (struct print *)sink;
    enum weir_rc rc = weir_std_writer_check_room(&print->writer, err);
    if (rc != WEIR_OK) {
        return name_table(print, rc, err);
    }
    const uint16_t *sel = weir_batch_sel(batch);
    for (uint32_t i = 0, rows = weir_batch_rows(batch); i < rows; i++) {
        put_row(print, batch, sel == NULL ? i : sel[i]);
    }
    weir_std_writer_submit(&print->writer);
    return WEIR_OK;
}

static enum weir_rc finish(struct weir_sink *sink, struct weir_error *err)
{
    struct print *print = (struct print *)sink;
    return name_table(print, weir_std_writer_flush(&print->writer, err), err);
}

static enum weir_rc prepare(struct weir_sink *sink, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    (void)checkpoint;
    (void)out;
    return finish(sink, err);
}

static const struct weir_sink_vtable print_sink = {
    .connector = "print",
    .create = create,
    .destroy = destroy,
    .write = write_batch,
    .finish = finish,
    .prepare = prepare,
};

WEIR_CONNECTOR(PRINT) = {.sink = &print_sink};
