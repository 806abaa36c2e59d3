#include "taskmanager/formats/fmt_binlog.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/catalog/changelog_table.h"
#include "common/data/number.h"
#include "common/plan/warning_codes.h"
#include "taskmanager/formats/fmt_changes.h"
#include "taskmanager/formats/fmt_envelope.h"
#include "taskmanager/formats/fmt_json.h"
#include "taskmanager/formats/fmt_json_read.h"

enum { SHOWN_MAX = 64 };

struct event_type {
    const char *name;
    enum change_op op;
    bool drops_rows;
};

struct dialect {
    const struct event_type *types; /* the last has no name */
    bool has_lists;                 /* of rows, in `data` and `old` */
    int64_t ts_unit_ms;
    const char *key_member;
    struct change_complaints complaints;
    struct envelope_frame frame;
};

/* INIT is a row of a first full copy, and TIDB_WATERMARK a heartbeat, of other tools that write this format. */
static const struct event_type canal_types[] = {
    {"INSERT", CHANGE_INSERT, false},
    {"UPDATE", CHANGE_UPDATE, false},
    {"DELETE", CHANGE_DELETE, false},
    {"INIT", CHANGE_INSERT, false},
    {"TRUNCATE", CHANGE_TRUNCATE, false},
    {"ERASE", CHANGE_SKIP, true},
    {"CREATE", CHANGE_SKIP, false},
    {"ALTER", CHANGE_SKIP, false},
    {"RENAME", CHANGE_SKIP, false},
    {"CINDEX", CHANGE_SKIP, false},
    {"DINDEX", CHANGE_SKIP, false},
    {"QUERY", CHANGE_SKIP, false},
    {"GTID", CHANGE_SKIP, false},
    {"MHEARTBEAT", CHANGE_SKIP, false},
    {"TIDB_WATERMARK", CHANGE_SKIP, false},
    {"XACOMMIT", CHANGE_SKIP, false},
    {0},
};

static const struct event_type maxwell_types[] = {
    {"insert", CHANGE_INSERT, false},        {"update", CHANGE_UPDATE, false},
    {"delete", CHANGE_DELETE, false},        {"bootstrap-insert", CHANGE_INSERT, false},
    {"bootstrap-start", CHANGE_SKIP, false}, {"bootstrap-complete", CHANGE_SKIP, false},
    {"table-create", CHANGE_SKIP, false},    {"table-alter", CHANGE_SKIP, false},
    {"table-drop", CHANGE_SKIP, true},       {"database-create", CHANGE_SKIP, false},
    {"database-alter", CHANGE_SKIP, false},  {"database-drop", CHANGE_SKIP, true},
    {"heartbeat", CHANGE_SKIP, false},       {0},
};

static const struct dialect canal = {
    .types = canal_types,
    .has_lists = true,
    .ts_unit_ms = 1,
    .key_member = "\"pkNames\"",
    .complaints = {"expected a list of objects as \"data\"",
                   "an update lacks an object in \"old\" for each one in \"data\"; declare a PRIMARY KEY, or set binlog_row_image to FULL",
                   "expected a list of objects as \"data\""},
    .frame = {.head = {"{\"data\":[", "{\"data\":["}, .tail = {"],\"type\":\"DELETE\"}", "],\"type\":\"INSERT\"}"}},
};

static const struct dialect maxwell = {
    .types = maxwell_types,
    .ts_unit_ms = 1000,
    .key_member = "\"primary_key_columns\"",
    .complaints = {"expected an object as \"data\"", "an update lacks \"old\"; declare a PRIMARY KEY, or set binlog_row_image to FULL",
                   "expected an object as \"data\""},
    .frame = {.head = {"{\"data\":", "{\"data\":"}, .tail = {",\"type\":\"delete\"}", ",\"type\":\"insert\"}"}},
};

