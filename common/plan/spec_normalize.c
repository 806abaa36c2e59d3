#include "common/plan/spec_normalize.h"

#include "common/plan/op_class.h"

static void normalize_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_normalize_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->keys = weir_members_keys(members, spec->keys);
    spec->is_view = weir_members_bool(members, spec->is_view);
    spec->counts_rows = weir_members_bool(members, spec->counts_rows);
    spec->filter = weir_members_expr(members, spec->filter, op->input);
}

static enum weir_rc check_normalize(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_normalize_spec *spec = op->u.own;
    if (!weir_spec_same_types(op->input, op->output) || !weir_spec_has_keys(op->input, spec->keys)) {
        return weir_opspec_invalid(op, "its columns or keys are not those of its input", err);
    }
    if (spec->filter != NULL && (spec->filter->type.id != WEIR_TYPE_BOOLEAN || spec->counts_rows)) {
        return weir_opspec_invalid(op, "its filter is no BOOLEAN, or its rows have no key", err);
    }
    return WEIR_OK;
}

static void format_normalize(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_normalize_spec *spec = op->u.own;
    weir_spec_format_keys(op->input, spec->keys, out);
    if (spec->filter != NULL) {
        weir_buf_put_str(out, " where ");
        weir_expr_format(spec->filter, out);
    }
}

const struct weir_op_class weir_normalize_class = {
    .level = WEIR_LEVEL_0_3,
    .members = normalize_members,
    .check = check_normalize,
    .format = format_normalize,
};
