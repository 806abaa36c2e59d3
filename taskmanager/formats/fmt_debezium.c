#include "taskmanager/formats/fmt_debezium.h"

#include "common/base/assert.h"
#include "common/data/nested.h"
#include "common/data/number.h"
#include "taskmanager/formats/fmt_debezium_gaps.h"
#include "taskmanager/formats/fmt_debezium_values.h"
#include "taskmanager/formats/fmt_envelope.h"
#include "taskmanager/formats/fmt_json.h"
#include "taskmanager/formats/fmt_json_shape.h"

const struct change_complaints weir__debezium_complaints = {
    .no_deleted_row = "a delete lacks \"before\"; in PostgreSQL, set REPLICA IDENTITY FULL",
    .no_old_row = "an update lacks \"before\"; declare a PRIMARY KEY, or in PostgreSQL set REPLICA IDENTITY FULL",
    .no_new_row = "expected an object as \"after\"",
};

/* The JSON of an envelope's members. One that is missing or null is empty. */
struct envelope {
    struct weir_slice before, after, op, source, ts_ms, schema, payload;
};

struct debezium_decoder {
    struct weir_decoder base;
    struct weir_table_spec table; /* as the format "json" sees it */
    struct weir_decoder *json;
    bool has_payload;
    struct change_list changes;
    struct envelope envelope;
    struct debezium_values values;
    struct debezium_gaps gaps;
    struct weir_buf schema; /* the JSON by which the members of `json` have their meanings */
    struct weir_buf text;
    struct weir_nested_writer properties;
};

static struct weir_slice text_of(struct debezium_decoder *decoder, struct weir_slice value)
{
    return weir__envelope_text(&decoder->text, value);
}

static struct weir_slice find_member(struct debezium_decoder *decoder, struct weir_slice object, const char *name)
{
    return weir__envelope_find(&decoder->text, object, name);
}

/* --- Kafka Connect's schemas --- */

static void forget_meanings(struct json_object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        object->members[i].meaning = DEBEZIUM_UNKNOWN;
        object->members[i].has_coded_text = false;
        forget_meanings(&object->members[i].parts);
    }
}

static void describe_member(struct debezium_decoder *decoder, struct json_member *member, struct weir_slice schema);

static void describe_fields(struct debezium_decoder *decoder, struct json_object *object, struct weir_slice schema)
{
    struct weir_json fields = members_of(find_member(decoder, schema, "fields")).json;
    for (struct weir_slice field; weir__envelope_next_element(&fields, &field);) {
        struct weir_slice name = text_of(decoder, find_member(decoder, field, "field"));
        uint32_t i = 0;
        while (i < object->count && !weir_slice_eq_str(name, object->members[i].name)) {
            i++;
        }
        if (i < object->count && object->members[i].use != JSON_UNUSED) {
            describe_member(decoder, &object->members[i], field);
        }
    }
}

/* The recursion follows the column's type. */
static void describe_member(struct debezium_decoder *decoder, struct json_member *member, struct weir_slice schema)
{
    if (member->type.id == WEIR_TYPE_ROW) {
        describe_fields(decoder, &member->parts, schema);
    } else if (member->type.id == WEIR_TYPE_ARRAY) {
        describe_member(decoder, &member->parts.members[0], find_member(decoder, schema, "items"));
    } else if (weir_type_is_map(member->type.id)) {
        describe_member(decoder, &member->parts.members[0], find_member(decoder, schema, "keys"));
        describe_member(decoder, &member->parts.members[1], find_member(decoder, schema, "values"));
    } else {
        int64_t scale = 0;
        struct weir_slice given = text_of(decoder, find_member(decoder, find_member(decoder, schema, "parameters"), "scale"));
        member->scale = weir_i64_read(given, &scale) == WEIR_OK && scale == (int32_t)scale ? (int32_t)scale : INT32_MAX;
        struct weir_slice type = find_member(decoder, schema, "type");
        type = begins_with(type, '"') ? weir_slice(type.data + 1, type.len - 2) : type;
        weir__debezium_values_describe(member, text_of(decoder, find_member(decoder, schema, "name")), type);
        member->has_coded_text = member->meaning == DEBEZIUM_DECIMAL;
    }
}

