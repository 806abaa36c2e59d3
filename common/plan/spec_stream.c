#include "common/plan/spec_stream.h"

#include "common/plan/op_class.h"

static bool are_elements_of(const struct weir_schema *elements, const struct weir_schema *table)
{
    uint32_t width = weir_schema_count(table);
    bool fits = weir_schema_count(elements) == width + WEIR_STREAM_COLUMNS &&
                weir_schema_field(elements, width + WEIR_STREAM_KIND)->type.id == WEIR_TYPE_TINYINT;
    for (uint32_t i = 0; fits && i < width; i++) {
        fits = weir_type_same(weir_schema_field(elements, i)->type, weir_schema_field(table, i)->type);
    }
    return fits;
}

static void from_stream_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_from_stream_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->has_changes = weir_members_bool(members, spec->has_changes);
    spec->has_event_time = weir_members_bool(members, spec->has_event_time);
    spec->event_time = weir_members_u32(members, spec->event_time, WEIR_COLUMNS_MAX);
    spec->rows_have_marks = weir_members_bool(members, spec->rows_have_marks);
}

static enum weir_rc check_from_stream(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_from_stream_spec *spec = op->u.own;
    bool fits = are_elements_of(op->input, op->output) &&
                weir_spec_has_timestamp(op->input, weir_schema_count(op->output) + WEIR_STREAM_MARK) &&
                (!spec->has_event_time || weir_spec_has_timestamp(op->output, spec->event_time));
    return fits ? WEIR_OK : weir_opspec_invalid(op, "its input is not the elements of its table", err);
}

static void format_from_stream(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_from_stream_spec *spec = op->u.own;
    if (spec->has_event_time) {
        weir_buf_put_fmt(out, " event time %s", weir_schema_field(op->output, spec->event_time)->name);
    }
}

const struct weir_op_class weir_from_stream_class = {
    .inputs = WEIR_INPUTS_MANY, /* ELEMENT-2 */
    .level = WEIR_LEVEL_0_14,
    .members = from_stream_members,
    .check = check_from_stream,
    .format = format_from_stream,
};

static void to_stream_members(struct weir_spec_members *members, struct weir_opspec *op)
{
    struct weir_to_stream_spec *spec = weir_members_own(members, op, sizeof(*spec));
    spec->passes_watermarks = weir_members_bool(members, spec->passes_watermarks);
    spec->gives_upserts = weir_members_bool(members, spec->gives_upserts);
    spec->key = weir_members_columns(members, spec->key, &spec->nkey);
}

static enum weir_rc check_to_stream(const struct weir_opspec *op, struct weir_error *err)
{
    const struct weir_to_stream_spec *spec = op->u.own;
    bool fits = are_elements_of(op->output, op->input) && weir_spec_has_columns(op->input, spec->key, spec->nkey) &&
                weir_schema_field(op->output, weir_schema_count(op->input) + WEIR_STREAM_MARK)->type.id == WEIR_TYPE_BIGINT;
    return fits ? WEIR_OK : weir_opspec_invalid(op, "its output is not the elements of its table", err);
}

static void format_to_stream(const struct weir_opspec *op, struct weir_buf *out)
{
    const struct weir_to_stream_spec *spec = op->u.own;
    if (spec->gives_upserts) {
        weir_buf_put_str(out, " upserts by ");
        weir_spec_format_columns(op->input, spec->key, spec->nkey, out);
    }
}

const struct weir_op_class weir_to_stream_class = {
    .level = WEIR_LEVEL_0_14,
    .members = to_stream_members,
    .check = check_to_stream,
    .format = format_to_stream,
};
