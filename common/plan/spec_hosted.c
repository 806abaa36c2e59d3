#include "common/plan/spec_hosted.h"

#include "common/plan/op_class.h"

const struct weir_field weir_hosted_fields[WEIR_HOSTED_FIXED_COLUMNS] = {
    [WEIR_HOSTED_PORT] = {"port", {.id = WEIR_TYPE_INT}},
    [WEIR_HOSTED_TARGET] = {"target", {.id = WEIR_TYPE_INT}},
    [WEIR_HOSTED_DATA] = {"data", {.id = WEIR_TYPE_VARBINARY, .length = WEIR_LENGTH_MAX}},
};

static void hosted_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_hosted_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->call = weir_members_user_call(members, spec->call);
    spec->source = weir_members_u32(members, spec->source, WEIR_HOSTED_UNBOUNDED_SOURCE);
    spec->has_union_state = weir_members_bool(members, spec->has_union_state);
    spec->commits = weir_members_bool(members, spec->commits);
    struct weir_hosted_state *states = weir_members_array(members, spec->states, sizeof(*states), &spec->nstates, WEIR_HOSTED_STATES_MAX);
    for (uint32_t i = 0; i < spec->nstates; i++) {
        states[i].id = weir_members_text(members, states[i].id);
        states[i].name = weir_members_text(members, states[i].name);
    }
    spec->states = states;
}

static bool is_data_only(const struct weir_schema *schema)
{
    return weir_schema_count(schema) == 1 && weir_type_same(weir_schema_field(schema, 0)->type, weir_hosted_fields[WEIR_HOSTED_DATA].type);
}

static bool output_fits(const struct weir_opspec *op, const struct weir_type_parts *result)
{
    bool fits = result->count >= WEIR_HOSTED_FIXED_COLUMNS && weir_schema_count(op->output) == result->count;
    for (uint32_t i = 0; fits && i < result->count; i++) {
        struct weir_type type = result->fields[i].type;
        fits = weir_type_same(weir_schema_field(op->output, i)->type, type) &&
               (i >= WEIR_HOSTED_FIXED_COLUMNS || weir_type_same(weir_hosted_fields[i].type, type));
    }
    return fits;
}

static enum weir_rc check_hosted(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_hosted_spec *spec = op->u.own;
    if (spec->call == NULL || spec->call->description.kind != WEIR_FUNCTION_CHAIN) {
        return weir_opspec_invalid(op, "it runs no chain", err);
    }
    if (op->tag == WEIR_OP_HOSTED && (!is_data_only(op->input) || spec->source != WEIR_HOSTED_NO_SOURCE)) {
        return weir_opspec_invalid(op, "its input is not the data of other chains", err);
    }
    for (uint32_t i = 0; i < spec->nstates; i++) {
        if (spec->states[i].id == NULL || spec->states[i].name == NULL) {
            return weir_opspec_invalid(op, "one of its states has no id or no name", err);
        }
    }
    return output_fits(op, spec->call->description.result.parts) ? WEIR_OK
                                                                 : weir_opspec_invalid(op, "its output is not that of a chain", err);
}

static void format_hosted(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_hosted_spec *spec = op->u.own;
    weir_buf_put_fmt(out, " %s", spec->call->def.name);
}

const struct weir_op_class weir_hosted_class = {
    .inputs = WEIR_INPUTS_MANY,
    .level = WEIR_LEVEL_0_14,
    .members = hosted_members,
    .check = check_hosted,
    .format = format_hosted,
};

const struct weir_op_class weir_hosted_head_class = {
    .level = WEIR_LEVEL_0_14,
    .members = hosted_members,
    .check = check_hosted,
    .format = format_hosted,
};