/* Nearly every record has the schema of the one before it. "before" has the same as "after". */
static void take_schema(struct debezium_decoder *decoder, struct weir_slice schema)
{
    if (weir_slice_eq(schema, weir_buf_slice(&decoder->schema))) {
        return;
    }
    weir_buf_clear(&decoder->schema);
    weir_buf_put_slice(&decoder->schema, schema);
    forget_meanings(&decoder->values.json->record);
    weir__json_shapes_destroy(decoder->values.json->shapes);
    decoder->values.json->shapes = NULL;
    struct weir_json fields = members_of(find_member(decoder, schema, "fields")).json;
    for (struct weir_slice field; weir__envelope_next_element(&fields, &field);) {
        if (weir_slice_eq_str(find_member(decoder, field, "field"), "\"after\"")) {
            describe_fields(decoder, &decoder->values.json->record, field);
        }
    }
}

/* --- reading --- */

static void decoder_destroy(struct weir_decoder *base)
{
    struct debezium_decoder *decoder = (struct debezium_decoder *)base;
    if (decoder->json != NULL) {
        weir__fmt_json.decoder_destroy(decoder->json);
    }
    weir__debezium_gaps_fini(&decoder->gaps);
    weir_nested_writer_fini(&decoder->properties);
    weir_buf_fini(&decoder->text);
    weir_buf_fini(&decoder->schema);
    weir__changes_fini(&decoder->changes);
    weir_free(decoder);
}

static enum weir_rc decoder_create(const struct weir_table_spec *table, struct weir_decoder **out_decoder, struct weir_error *err)
{
    struct debezium_decoder *decoder = weir_calloc(1, sizeof(*decoder));
    decoder->base.format = &weir__fmt_debezium;
    decoder->table = *table;
    decoder->table.format = "json";
    decoder->has_payload = weir_connector_flag(table, "debezium-json.schema-include");
    weir__changes_init(&decoder->changes, table, &weir__debezium_complaints);
    const char *placeholder = weir_connector_option(table, "debezium-json.unavailable.value.placeholder");
    weir__debezium_gaps_init(&decoder->gaps, placeholder != NULL ? placeholder : "");
    if (weir__fmt_json.decoder_create(&decoder->table, &decoder->json, err) != WEIR_OK) {
        decoder_destroy(&decoder->base);
        return err->rc;
    }
    weir__debezium_values_init(&decoder->values, table, decoder->json);
    *out_decoder = &decoder->base;
    return WEIR_OK;
}

static bool read_envelope(struct debezium_decoder *decoder, struct json_members members)
{
    struct envelope *envelope = &decoder->envelope;
    static const char *const names[] = {"\"before\"", "\"after\"", "\"op\"", "\"source\"", "\"ts_ms\"", "\"schema\"", "\"payload\""};
    struct weir_slice *const places[] = {&envelope->before, &envelope->after,  &envelope->op,     &envelope->source,
                                         &envelope->ts_ms,  &envelope->schema, &envelope->payload};
    return weir__envelope_read(decoder->values.json, members, &(struct json_places){names, places, sizeof(names) / sizeof(names[0])});
}

const char *weir__debezium_read_op(struct weir_slice letter, enum change_op *out_op)
{
    switch (letter.len == 1 ? letter.data[0] : 0) {
    case 'c':
    case 'r': *out_op = CHANGE_INSERT; break;
    case 'u': *out_op = CHANGE_UPDATE; break;
    case 'd': *out_op = CHANGE_DELETE; break;
    case 't': *out_op = CHANGE_TRUNCATE; break;
    case 'm': *out_op = CHANGE_SKIP; break; /* a message that an application wrote into PostgreSQL's log */
    default: return "expected \"op\" with c, r, u or d";
    }
    return NULL;
}

