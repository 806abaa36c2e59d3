#include "common/plan/spec_recall.h"

#include "common/plan/op_class.h"

static void recall_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_recall_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->keys = weir_members_keys(members, spec->keys);
    spec->has_identity = weir_members_bool(members, spec->has_identity);
    spec->identity = weir_members_columns(members, spec->identity, &spec->nidentity);
}

static enum weir_rc check_recall(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_recall_spec *spec = op->u.own;
    if (!weir_spec_same_types(op->input, op->output) || !weir_spec_has_keys(op->input, spec->keys) ||
        !weir_spec_has_columns(op->input, spec->identity, spec->nidentity)) {
        return weir_opspec_invalid(op, "its columns or keys are not those of its input", err);
    }
    return WEIR_OK;
}

static void format_recall(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_recall_spec *spec = op->u.own;
    weir_spec_format_keys(op->input, spec->keys, out);
}

const struct weir_op_class weir_recall_class = {
    .level = WEIR_LEVEL_0_2,
    .members = recall_members,
    .check = check_recall,
    .format = format_recall,
};
