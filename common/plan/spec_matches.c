#include "common/plan/spec_matches.h"

#include "common/plan/op_class.h"

bool weir_spec_appends_matches(const struct weir_opspec *op)
{
    uint32_t width = weir_schema_count(op->input);
    return weir_schema_count(op->output) == width + 1 && weir_spec_has_types(op->output, 0, op->input) &&
           weir_schema_field(op->output, width)->type.id == WEIR_TYPE_VARBINARY;
}

static void matches_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_matches_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->column = weir_members_u32(members, spec->column, WEIR_COLUMNS_MAX);
    spec->row = weir_members_schema(members, spec->row);
    spec->condition = weir_members_expr(members, spec->condition, op->output);
    spec->outer = weir_members_bool(members, spec->outer);
}

static enum weir_rc check_matches(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_matches_spec *spec = op->u.own;
    uint32_t width = weir_schema_count(op->input);
    if (spec->column >= width || weir_schema_field(op->input, spec->column)->type.id != WEIR_TYPE_VARBINARY) {
        return weir_opspec_invalid(op, "its input has no column of matches", err);
    }
    if (spec->row == NULL || weir_schema_count(op->output) != width + weir_schema_count(spec->row) ||
        !weir_spec_has_types(op->output, 0, op->input) || !weir_spec_has_types(op->output, width, spec->row)) {
        return weir_opspec_invalid(op, "its columns are not those of its input and its matches", err);
    }
    if (spec->condition != NULL && spec->condition->type.id != WEIR_TYPE_BOOLEAN) {
        return weir_opspec_invalid(op, "its condition is not BOOLEAN", err);
    }
    return WEIR_OK;
}

static void format_matches(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_matches_spec *spec = op->u.own;
    weir_buf_put_str(out, spec->outer ? " left" : " inner");
    if (spec->condition != NULL) {
        weir_buf_put_str(out, " where ");
        weir_expr_format(spec->condition, out);
    }
}

const struct weir_op_class weir_matches_class = {
    .level = WEIR_LEVEL_0_3,
    .members = matches_members,
    .check = check_matches,
    .format = format_matches,
};