/* Returns NULL, or what is wrong with the envelope. */
static const char *list_changes(struct debezium_decoder *decoder)
{
    const struct envelope *envelope = &decoder->envelope;
    struct change_event event = {.before = only_object(envelope->before), .after = only_object(envelope->after)};
    const char *problem = weir__debezium_read_op(text_of(decoder, envelope->op), &event.op);
    event.changes_key = event.op == CHANGE_UPDATE && weir__envelope_changes_key(&decoder->text, &decoder->table, event.before, event.after);
    return problem != NULL ? problem : weir__changes_add(&decoder->changes, event);
}

/* A record's schema is several times as long as its change, and need not be checked twice. */
static struct json_members pass_known_schema(struct debezium_decoder *decoder, struct weir_slice record)
{
    struct weir_slice known = weir_buf_slice(&decoder->schema);
    struct json_members members = members_of(record);
    struct weir_json *json = &members.json;
    if (!begins_with(known, '{') || !weir_json_accept_word(json, "{\"schema\":") || (size_t)(json->end - json->at) < known.len ||
        memcmp(json->at, known.data, known.len) != 0) {
        return members_of(record);
    }
    decoder->envelope.schema = weir_slice(json->at, known.len);
    json->at += known.len;
    members.has_begun = true;
    return members;
}

static const char *read_record(struct debezium_decoder *decoder, struct weir_slice record)
{
    struct envelope *envelope = &decoder->envelope;
    *envelope = (struct envelope){0};
    if (is_tombstone(record)) {
        return NULL;
    }
    if (!read_envelope(decoder, pass_known_schema(decoder, record))) {
        return "expected one JSON object with \"op\", \"before\" and \"after\"";
    }
    if (!decoder->has_payload) {
        return envelope->payload.len > 0 && envelope->op.len == 0 ? "it has a \"payload\"; set debezium-json.schema-include to true"
                                                                  : list_changes(decoder);
    }
    if (envelope->payload.len == 0) {
        return envelope->payload.data != NULL ? NULL : "it has no \"payload\"; set debezium-json.schema-include to false";
    }
    take_schema(decoder, envelope->schema);
    return read_envelope(decoder, members_of(envelope->payload)) ? list_changes(decoder) : "expected a change as \"payload\"";
}

/* (DEBEZIUM-3) Returns NULL, or what is wrong with the row. */
static const char *find_placeholder(struct debezium_decoder *decoder, struct weir_slice row)
{
    const struct json_object *record = &decoder->values.json->record;
    if (!weir__debezium_gaps_may_have_placeholder(&decoder->gaps, row)) {
        return NULL;
    }
    for (uint32_t i = 0; i < record->count; i++) {
        const char *name = record->members[i].name;
        if (record->members[i].use != JSON_UNUSED && weir__debezium_gaps_is_placeholder(&decoder->gaps, find_member(decoder, row, name))) {
            return weir__debezium_gaps_complain(&decoder->gaps, name);
        }
    }
    return NULL;
}

static enum weir_rc unwrap(struct weir_decoder *base, struct weir_slice record, struct weir_record_changes *out_changes,
                           struct weir_error *err)
{
    struct debezium_decoder *decoder = (struct debezium_decoder *)base;
    const char *problem = read_record(decoder, record);
    for (size_t i = 0; problem == NULL && i < decoder->changes.len; i++) {
        const struct weir_change *change = &decoder->changes.items[i];
        problem = weir__changes_needs_values(&decoder->changes, change) ? find_placeholder(decoder, change->row) : NULL;
    }
    return weir__changes_finish(&decoder->changes, problem, base, out_changes, err);
}

static uint32_t count_filled_members(const struct weir_decoder *base)
{
    struct weir_slice row = ((const struct debezium_decoder *)base)->envelope.before;
    uint32_t count = 0;
    for (struct json_members members = members_of(row); weir__envelope_next_member(&members);) {
        struct weir_slice value = members.value;
        count += value.len > 0 && !weir_slice_eq_str(value, "\"\"") && !weir_slice_eq_str(value, "0") &&
                 !weir_slice_eq_str(value, "0.0") && !weir_slice_eq_str(value, "false") && !weir_slice_eq_str(value, "\"AA==\"");
    }
    return count;
}

