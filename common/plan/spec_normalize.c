#include "common/plan/spec_normalize.h"

#include "common/plan/op_class.h"

static void normalize_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_normalize_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->keys = weir_members_keys(members, spec->keys);
    spec->is_view = weir_members_bool(members, spec->is_view);
    spec->counts_rows = weir_members_bool(members, spec->counts_rows);
}

static enum weir_rc check_normalize(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_normalize_spec *spec = op->u.own;
    if (!weir_spec_same_types(op->input, op->output) || !weir_spec_has_keys(op->input, spec->keys)) {
        return weir_opspec_invalid(op, "its columns or keys are not those of its input", err);
    }
    return WEIR_OK;
}

static void format_normalize(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_normalize_spec *spec = op->u.own;
    weir_spec_format_keys(op->input, spec->keys, out);
}

const struct weir_op_class weir_normalize_class = {
    .level = WEIR_LEVEL_0_3,
    .members = normalize_members,
    .check = check_normalize,
    .format = format_normalize,
};