/* The JSON of an envelope's members. One that is missing or null is empty. */
struct envelope {
    struct weir_slice type, data, old, names[WEIR_CHANGELOG_FILTERS], ts, es, sql_types, key;
};

/* Chooses records by their database or their table. */
struct filter {
    struct weir_grok *pattern; /* NULL: all are taken */
    struct weir_buf name;      /* as JSON, of the last record with rows or with a pattern */
    bool is_taken;
};

struct binlog_decoder {
    struct weir_decoder base;
    const struct dialect *dialect;
    struct weir_table_spec table; /* as the format "json" sees it */
    struct json_decoder *json;
    struct change_list changes;
    struct envelope envelope;
    enum change_op op;
    struct filter filters[WEIR_CHANGELOG_FILTERS];
    bool *had_column;        /* for each member of the decoder's record: an earlier row had it */
    struct weir_arena *olds; /* the whole old rows of the present record */
    struct weir_buf text;
    struct weir_nested_writer metadata;
    struct weir_error problem, warning;
    bool told_of_tables, told_of_columns;
};

static int shown(struct weir_slice text)
{
    return text.len < SHOWN_MAX ? (int)text.len : SHOWN_MAX;
}

/* --- values --- */

/* Canal writes each byte as the character with that number. False: there is another character. */
static bool put_latin1_as_base64(struct weir_slice text, struct weir_buf *out)
{
    struct weir_buf bytes = {0};
    size_t at = 0;
    for (; at < text.len && text.data[at] <= 0xc3; at++) {
        uint8_t first = text.data[at];
        weir_buf_put_u8(&bytes, (uint8_t)(first < 0x80 ? first : (first << 6) | (text.data[++at] & 0x3f)));
    }
    weir_buf_put_u8(out, '"');
    uint8_t *start = weir_buf_reserve(out, 2 * bytes.len + 4);
    out->len += (size_t)(weir_base64_write(start, weir_buf_slice(&bytes)) - start);
    weir_buf_put_u8(out, '"');
    weir_buf_fini(&bytes);
    return at == text.len;
}

/* MySQL's BOOLEAN is a number. Bytes are base64, except in the records of Canal itself, which unlike
 * those of Flink and Weir list the columns' types. */
static enum outcome translate(void *ctx, struct weir_json *json, const struct json_member *member, struct weir_buf *out)
{
    struct binlog_decoder *decoder = ctx;
    bool is_latin1 = member->type.id == WEIR_TYPE_VARBINARY && decoder->envelope.sql_types.len > 0 && next_is(json, '"');
    struct weir_json behind = *json;
    if ((!is_latin1 && member->type.id != WEIR_TYPE_BOOLEAN) || !weir_json_skip(&behind, 1)) {
        return FINE;
    }
    struct weir_slice text = weir__envelope_text(&decoder->text, weir_slice(json->at, (size_t)(behind.at - json->at)));
    if (is_latin1 && !put_latin1_as_base64(text, out)) {
        return unfit(json, "expected bytes, which Canal writes as the characters up to U+00FF");
    }
    if (!is_latin1 && (weir_slice_eq_str(text, "0") || weir_slice_eq_str(text, "1"))) {
        weir_buf_put_str(out, text.data[0] == '1' ? "true" : "false");
    }
    json->at = out->len > 0 ? behind.at : json->at;
    return FINE;
}

/* --- events --- */

/* (BINLOG-1) Of a repeated key, the format "json" takes the last value. */
static struct weir_slice complete_old_row(struct binlog_decoder *decoder, struct weir_slice row, struct weir_slice old)
{
    struct json_members of_row = members_of(row), of_old = members_of(old);
    if (row.data == NULL || old.data == NULL || !weir__envelope_next_member(&of_row)) {
        return old;
    }
    if (!weir__envelope_next_member(&of_old)) {
        return row;
    }
    uint8_t *whole = weir_arena_alloc(decoder->olds, row.len + old.len - 1);
    memcpy(whole, row.data, row.len - 1);
    memcpy(whole + row.len - 1, old.data, old.len);
    whole[row.len - 1] = ',';
    return weir_slice(whole, row.len + old.len - 1);
}