/* The builder's bytes do not stop it, since both rows of an update must enter one batch. */
static enum weir_rc decode(struct weir_decoder *base, const struct weir_slice *rows, uint32_t count,
                           struct weir_batch_builder *builder, uint32_t *out_used, struct weir_error *err)
{
    weir_assert(count == 1);
    struct debezium_decoder *decoder = (struct debezium_decoder *)base;
    uint32_t nrows = builder->nrows;
    decoder->values.doubt.rc = WEIR_OK;
    enum weir_rc rc = weir__envelope_decode_row(base, decoder->json, rows[0], false, builder, err);
    if (decoder->values.doubt.rc != WEIR_OK) { /* DEBEZIUM-2 */
        if (builder->nrows > nrows) {
            weir_batch_builder_undo_row(builder, --builder->nrows);
        }
        *err = decoder->values.doubt;
        rc = err->rc;
    }
    if (builder->nrows > nrows && !decoder->changes.has_key) {
        bool is_old = rows[0].data == decoder->envelope.before.data;
        weir__debezium_gaps_watch(&decoder->gaps, base, builder, is_old ? count_filled_members : NULL);
    }
    *out_used = rc == WEIR_OK;
    return rc;
}

static void read_properties(struct debezium_decoder *decoder, struct weir_value *value)
{
    struct json_members members = members_of(decoder->envelope.source);
    weir_nested_writer_reset(&decoder->properties);
    while (weir__envelope_next_member(&members)) {
        weir_nested_add(&decoder->properties, (struct weir_item){.bytes = text_of(decoder, members.name)});
        weir_nested_add(&decoder->properties, (struct weir_item){text_of(decoder, members.value), members.value.len == 0});
    }
    value->is_null = !members.has_begun || !weir_nested_finish(&decoder->properties, value->type, &value->u.str);
}

static void read_metadata(struct weir_decoder *base, enum weir_metadata metadata, struct weir_value *value)
{
    struct debezium_decoder *decoder = (struct debezium_decoder *)base;
    const struct envelope *envelope = &decoder->envelope;
    if (metadata == WEIR_METADATA_CHANGE_INGESTED) {
        weir__envelope_read_time(envelope->ts_ms, 1, value);
    } else if (metadata == WEIR_METADATA_CHANGE_TIMESTAMP) {
        weir__envelope_read_time(find_member(decoder, envelope->source, "ts_ms"), 1, value);
    } else if (metadata == WEIR_METADATA_CHANGE_PROPERTIES) {
        read_properties(decoder, value);
    } else {
        const char *name = metadata == WEIR_METADATA_CHANGE_DATABASE ? "db" : metadata == WEIR_METADATA_CHANGE_TABLE ? "table" : "schema";
        struct weir_slice json = metadata == WEIR_METADATA_CHANGE_SCHEMA ? envelope->schema : find_member(decoder, envelope->source, name);
        value->is_null = json.len == 0;
        value->u.str = text_of(decoder, json);
    }
}

/* --- writing --- */

static enum weir_rc encoder_create(const struct weir_table_spec *table, struct weir_encoder **out_encoder, struct weir_error *err)
{
    static const struct envelope_frame frame = {.head = {"{\"before\":", "{\"before\":null,\"after\":"},
                                                .tail = {",\"after\":null,\"op\":\"d\"}", ",\"op\":\"c\"}"}};
    return weir__envelope_encoder_create(table, &frame, out_encoder, err);
}

const struct weir_format weir__fmt_debezium = {
    .name = "debezium-json",
    .decoder_create = decoder_create,
    .decoder_destroy = decoder_destroy,
    .decode = decode,
    .unwrap = unwrap,
    .read_metadata = read_metadata,
    .encoder_create = encoder_create,
    .encoder_destroy = weir__envelope_encoder_destroy,
    .encode = weir__envelope_encode,
};
