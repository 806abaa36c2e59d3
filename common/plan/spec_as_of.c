#include "common/plan/spec_as_of.h"

#include "common/plan/op_class.h"

static void as_of_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_as_of_spec *spec = weir_members_own(members, op, sizeof(*spec));
    for (uint32_t side = 0; side < 2; side++) {
        spec->keys[side] = weir_members_keys(members, spec->keys[side]);
        spec->time_columns[side] = weir_members_u32(members, spec->time_columns[side], WEIR_COLUMNS_MAX);
    }
}

static enum weir_rc check_as_of(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_as_of_spec *spec = op->u.own;
    if (!weir_spec_appends_matches(op) || !weir_spec_has_timestamp(op->input, spec->time_columns[0]) ||
        !weir_spec_has_timestamp(op->right_input, spec->time_columns[1])) {
        return weir_opspec_invalid(op, "its columns or times are not those of its inputs", err);
    }
    if (!weir_spec_keys_compare(op, spec->keys[0], spec->keys[1])) {
        return weir_opspec_invalid(op, "the keys of its inputs cannot be compared", err);
    }
    return WEIR_OK;
}

static void format_as_of(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_as_of_spec *spec = op->u.own;
    weir_buf_put_fmt(out, " %s", weir_schema_field(op->input, spec->time_columns[0])->name);
    weir_spec_format_keys(op->input, spec->keys[0], out);
    weir_buf_put_fmt(out, ", versions from %s", weir_schema_field(op->right_input, spec->time_columns[1])->name);
    weir_spec_format_keys(op->right_input, spec->keys[1], out);
}

const struct weir_op_class weir_as_of_class = {
    .inputs = WEIR_INPUTS_TWO,
    .level = WEIR_LEVEL_0_3,
    .members = as_of_members,
    .check = check_as_of,
    .format = format_as_of,
};