static const char *add_row(struct binlog_decoder *decoder, struct weir_slice data, struct weir_slice old)
{
    struct change_event event = {.op = decoder->op, .before = only_object(data), .after = only_object(data)};
    if (event.op == CHANGE_UPDATE) {
        event.changes_key = weir__envelope_changes_key(&decoder->text, &decoder->table, old, data);
        bool needs_old = event.changes_key || !decoder->changes.has_key;
        event.before = needs_old ? complete_old_row(decoder, event.after, only_object(old)) : weir_slice(NULL, 0);
    }
    return weir__changes_add(&decoder->changes, event);
}

static size_t count_elements(struct weir_slice list)
{
    size_t count = 0;
    struct weir_json rest = members_of(list).json;
    for (struct weir_slice element; weir__envelope_next_element(&rest, &element);) {
        count++;
    }
    return count;
}

/* Canal leaves a row out of `old` if nothing in it has changed. The others can then not be paired,
 * which does no harm only if the rows are upserts and no key has changed. */
static const char *add_rows(struct binlog_decoder *decoder)
{
    const struct envelope *envelope = &decoder->envelope;
    struct weir_json rows = members_of(envelope->data).json, olds = members_of(envelope->old).json;
    struct weir_slice row, old;
    if (!begins_with(envelope->data, '[')) {
        return decoder->dialect->complaints.no_new_row;
    }
    bool is_paired = decoder->op == CHANGE_UPDATE && count_elements(envelope->data) == count_elements(envelope->old);
    while (decoder->op == CHANGE_UPDATE && !is_paired && weir__envelope_next_element(&olds, &old)) {
        if (weir__envelope_changes_key(&decoder->text, &decoder->table, old, weir_slice(NULL, 0))) {
            return "an update changes a key, and \"old\" does not have one object for each in \"data\"";
        }
    }
    const char *problem = NULL;
    while (problem == NULL && weir__envelope_next_element(&rows, &row)) {
        problem = add_row(decoder, row, is_paired && weir__envelope_next_element(&olds, &old) ? old : weir_slice(NULL, 0));
    }
    return problem;
}

/* Returns NULL, or why the record cannot be judged. A record about a whole database has no table. */
static const char *apply_filters(struct binlog_decoder *decoder, bool has_rows, bool *out_is_taken)
{
    *out_is_taken = true;
    for (size_t i = 0; i < WEIR_CHANGELOG_FILTERS && *out_is_taken; i++) {
        struct filter *filter = &decoder->filters[i];
        struct weir_slice name = decoder->envelope.names[i];
        if (filter->pattern == NULL || (name.len == 0 && !has_rows)) {
            continue;
        }
        if (name.len == 0 || !weir_slice_eq(name, weir_buf_slice(&filter->name))) {
            enum weir_rc rc = name.len == 0 ? WEIR_DATA : weir_grok_match(filter->pattern, weir__envelope_text(&decoder->text, name));
            if (rc != WEIR_OK && rc != WEIR_NOT_FOUND) {
                return "it has no \"database\" or \"table\" that the option database.include or table.include can be matched with";
            }
            filter->is_taken = rc == WEIR_OK;
            weir_buf_clear(&filter->name);
            weir_buf_put_slice(&filter->name, name);
        }
        *out_is_taken = filter->is_taken;
    }
    return NULL;
}

