#include "common/plan/spec_window.h"

#include "common/plan/op_class.h"
#include "common/plan/spec_keys.h"

static void window_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_window_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->kind = weir_members_u32(members, spec->kind, WEIR_WINDOW_CUMULATE);
    spec->time_column = weir_members_u32(members, spec->time_column, WEIR_COLUMNS_MAX);
    spec->size_ms = weir_members_i64(members, spec->size_ms);
    spec->slide_ms = weir_members_i64(members, spec->slide_ms);
    spec->offset_ms = weir_members_i64(members, spec->offset_ms);
}

static enum weir_rc check_window(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_window_spec *spec = op->u.own;
    if (spec->kind == WEIR_WINDOW_NONE || !weir_window_length_is_valid(spec->size_ms) ||
        !weir_window_length_is_valid(spec->slide_ms) || spec->size_ms / spec->slide_ms > WEIR_WINDOW_SLICES_MAX ||
        (spec->offset_ms != 0 && !weir_window_length_is_valid(spec->offset_ms))) {
        return weir_opspec_invalid(op, "its window's size, slide or offset is not possible", err);
    }
    uint32_t count = weir_schema_count(op->input);
    bool fits = weir_spec_has_timestamp(op->input, spec->time_column) &&
                weir_schema_count(op->output) == count + WEIR_WINDOW_COLUMNS && weir_spec_has_types(op->output, 0, op->input);
    for (uint32_t i = 0; fits && i < WEIR_WINDOW_COLUMNS; i++) {
        fits = weir_spec_has_timestamp(op->output, count + i);
    }
    return fits ? WEIR_OK : weir_opspec_invalid(op, "its columns are not its input's and its window's", err);
}

static void format_window(const struct weir_opspec *op, struct weir_buf *out)
{
    weir_window_spec_format(op->u.own, op->input, out);
}

void weir_window_spec_format(const struct weir_window_spec *window, const struct weir_schema *input, struct weir_buf *out)
{
    static const char *const names[] = {
        [WEIR_WINDOW_TUMBLE] = "tumble",
        [WEIR_WINDOW_HOP] = "hop",
        [WEIR_WINDOW_CUMULATE] = "cumulate",
        [WEIR_WINDOW_SESSION] = "session",
    };
    weir_buf_put_fmt(out, " %s(%s, %lld ms", names[window->kind], weir_schema_field(input, window->time_column)->name,
                     (long long)window->size_ms);
    if (window->kind == WEIR_WINDOW_HOP || window->kind == WEIR_WINDOW_CUMULATE) {
        weir_buf_put_fmt(out, " every %lld ms", (long long)window->slide_ms);
    }
    if (window->offset_ms != 0) {
        weir_buf_put_fmt(out, " offset %lld ms", (long long)window->offset_ms);
    }
    weir_buf_put_u8(out, ')');
}

const struct weir_op_class weir_window_class = {
    .level = WEIR_LEVEL_0_2,
    .members = window_members,
    .check = check_window,
    .format = format_window,
};

bool weir_window_counts_distinct(const struct weir_window_spec *window, const struct weir_expr *call)
{
    int64_t windows = window->kind == WEIR_WINDOW_HOP && window->slide_ms > 0 ? window->size_ms / window->slide_ms : 0;
    return windows >= 1 && windows <= WEIR_HOP_COUNTED_WINDOWS_MAX && call->distinct && call->user == NULL && strcmp(call->name, "COUNT") == 0;
}
