#include "common/plan/spec_assemble.h"

#include "common/plan/op_class.h"

static void assemble_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_assemble_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->keys[0] = weir_members_keys(members, spec->keys[0]);
    spec->keys[1] = weir_members_keys(members, spec->keys[1]);
    struct weir_assemble_arm *arms = weir_members_array(members, spec->arms, sizeof(*arms), &spec->narms, WEIR_ASSEMBLE_ARMS_MAX);
    for (uint32_t i = 0; i < spec->narms; i++) {
        arms[i].references[0] = weir_members_keys(members, arms[i].references[0]);
        arms[i].references[1] = weir_members_keys(members, arms[i].references[1]);
        arms[i].values = weir_members_schema(members, arms[i].values);
        arms[i].is_inner = weir_members_bool(members, arms[i].is_inner);
    }
    spec->arms = arms;
    spec->upserts = weir_members_bool(members, spec->upserts);
}

static enum weir_rc check_assemble(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_assemble_spec *spec = op->u.own;
    uint32_t nleft = weir_schema_count(op->input), nright = weir_schema_count(op->right_input), nvalues = 0;
    for (uint32_t i = 0; i < spec->narms; i++) {
        const struct weir_assemble_arm *arm = &spec->arms[i];
        if (arm->values == NULL || !weir_spec_has_types(op->right_input, nvalues, arm->values) ||
            !weir_spec_has_types(op->output, nleft + nvalues, arm->values) ||
            !weir_spec_keys_compare(op, arm->references[0], arm->references[1])) {
            return weir_opspec_invalid(op, "the columns of a join are not those of its inputs", err);
        }
        nvalues += weir_schema_count(arm->values);
    }
    if (nright <= nvalues || weir_schema_field(op->right_input, nright - 1)->type.id != WEIR_TYPE_BIGINT ||
        weir_schema_count(op->output) != nleft + nvalues || !weir_spec_has_types(op->output, 0, op->input) ||
        !weir_spec_keys_compare(op, spec->keys[0], spec->keys[1])) {
        return weir_opspec_invalid(op, "its columns or keys are not those of its inputs", err);
    }
    return WEIR_OK;
}

static void format_assemble(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_assemble_spec *spec = op->u.own;
    weir_spec_format_keys(op->input, spec->keys[0], out);
    for (uint32_t i = 0; i < spec->narms; i++) {
        weir_buf_put_str(out, spec->arms[i].is_inner ? ", inner on " : ", left on ");
        weir_spec_format_columns(op->input, spec->arms[i].references[0].columns, spec->arms[i].references[0].count, out);
    }
}

const struct weir_op_class weir_assemble_class = {
    .inputs = WEIR_INPUTS_TWO,
    .level = WEIR_LEVEL_0_15,
    .members = assemble_members,
    .check = check_assemble,
    .format = format_assemble,
};