/* (BINLOG-3) */
static void watch_names(struct binlog_decoder *decoder)
{
    static const char *const kinds[WEIR_CHANGELOG_FILTERS] = {"database", "table"};
    for (size_t i = 0; i < WEIR_CHANGELOG_FILTERS && !decoder->told_of_tables; i++) {
        struct filter *filter = &decoder->filters[i];
        struct weir_slice name = decoder->envelope.names[i], first = weir_buf_slice(&filter->name);
        if (filter->pattern == NULL && first.len == 0) {
            weir_buf_put_slice(&filter->name, name);
        } else if (filter->pattern == NULL && name.len > 0 && !weir_slice_eq(name, first)) {
            (void)weir_error_set(&decoder->warning, WEIR_DATA,
                                 "it mixes the rows of the %ss %.*s and %.*s; say which are meant with "
                                 "the option %s.%s.include",
                                 kinds[i], shown(first), (const char *)first.data, shown(name), (const char *)name.data,
                                 decoder->base.format->name, kinds[i]);
            decoder->base.warning_code = WEIR_WARN_CHANGELOG_MIXES_TABLES;
            decoder->base.warning = decoder->warning.text;
            decoder->told_of_tables = true;
        }
    }
}

static bool read_envelope(struct binlog_decoder *decoder, struct weir_slice record)
{
    struct envelope *envelope = &decoder->envelope;
    const char *const names[] = {
        "\"type\"", "\"data\"", "\"old\"", "\"database\"", "\"table\"", "\"ts\"", "\"es\"", "\"sqlType\"", decoder->dialect->key_member};
    struct weir_slice *const places[] = {&envelope->type, &envelope->data, &envelope->old,       &envelope->names[0], &envelope->names[1],
                                         &envelope->ts,   &envelope->es,   &envelope->sql_types, &envelope->key};
    return weir__envelope_read(decoder->json, members_of(record), &(struct json_places){names, places, sizeof(names) / sizeof(names[0])});
}

/* Returns NULL, or what is wrong with the record. */
static const char *list_changes(struct binlog_decoder *decoder, struct weir_slice record)
{
    const struct envelope *envelope = &decoder->envelope;
    if (!read_envelope(decoder, record) || !begins_with(envelope->type, '"')) {
        return "expected one JSON object with \"type\" and \"data\"";
    }
    const struct event_type *type = decoder->dialect->types;
    while (type->name != NULL && !weir_slice_eq_str(weir__envelope_text(&decoder->text, envelope->type), type->name)) {
        type++;
    }
    bool is_taken = false;
    const char *problem = apply_filters(decoder, type->op != CHANGE_SKIP, &is_taken);
    if (problem != NULL || !is_taken) {
        return problem;
    }
    if (type->name == NULL) {
        (void)weir_error_set(&decoder->problem, WEIR_DATA, "the type %.*s is not known; expected %s, %s or %s", shown(envelope->type),
                             (const char *)envelope->type.data, decoder->dialect->types[0].name, decoder->dialect->types[1].name,
                             decoder->dialect->types[2].name);
        return decoder->problem.text;
    }
    if (type->drops_rows) { /* BINLOG-2 */
        decoder->base.warning_code = WEIR_WARN_CHANGELOG_INCOMPLETE;
        decoder->base.warning = "a table was dropped in the database, but its rows stay in the result";
    }
    decoder->op = type->op;
    if (type->op == CHANGE_SKIP || type->op == CHANGE_TRUNCATE) {
        return weir__changes_add(&decoder->changes, (struct change_event){.op = type->op});
    }
    watch_names(decoder);
    return decoder->dialect->has_lists ? add_rows(decoder) : add_row(decoder, envelope->data, envelope->old);
}

static enum weir_rc unwrap(struct weir_decoder *base, struct weir_slice record, struct weir_record_changes *out_changes,
                           struct weir_error *err)
{
    struct binlog_decoder *decoder = (struct binlog_decoder *)base;
    decoder->envelope = (struct envelope){0};
    weir_arena_reset(decoder->olds);
    return weir__changes_finish(&decoder->changes, is_tombstone(record) ? NULL : list_changes(decoder, record), base, out_changes, err);
}

/* --- rows --- */

