/* The classes of LOCAL_AGG, which aggregates in front of a shuffle, WINDOW_AGG, SESSION_AGG and GROUP_AGG. */
#include "common/expr/agg.h"
#include "common/plan/agg_partial.h"
#include "common/plan/op_class.h"
#include "common/plan/spec_window.h"

static void agg_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    op->u.agg.retracts = weir_members_bool(members, op->u.agg.retracts);
    op->u.agg.upserts = weir_members_bool(members, op->u.agg.upserts);
    op->u.agg.expiry.applies = weir_members_bool(members, op->u.agg.expiry.applies);
    op->u.agg.expiry.column = weir_members_u32(members, op->u.agg.expiry.column, WEIR_COLUMNS_MAX);
    op->u.agg.expiry.offset_ms = weir_members_i64(members, op->u.agg.expiry.offset_ms);
    op->u.agg.packs_values = weir_members_bool(members, op->u.agg.packs_values);
}

static bool can_expire(const struct weir_opspec *op)
{
    struct weir_group_expiry expiry = op->u.agg.expiry;
    return op->tag == WEIR_OP_GROUP_AGG && !op->u.agg.partial && op->state_ttl_ms[0] == 0 &&
           weir_spec_has_timestamp(op->u.agg.raw_input, expiry.column) && expiry.offset_ms > INT64_MIN / 2 &&
           expiry.offset_ms < INT64_MAX / 2;
}

static bool merges_accumulators(const struct weir_opspec *op, const struct weir_expr *call)
{
    return op->tag == WEIR_OP_LOCAL_AGG || op->tag == WEIR_OP_SESSION_AGG || op->u.agg.partial ||
           (op->u.agg.window.kind == WEIR_WINDOW_HOP && (op->u.agg.retracts || !weir_window_counts_distinct(&op->u.agg.window, call)));
}

static enum weir_rc check_window(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_window_spec *window = &op->u.agg.window;
    if (!weir_window_length_is_valid(window->size_ms) || window->slide_ms <= 0 || window->slide_ms > window->size_ms ||
        (window->kind == WEIR_WINDOW_TUMBLE && window->slide_ms != window->size_ms) ||
        (window->kind == WEIR_WINDOW_CUMULATE && window->size_ms % window->slide_ms != 0)) {
        return weir_opspec_invalid(op, "its window's size or slide is not possible", err);
    }
    if (window->size_ms / weir_window_slice_ms(window) > WEIR_WINDOW_SLICES_MAX) {
        return weir_opspec_invalid(op, "its window has too many slices", err);
    }
    if (!weir_spec_has_timestamp(op->u.agg.raw_input, window->time_column)) {
        return weir_opspec_invalid(op, "its window's time column is not a timestamp", err);
    }
    return WEIR_OK;
}

static enum weir_rc check_agg_schemas(const struct weir_opspec *op, struct weir_error *err)
{
    struct weir_schema *partial = NULL;
    struct weir_schema *output = NULL;
    bool windowed = op->u.agg.window.kind != WEIR_WINDOW_NONE;
    const struct weir_schema *raw = op->u.agg.raw_input;
    enum weir_rc rc = weir_agg_partial_schema(raw, op->u.agg.keys, op->u.agg.nkeys, windowed, &partial, err);
    if (rc != WEIR_OK) {
        goto out;
    }
    rc = weir_agg_output_schema(raw, op->u.agg.keys, op->u.agg.nkeys, op->u.agg.calls, op->u.agg.ncalls, windowed, &output, err);
    if (rc != WEIR_OK) {
        goto out;
    }
    bool local = op->tag == WEIR_OP_LOCAL_AGG;
    if (!weir_schema_same(op->input, op->u.agg.partial ? partial : raw) || (local && op->u.agg.partial)) {
        rc = weir_opspec_invalid(op, "its input is not what it aggregates", err);
    } else if (!weir_schema_same(op->output, local ? partial : output)) {
        rc = weir_opspec_invalid(op, "its output columns are not its keys and aggregates", err);
    }
out:
    weir_schema_unref(output);
    weir_schema_unref(partial);
    return rc;
}

