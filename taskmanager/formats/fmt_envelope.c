#include "taskmanager/formats/fmt_envelope.h"

#include "common/json/json_plain.h"
#include "taskmanager/formats/fmt_changes.h"
#include "taskmanager/formats/fmt_json.h"
#include "taskmanager/formats/fmt_json_read.h"
#include "taskmanager/formats/fmt_json_shape.h"

struct envelope_encoder {
    struct weir_encoder base;
    const struct envelope_frame *frame;
    struct weir_table_spec table; /* as the format "json" sees it */
    struct weir_encoder *json;
    size_t ends[WEIR_BATCH_ROWS_MAX];
};

/* --- reading --- */

static bool take_value(struct weir_json *json, struct weir_slice *out_value)
{
    weir_json_skip_blank(json);
    const uint8_t *start = json->at;
    const uint8_t *after = weir_json_plain_scalar_end(start, json->end);
    if (after != NULL) {
        json->at = after;
    } else if (!weir_json_skip(json, 1)) {
        return false;
    }
    *out_value = weir_slice(start, *start == 'n' ? 0 : (size_t)(json->at - start));
    weir_json_skip_blank(json);
    return true;
}

bool weir__envelope_next_member(struct json_members *members)
{
    struct weir_json *json = &members->json;
    weir_json_skip_blank(json);
    if (!weir_json_accept(json, members->has_begun ? ',' : '{')) {
        members->has_ended = members->has_begun && weir_json_accept(json, '}');
        weir_json_skip_blank(json);
        return false;
    }
    members->has_begun = true;
    return take_value(json, &members->name) && begins_with(members->name, '"') && weir_json_accept(json, ':') &&
           take_value(json, &members->value);
}

bool weir__envelope_next_element(struct weir_json *rest, struct weir_slice *out_element)
{
    return (weir_json_accept(rest, '[') || weir_json_accept(rest, ',')) && take_value(rest, out_element);
}

struct weir_slice weir__envelope_text(struct weir_buf *scratch, struct weir_slice value)
{
    struct weir_json json = members_of(value).json;
    struct weir_json_string string;
    if (!begins_with(value, '"') || !weir_json_string(&json, &string)) {
        return value;
    }
    if (!string.escaped) {
        return string.raw;
    }
    weir_json_unescape(&string, weir_buf_reserve(scratch, string.text_len));
    return weir_slice(scratch->data, string.text_len);
}

struct weir_slice weir__envelope_find(struct weir_buf *scratch, struct weir_slice object, const char *name)
{
    for (struct json_members members = members_of(object); weir__envelope_next_member(&members);) {
        if (weir_slice_eq_str(weir__envelope_text(scratch, members.name), name)) {
            return members.value;
        }
    }
    return weir_slice(NULL, 0);
}

static struct json_shapes *shapes_of(struct json_decoder *json)
{
    json->shapes = json->shapes != NULL ? json->shapes : weir__json_shapes_create(json);
    return json->shapes;
}

bool weir__envelope_read(struct json_decoder *json, struct json_members members, const struct json_places *places)
{
    struct weir_slice whole = weir_slice(members.json.at, members.has_begun ? 0 : (size_t)(members.json.end - members.json.at));
    if (weir__json_shapes_split(shapes_of(json), whole, places)) {
        return true;
    }
    while (weir__envelope_next_member(&members)) {
        for (size_t i = 0; i < places->count; i++) {
            if (members.name.data[1] == (uint8_t)places->names[i][1] && weir_slice_eq_str(members.name, places->names[i])) {
                *places->values[i] = members.value;
            }
        }
    }
    bool is_valid = members.has_ended && members.json.at == members.json.end;
    if (is_valid && whole.len > 0) {
        weir__json_shapes_learn_envelope(json->shapes, whole, places);
    }
    return is_valid;
}

bool weir__envelope_changes_key(struct weir_buf *scratch, const struct weir_table_spec *table, struct weir_slice before,
                                struct weir_slice after)
{
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        const char *name = weir_schema_field(table->schema, table->primary_key[i])->name;
        struct weir_slice old = weir__envelope_find(scratch, before, name);
        if (old.len > 0 && !weir_slice_eq(old, weir__envelope_find(scratch, after, name))) {
            return true;
        }
    }
    return false;
}