/* With a minimal binlog, an update has only the columns that it changes, and a delete only the key.
 * A column that was dropped looks the same, so the job only warns. */
static void watch_columns(struct binlog_decoder *decoder)
{
    const struct json_object *record = &decoder->json->record;
    bool needs_all = decoder->op == CHANGE_UPDATE || (decoder->op == CHANGE_DELETE && !decoder->changes.has_key);
    for (uint32_t i = 0; i < record->count && !decoder->told_of_columns; i++) {
        if (record->members[i].seen == record->visit) {
            decoder->had_column[i] = true;
        } else if (needs_all && decoder->had_column[i] && record->members[i].use != JSON_UNUSED) {
            (void)weir_error_set(&decoder->warning, WEIR_DATA,
                                 "an update or delete lacks \"%s\", which earlier rows had, so it is read "
                                 "as NULL; set binlog_row_image to FULL, and let the producer write NULLs",
                                 record->members[i].name);
            decoder->base.warning_code = WEIR_WARN_CHANGELOG_INCOMPLETE;
            decoder->base.warning = decoder->warning.text;
            decoder->told_of_columns = true;
        }
    }
}

static enum weir_rc decode(struct weir_decoder *base, const struct weir_slice *rows, uint32_t count, struct weir_batch_builder *builder,
                           uint32_t *out_used, struct weir_error *err)
{
    weir_assert(count == 1);
    struct binlog_decoder *decoder = (struct binlog_decoder *)base;
    uint32_t nrows = builder->nrows;
    enum weir_rc rc = weir__envelope_decode_row(base, &decoder->json->base, rows[0], !decoder->told_of_columns, builder, err);
    if (builder->nrows > nrows) {
        watch_columns(decoder);
    }
    *out_used = rc == WEIR_OK;
    return rc;
}

/* --- metadata --- */

static void read_key_names(struct binlog_decoder *decoder, struct weir_value *value)
{
    struct weir_json rest = members_of(decoder->envelope.key).json;
    for (struct weir_slice name; weir__envelope_next_element(&rest, &name);) {
        weir_nested_add(&decoder->metadata, (struct weir_item){weir__envelope_text(&decoder->text, name), name.len == 0});
    }
    value->is_null = !begins_with(decoder->envelope.key, '[') || !weir_nested_finish(&decoder->metadata, value->type, &value->u.str);
}

static void read_sql_types(struct binlog_decoder *decoder, struct weir_value *value)
{
    struct json_members members = members_of(decoder->envelope.sql_types);
    while (weir__envelope_next_member(&members)) {
        struct weir_value code = {.type = weir_type_of(WEIR_TYPE_INT)};
        code.is_null = weir_i64_read(members.value, &code.u.i64) != WEIR_OK || code.u.i64 != (int32_t)code.u.i64;
        weir_nested_add(&decoder->metadata, (struct weir_item){.bytes = weir__envelope_text(&decoder->text, members.name)});
        weir_nested_add_value(&decoder->metadata, &code);
    }
    value->is_null = !members.has_begun || !weir_nested_finish(&decoder->metadata, value->type, &value->u.str);
}

static void read_metadata(struct weir_decoder *base, enum weir_metadata metadata, struct weir_value *value)
{
    struct binlog_decoder *decoder = (struct binlog_decoder *)base;
    const struct envelope *envelope = &decoder->envelope;
    weir_nested_writer_reset(&decoder->metadata);
    if (metadata == WEIR_METADATA_CHANGE_INGESTED) {
        weir__envelope_read_time(envelope->ts, decoder->dialect->ts_unit_ms, value);
    } else if (metadata == WEIR_METADATA_BINLOG_TIMESTAMP) {
        weir__envelope_read_time(envelope->es, 1, value);
    } else if (metadata == WEIR_METADATA_BINLOG_TYPES) {
        read_sql_types(decoder, value);
    } else if (metadata == WEIR_METADATA_CANAL_KEY || metadata == WEIR_METADATA_MAXWELL_KEY) {
        read_key_names(decoder, value);
    } else {
        struct weir_slice name = envelope->names[metadata == WEIR_METADATA_BINLOG_TABLE];
        value->is_null = name.len == 0 || (metadata != WEIR_METADATA_BINLOG_TABLE && metadata != WEIR_METADATA_BINLOG_DATABASE);
        value->u.str = weir__envelope_text(&decoder->text, name);
    }
}