static enum weir_rc check_agg(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_schema *raw = op->u.agg.raw_input;
    if (raw == NULL || (op->u.agg.ncalls == 0 && op->u.agg.nkeys == 0 && op->u.agg.window.kind == WEIR_WINDOW_NONE)) {
        return weir_opspec_invalid(op, "it aggregates nothing", err);
    }
    bool windowed = op->u.agg.window.kind != WEIR_WINDOW_NONE;
    bool sessions = op->u.agg.window.kind == WEIR_WINDOW_SESSION;
    if ((op->tag == WEIR_OP_WINDOW_AGG && !windowed) || (op->tag == WEIR_OP_GROUP_AGG && windowed) ||
        (op->tag == WEIR_OP_SESSION_AGG) != sessions || (sessions && (op->u.agg.partial || op->u.agg.retracts))) {
        return weir_opspec_invalid(op, "its window does not go with its kind", err);
    }
    for (uint32_t i = 0; i < op->u.agg.nkeys; i++) {
        if (op->u.agg.keys[i] >= weir_schema_count(raw)) {
            return weir_opspec_invalid(op, "a key is not a column of its input", err);
        }
    }
    for (uint32_t i = 0; i < op->u.agg.ncalls; i++) {
        const struct weir_agg_call *call = &op->u.agg.calls[i];
        if (call->name == NULL || call->name[0] == '\0' || call->expr == NULL || call->expr->kind != WEIR_EXPR_AGG) {
            return weir_opspec_invalid(op, "one of its aggregates is not an aggregate", err);
        }
        if (weir_agg_keeps_values(call->expr, op->u.agg.retracts) &&
            (merges_accumulators(op, call->expr) || call->expr->nargs == 0 || call->expr->args[0]->kind != WEIR_EXPR_COLUMN)) {
            return weir_opspec_invalid(op, "it cannot keep the values that one of its aggregates needs", err);
        }
    }
    if (op->u.agg.expiry.applies && !can_expire(op)) {
        return weir_opspec_invalid(op, "its groups cannot expire", err);
    }
    if (windowed) {
        enum weir_rc rc = check_window(op, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    return check_agg_schemas(op, err);
}

static void format_agg(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_window_spec *window = &op->u.agg.window;
    if (window->kind != WEIR_WINDOW_NONE) {
        weir_window_spec_format(window, op->u.agg.raw_input, out);
    }
    weir_buf_put_str(out, " by ");
    weir_spec_format_columns(op->u.agg.raw_input, op->u.agg.keys, op->u.agg.nkeys, out);
    for (uint32_t i = 0; i < op->u.agg.ncalls; i++) {
        weir_buf_put_str(out, i == 0 ? " " : ", ");
        weir_expr_format(op->u.agg.calls[i].expr, out);
        weir_buf_put_fmt(out, " AS %s", op->u.agg.calls[i].name);
    }
    weir_buf_put_str(out, op->u.agg.partial ? " from partials" : "");
}

const struct weir_op_class weir_local_agg_class = {
    .level = WEIR_LEVEL_0_1,
    .members = agg_members,
    .check = check_agg,
    .format = format_agg,
};

const struct weir_op_class weir_window_agg_class = {
    .level = WEIR_LEVEL_0_1,
    .members = agg_members,
    .check = check_agg,
    .format = format_agg,
};

const struct weir_op_class weir_session_agg_class = {
    .level = WEIR_LEVEL_0_2,
    .members = agg_members,
    .check = check_agg,
    .format = format_agg,
};

const struct weir_op_class weir_group_agg_class = {
    .level = WEIR_LEVEL_0_1,
    .members = agg_members,
    .check = check_agg,
    .format = format_agg,
};