void weir__envelope_read_time(struct weir_slice number, int64_t unit_ms, struct weir_value *value)
{
    struct weir_json json = weir_json(number);
    int64_t count = 0;
    bool is_known = number.len > 0 && weir_json_plain_integer(&json, &count);
    weir__changes_put_time(is_known, count, unit_ms, value);
}

/* Unlike the format's own `decode`, this takes the row however many bytes the builder has. */
static enum weir_rc decode_by_shape(struct json_decoder *json, struct weir_slice row, struct weir_batch_builder *builder,
                                    struct weir_error *err)
{
    uint32_t nrows = builder->nrows;
    if (weir__json_shapes_read(shapes_of(json), &row, 1, builder) == 1) {
        return WEIR_OK;
    }
    enum weir_rc rc = weir__fmt_json_decode_row(&json->base, row, builder, err);
    if (builder->nrows > nrows) {
        weir__json_shapes_learn(json->shapes, row);
    }
    return rc;
}

enum weir_rc weir__envelope_decode_row(struct weir_decoder *outer, struct weir_decoder *json, struct weir_slice row, bool marks_seen,
                                       struct weir_batch_builder *builder, struct weir_error *err)
{
    enum weir_rc rc =
        marks_seen ? weir__fmt_json_decode_row(json, row, builder, err) : decode_by_shape((struct json_decoder *)json, row, builder, err);
    outer->ignored += json->ignored;
    json->ignored = 0;
    if (json->warning != NULL) {
        outer->warning = json->warning;
        outer->warning_code = json->warning_code;
    }
    json->warning = NULL;
    weir_losses_pass_on(&json->losses, &outer->losses);
    return rc;
}

/* --- writing --- */

void weir__envelope_encoder_destroy(struct weir_encoder *encoder)
{
    struct envelope_encoder *own = (struct envelope_encoder *)encoder;
    if (own->json != NULL) {
        weir__fmt_json_encoder_destroy(own->json);
    }
    weir_free(own);
}

enum weir_rc weir__envelope_encoder_create(const struct weir_table_spec *table, const struct envelope_frame *frame,
                                           struct weir_encoder **out_encoder, struct weir_error *err)
{
    struct envelope_encoder *encoder = weir_calloc(1, sizeof(*encoder));
    encoder->base.format = weir_format_find(table->format);
    encoder->frame = frame;
    encoder->table = *table;
    encoder->table.format = "json";
    if (weir__fmt_json_encoder_create(&encoder->table, &encoder->json, err) != WEIR_OK) {
        weir__envelope_encoder_destroy(&encoder->base);
        return err->rc;
    }
    *out_encoder = &encoder->base;
    return WEIR_OK;
}

enum weir_rc weir__envelope_encode(struct weir_encoder *encoder, const struct weir_batch *batch, const char *terminator,
                                   struct weir_buf *out, size_t *ends, struct weir_error *err)
{
    struct envelope_encoder *own = (struct envelope_encoder *)encoder;
    const struct weir_batch inserts = {
        .nrows = batch->nrows, .ncols = batch->ncols, .nsel = batch->nsel, .sel = batch->sel, .schema = batch->schema, .cols = batch->cols};
    struct weir_buf rows = {0};
    enum weir_rc rc = weir__fmt_json_encode(own->json, &inserts, "", &rows, own->ends, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < weir_batch_rows(batch); i++) {
        bool adds = weir__changes_row_adds(batch, i);
        size_t start = i == 0 ? 0 : own->ends[i - 1];
        weir_buf_put_str(out, own->frame->head[adds]);
        weir_buf_put(out, rows.data + start, own->ends[i] - start);
        weir_buf_put_str(out, own->frame->tail[adds]);
        weir_buf_put_str(out, terminator);
        if (ends != NULL) {
            ends[i] = out->len;
        }
    }
    weir_buf_fini(&rows);
    return rc;
}