/* --- life --- */

static const struct dialect *dialect_of(const struct weir_table_spec *table)
{
    return weir_format_find(table->format) == &weir__fmt_canal ? &canal : &maxwell;
}

static void decoder_destroy(struct weir_decoder *base)
{
    struct binlog_decoder *decoder = (struct binlog_decoder *)base;
    if (decoder->json != NULL) {
        weir__fmt_json.decoder_destroy(&decoder->json->base);
    }
    for (size_t i = 0; i < WEIR_CHANGELOG_FILTERS; i++) {
        weir_grok_destroy(decoder->filters[i].pattern);
        weir_buf_fini(&decoder->filters[i].name);
    }
    weir__changes_fini(&decoder->changes);
    weir_nested_writer_fini(&decoder->metadata);
    weir_buf_fini(&decoder->text);
    weir_arena_destroy(decoder->olds);
    weir_free(decoder->had_column);
    weir_free(decoder);
}

static enum weir_rc decoder_create(const struct weir_table_spec *table, struct weir_decoder **out_decoder, struct weir_error *err)
{
    struct binlog_decoder *decoder = weir_calloc(1, sizeof(*decoder));
    struct weir_decoder *json = NULL;
    decoder->base.format = weir_format_find(table->format);
    decoder->dialect = dialect_of(table);
    decoder->table = *table;
    decoder->table.format = "json";
    decoder->olds = weir_arena_create(0);
    weir__changes_init(&decoder->changes, table, &decoder->dialect->complaints);
    if (weir_changelog_filter(table, 0, &decoder->filters[0].pattern, err) != WEIR_OK ||
        weir_changelog_filter(table, 1, &decoder->filters[1].pattern, err) != WEIR_OK ||
        weir__fmt_json.decoder_create(&decoder->table, &json, err) != WEIR_OK) {
        decoder_destroy(&decoder->base);
        return err->rc;
    }
    decoder->json = (struct json_decoder *)json;
    decoder->json->translate = translate;
    decoder->json->translate_ctx = decoder;
    const struct json_object *record = &decoder->json->record;
    decoder->had_column = weir_calloc(record->count + 1, sizeof(*decoder->had_column));
    for (struct json_member *member = record->members; member < record->members + record->count; member++) {
        if (member->use == JSON_SCALAR && (member->type.id == WEIR_TYPE_BOOLEAN || member->type.id == WEIR_TYPE_VARBINARY)) {
            member->use = JSON_TRANSLATED;
        }
    }
    *out_decoder = &decoder->base;
    return WEIR_OK;
}

static enum weir_rc encoder_create(const struct weir_table_spec *table, struct weir_encoder **out_encoder, struct weir_error *err)
{
    return weir__envelope_encoder_create(table, &dialect_of(table)->frame, out_encoder, err);
}

#define BINLOG_HOOKS \
    .decoder_create = decoder_create, .decoder_destroy = decoder_destroy, .decode = decode, .unwrap = unwrap, \
    .read_metadata = read_metadata, .encoder_create = encoder_create, .encoder_destroy = weir__envelope_encoder_destroy, \
    .encode = weir__envelope_encode

const struct weir_format weir__fmt_canal = {.name = "canal-json", BINLOG_HOOKS};
const struct weir_format weir__fmt_maxwell = {.name = "maxwell-json", BINLOG_HOOKS};
