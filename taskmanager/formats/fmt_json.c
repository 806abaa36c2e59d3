/*
 * Reading: one pass over the record, driven by the schema. The next key is guessed from the record before (each column remembers which one
 * followed it) and compared as whole words with its colon; only where the guess fails is the key read, unescaped and looked up.
 * This is the general reader: `decode` gives it only the records of no known shape (fmt_json_shape.h).
 */
#include "taskmanager/formats/fmt_json.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/config.h"
#include "common/base/hash.h"
#include "common/data/datetime.h"
#include "common/data/number.h"
#include "common/json/json.h"
#include "common/plan/warning_codes.h"
#include "taskmanager/formats/fmt_json_hint.h"
#include "taskmanager/formats/fmt_json_read.h"
#include "taskmanager/formats/fmt_json_shape.h"
#include "taskmanager/formats/fmt_text.h"
#include "taskmanager/formats/json_multi_line.h"
#include "taskmanager/formats/spelling.h"

#include <math.h>
#include <stdio.h>
#include <strings.h>

enum { PLACE_TEXT_MAX = 64, FOUND_TEXT_MAX = 96, FOUND_BYTES_MAX = 24 };
enum { KEPT_VALUE_BYTES_MAX = 65536 }; /* the buffers of a larger nested value are not kept for the next */
enum { MINIFY_CHECKS = 1000 };

static const struct weir_format multi_line_format;

/* --- creation -------------------------------------------------------------------------------------------------------- */

static enum weir_rc option_bool(const struct weir_table_spec *table, const char *key, bool *out_value, struct weir_error *err)
{
    const char *text = weir_table_option(table, key);
    if (text == NULL) {
        *out_value = false;
        return WEIR_OK;
    }
    enum weir_rc rc = weir_config_parse_bool(weir_slice_str(text), out_value, err);
    return rc == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "table %s: %s", table->name, key);
}

static void decoder_destroy(struct weir_decoder *base)
{
    struct json_decoder *decoder = (struct json_decoder *)base;
    if (decoder == NULL) {
        return;
    }
    for (uint32_t i = 0; i < decoder->record.count; i++) {
        weir__json_member_release(&decoder->record.members[i]);
    }
    weir__json_shapes_destroy(decoder->shapes);
    weir_buffer_unref(decoder->number);
    weir_arena_destroy(decoder->arena);
    weir_buf_fini(&decoder->scratch);
    weir_buf_fini(&decoder->translated);
    weir_buf_fini(&decoder->minified);
    weir__recoder_fini(&decoder->recoder);
    weir_free(decoder);
}

static enum weir_rc decoder_create(const struct weir_table_spec *table, struct weir_decoder **out_decoder, struct weir_error *err)
{
    bool fail_on_missing;
    bool ignore_errors;
    bool multi_line = false, exact = false, allows_nan = false, minifies = false;
    struct weir_json_times times;
    enum weir_rc rc = option_bool(table, "json.fail-on-missing-field", &fail_on_missing, err);
    rc = rc != WEIR_OK ? rc : option_bool(table, "json.ignore-parse-errors", &ignore_errors, err);
    rc = rc != WEIR_OK ? rc : weir_json_times_init(&times, table, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (option_bool(table, "json.multi-line", &multi_line, err) != WEIR_OK || option_bool(table, "json.exact", &exact, err) != WEIR_OK ||
        option_bool(table, "json.allow-nan", &allows_nan, err) != WEIR_OK || option_bool(table, "json.decode.minify", &minifies, err) != WEIR_OK) {
        return err->rc;
    }
    if (fail_on_missing && ignore_errors) {
        return weir_error_set(err, WEIR_INVALID, "table %s: json.fail-on-missing-field and json.ignore-parse-errors exclude each other",
                              table->name);
    }
    struct json_decoder *decoder = weir_calloc(1, sizeof(*decoder));
    decoder->base.keeps_end = multi_line;
    decoder->base.format = multi_line ? &multi_line_format : &weir__fmt_json;
    decoder->exact = exact;
    decoder->minifies = minifies;
    decoder->minify_checks = exact || weir_table_option(table, "json.decode.minify") != NULL ? 0 : MINIFY_CHECKS;
    decoder->allows_nan = allows_nan;
    decoder->fail_on_missing = fail_on_missing;
    decoder->ignore_errors = ignore_errors;
    decoder->times = times;
    decoder->times.refuses_lost_zones = decoder->exact;
    decoder->number = weir_buffer_create(sizeof(__int128), NULL);
    decoder->arena = weir_arena_create(0);
    weir__json_members_init(&decoder->record, table, decoder->arena);
    *out_decoder = &decoder->base;
    return WEIR_OK;
}

/* --- keys ------------------------------------------------------------------------------------------------------------ */

static struct weir_slice string_text(struct weir_buf *scratch, const struct weir_json_string *string)
{
    if (!string->escaped) {
        return string->raw;
    }
    weir_buf_clear(scratch);
    weir_json_unescape(string, weir_buf_reserve(scratch, string->text_len + 1));
    return weir_slice(scratch->data, string->text_len);
}

bool weir__json_read_key(struct json_decoder *decoder, const struct json_object *object, struct weir_json *json, uint32_t *out_member)
{
    struct weir_json_string key;
    const uint8_t *start = json->at;
    if (json->at >= json->end || *json->at != '"') {
        json->problem = "expected a key in quotes";
        return false;
    }
    if (!weir_json_string(json, &key)) {
        return false;
    }
    weir_json_skip_blank(json);
    if (!weir_json_accept(json, ':')) {
        json->problem = "expected ':' after a key";
        return false;
    }
    struct weir_slice name = string_text(&decoder->scratch, &key);
    uint32_t slot = (uint32_t)weir_hash_slice(name, 0) & object->slots_mask;
    *out_member = object->count;
    for (; object->slots[slot] != 0; slot = (slot + 1) & object->slots_mask) {
        uint32_t member = object->slots[slot] - 1;
        if (weir_slice_eq_str(name, object->members[member].name)) {
            *out_member = member;
            return true;
        }
    }
    if (decoder->exact) {
        json->at = start;
        json->problem = "expected a key for which the table has a column or field (json.exact)";
    }
    return !decoder->exact;
}

/* --- values ---------------------------------------------------------------------------------------------------------- */

/* Java's String.trim, which Flink applies to numbers given as text. */
static struct weir_slice trimmed(struct weir_slice text)
{
    while (text.len > 0 && text.data[0] <= ' ') {
        text = weir_slice(text.data + 1, text.len - 1);
    }
    while (text.len > 0 && text.data[text.len - 1] <= ' ') {
        text.len--;
    }
    return text;
}

/* The text of a string value that stands for a number or boolean; also drops a leading '+', which Java's parsers take. */
static enum outcome read_text(struct json_decoder *decoder, struct weir_json *json, struct weir_slice *out_text)
{
    struct weir_json_string string;
    if (!weir_json_string(json, &string)) {
        return BROKEN;
    }
    *out_text = trimmed(string_text(&decoder->scratch, &string));
    if (decoder->exact && weir__spelling_is_code(*out_text)) {
        return unfit(json, "expected no leading zero or plus, which only a STRING keeps (json.exact),");
    }
    if (out_text->len > 1 && out_text->data[0] == '+' && out_text->data[1] != '-' && out_text->data[1] != '+') {
        *out_text = weir_slice(out_text->data + 1, out_text->len - 1);
    }
    return FINE;
}

static inline bool next_is_number(const struct weir_json *json)
{
    return json->at < json->end && (*json->at == '-' || (uint8_t)(*json->at - '0') <= 9);
}

static enum outcome read_integer(struct json_decoder *decoder, struct weir_json *json, const char *expected, int64_t *out_value)
{
    if (weir_json_plain_integer(json, out_value)) {
        return FINE;
    }
    if (next_is(json, '"')) {
        struct weir_slice text;
        enum outcome outcome = read_text(decoder, json, &text);
        if (outcome != FINE) {
            return outcome;
        }
        return weir_i64_read(text, out_value) == WEIR_OK ? FINE : unfit(json, expected);
    }
    struct weir_json_number number;
    if (!next_is_number(json)) {
        return unfit(json, expected);
    }
    if (!weir_json_number(json, &number)) {
        return BROKEN;
    }
    return weir_json_number_i64(&number, out_value) == WEIR_OK ? FINE : unfit(json, expected);
}

static enum outcome read_double(struct json_decoder *decoder, struct weir_json *json, double *out_value)
{
    static const char expected[] = "expected a number in the range of the type";
    if (next_is(json, '"')) {
        struct weir_slice text;
        enum outcome outcome = read_text(decoder, json, &text);
        if (outcome != FINE) {
            return outcome;
        }
        struct weir_json word = weir_json(text);
        word.non_finite = true;
        bool is_number = weir_json_accept_non_finite(&word, out_value) ? word.at == word.end
                                                                       : weir_f64_read(text, out_value) == WEIR_OK && isfinite(*out_value);
        return is_number ? FINE : unfit(json, expected);
    }
    if (weir_json_accept_non_finite(json, out_value)) {
        return FINE;
    }
    struct weir_json_number number;
    if (!next_is_number(json)) {
        return unfit(json, expected);
    }
    if (!weir_json_number(json, &number)) {
        return BROKEN;
    }
    if (decoder->exact && weir__spelling_exceeds_double(number.text)) {
        return unfit(json, "expected at most 17 digits, since only a DECIMAL keeps more (json.exact),");
    }
    return weir_json_number_f64(&number, out_value) == WEIR_OK ? FINE : unfit(json, expected);
}

/* A value has more digits than its type. No type keeps the nanoseconds of a time. */
static enum outcome lose_digits(struct json_decoder *decoder, struct weir_json *json, struct json_member *member)
{
    if (decoder->exact && (member->type.id == WEIR_TYPE_DECIMAL || member->type.precision < WEIR_TIMESTAMP_PRECISION_MAX)) {
        return unfit(json, "expected no more digits after the point than the type has (json.exact)");
    }
    note_rounded(decoder, member);
    return FINE;
}

static enum outcome decimal_of_text(struct json_decoder *decoder, struct weir_json *json, struct weir_slice text, struct json_member *member,
                                    __int128 *out_value)
{
    bool is_rounded = member->is_rounded;
    if (weir_decimal_read_watching(text, member->type.precision, member->type.scale, out_value, &is_rounded) != WEIR_OK) {
        return unfit(json, "expected a number in the range of the type");
    }
    return is_rounded ? lose_digits(decoder, json, member) : FINE;
}

static enum outcome read_decimal(struct json_decoder *decoder, struct weir_json *json, struct json_member *member, __int128 *out_value)
{
    static const char expected[] = "expected a number in the range of the type";
    struct weir_type type = member->type;
    if (next_is(json, '"')) {
        struct weir_slice text;
        enum outcome outcome = read_text(decoder, json, &text);
        if (outcome != FINE) {
            return outcome;
        }
        return decimal_of_text(decoder, json, text, member, out_value);
    }
    struct weir_json_number number;
    if (!next_is_number(json)) {
        return unfit(json, expected);
    }
    if (!weir_json_number(json, &number)) {
        return BROKEN;
    }
    if (!number.exact || number.exponent + type.scale < 0) {
        return decimal_of_text(decoder, json, number.text, member, out_value);
    }
    return weir_json_number_decimal(&number, type.precision, type.scale, out_value) == WEIR_OK ? FINE : unfit(json, expected);
}

static enum outcome read_boolean(struct json_decoder *decoder, struct weir_json *json, bool *out_value)
{
    if (weir_json_accept_word(json, "true") || weir_json_accept_word(json, "false")) {
        *out_value = json->at[-2] == 'u';
        return FINE;
    }
    if (!next_is(json, '"')) {
        return unfit(json, "expected true or false");
    }
    struct weir_slice text;
    enum outcome outcome = read_text(decoder, json, &text);
    if (outcome != FINE) {
        return outcome;
    }
    *out_value = text.len == 4 && strncasecmp((const char *)text.data, "true", 4) == 0;
    return *out_value || (text.len == 5 && strncasecmp((const char *)text.data, "false", 5) == 0) ? FINE
                                                                                              : unfit(json, "expected true or false");
}

/* Digits beyond the type's precision cut, towards the past. */
static int64_t cut_micros(int64_t micros, uint8_t precision)
{
    static const int64_t units[] = {1000000, 100000, 10000, 1000, 100, 10, 1};
    int64_t unit = units[precision];
    int64_t rest = micros % unit;
    return micros - rest - (rest < 0 && micros >= INT64_MIN + unit ? unit : 0);
}

static enum outcome read_timestamp(struct json_decoder *decoder, struct weir_json *json, struct json_member *member, int64_t *out_micros)
{
    struct weir_type type = member->type;
    const char *problem;
    bool is_finer;
    if (type.id == WEIR_TYPE_TIMESTAMP_LTZ && next_is_number(json)) {
        int64_t value;
        enum outcome outcome = read_integer(decoder, json, "expected a timestamp or an epoch integer", &value);
        if (outcome != FINE) {
            return outcome;
        }
        if (weir_json_epoch_usual(&decoder->times, type, value, out_micros)) {
            return FINE;
        }
        problem = weir_json_epoch_read(&decoder->times, type, value, out_micros);
        is_finer = decoder->times.epoch_unit == WEIR_JSON_EPOCH_NS && value % 1000 != 0;
    } else if (!next_is(json, '"')) {
        return unfit(json, type.id == WEIR_TYPE_TIMESTAMP_LTZ ? "expected a timestamp or an epoch integer" : "expected a timestamp in quotes");
    } else {
        struct weir_json_string string;
        if (!weir_json_string(json, &string)) {
            return BROKEN;
        }
        struct weir_slice text = string_text(&decoder->scratch, &string);
        problem = weir_json_timestamp_read(&decoder->times, type, text, out_micros);
        is_finer = !member->is_rounded && weir__fmt_text_time_is_finer(type, text);
        if (problem == NULL && type.id == WEIR_TYPE_TIMESTAMP && !member->is_shifted && weir_json_timestamp_is_shifted(text)) {
            member->is_shifted = true;
            weir_losses_note(&decoder->base.losses, WEIR_LOSS_ZONE_DROPPED, member->path);
        }
    }
    if (problem != NULL) {
        return unfit(json, problem);
    }
    int64_t micros = *out_micros;
    *out_micros = cut_micros(micros, type.precision);
    return is_finer || *out_micros != micros ? lose_digits(decoder, json, member) : FINE;
}

static enum outcome read_date_time(struct json_decoder *decoder, struct weir_json *json, struct json_member *member, int64_t *out_value)
{
    struct weir_type type = member->type;
    bool date = type.id == WEIR_TYPE_DATE;
    const char *expected = date ? "expected a date like \"2026-11-21\"" : "expected a time like \"07:11:52.123\"";
    struct weir_json_string string;
    if (!next_is(json, '"')) {
        return unfit(json, expected);
    }
    if (!weir_json_string(json, &string)) {
        return BROKEN;
    }
    struct weir_slice text = string_text(&decoder->scratch, &string);
    int32_t days = 0;
    if (date) {
        if (weir_date_read(text, &days) != WEIR_OK) {
            return unfit(json, expected);
        }
        *out_value = days;
        return FINE;
    }
    if (weir_time_read(text, out_value) != WEIR_OK) {
        return unfit(json, expected);
    }
    *out_value = cut_micros(*out_value, type.precision);
    return weir__fmt_text_time_is_finer(type, text) ? lose_digits(decoder, json, member) : FINE;
}

static enum outcome read_binary(struct weir_json *json, struct weir_buf *scratch, struct weir_slice *out_bytes)
{
    struct weir_json_string string;
    if (!next_is(json, '"')) {
        return unfit(json, "expected a base64 string");
    }
    if (!weir_json_string(json, &string)) {
        return BROKEN;
    }
    /* The text is at most as long as raw, and its bytes go behind it in the scratch buffer. */
    weir_buf_clear(scratch);
    uint8_t *text = weir_buf_reserve(scratch, 2 * string.raw.len + 1);
    uint8_t *bytes = text + string.raw.len;
    weir_json_unescape(&string, text);
    size_t len;
    if (!weir_base64_read(weir_slice(text, string.text_len), bytes, &len)) {
        return unfit(json, "expected a base64 string");
    }
    *out_bytes = weir_slice(bytes, len);
    return FINE;
}

static enum outcome read_varchar(struct json_decoder *decoder, struct weir_json *json, const struct json_member *member,
                                 struct weir_column_builder *column, uint32_t row)
{
    const uint8_t *start = json->at;
    struct weir_json_string string;
    if (next_is(json, '"')) {
        if (!weir_json_string(json, &string)) {
            return BROKEN;
        }
        if (!string.escaped) {
            weir_column_builder_put_str(column, row, string.raw);
        } else {
            weir_json_unescape(&string, weir_column_builder_reserve_str(column, row, (uint32_t)string.text_len));
            weir_column_builder_commit_str(column, row);
        }
        return FINE;
    }
    if (!weir_json_skip(json, 1)) {
        return BROKEN;
    }
    weir_column_builder_put_str(column, row, weir__json_value_text(decoder, member, weir_slice(start, (size_t)(json->at - start))));
    return FINE;
}

static enum outcome put_integer(struct json_decoder *decoder, struct weir_json *json, struct weir_column_builder *column, uint32_t row)
{
    static const int64_t limits[] = {
        [WEIR_TYPE_TINYINT] = INT8_MAX, [WEIR_TYPE_SMALLINT] = INT16_MAX,      [WEIR_TYPE_INT] = INT32_MAX,
        [WEIR_TYPE_BIGINT] = INT64_MAX, [WEIR_TYPE_INTERVAL_YEAR] = INT32_MAX, [WEIR_TYPE_INTERVAL_DAY] = INT64_MAX / 1000,
    };
    static const char expected[] = "expected an integer in the range of the type";
    int64_t value;
    enum outcome outcome = read_integer(decoder, json, expected, &value);
    if (outcome != FINE) {
        return outcome;
    }
    enum weir_type_id id = column->type.id;
    if (value > limits[id] || value < -limits[id] - 1) {
        return unfit(json, expected);
    }
    switch (weir_type_width(id)) {
    case 1: VALUES(column, int8_t)[row] = (int8_t)value; break;
    case 2: VALUES(column, int16_t)[row] = (int16_t)value; break;
    case 4: VALUES(column, int32_t)[row] = (int32_t)value; break;
    default: VALUES(column, int64_t)[row] = id == WEIR_TYPE_INTERVAL_DAY ? value * 1000 : value; break;
    }
    return FINE;
}

static enum outcome put_float(struct json_decoder *decoder, struct weir_json *json, struct weir_column_builder *column, uint32_t row)
{
    double value;
    enum outcome outcome = read_double(decoder, json, &value);
    if (outcome != FINE) {
        return outcome;
    }
    if (column->type.id == WEIR_TYPE_DOUBLE) {
        VALUES(column, double)[row] = value;
        return FINE;
    }
    if (isfinite(value) && !isfinite((float)value)) {
        return unfit(json, "expected a number in the range of the type");
    }
    VALUES(column, float)[row] = (float)value;
    return FINE;
}

static enum outcome put_time(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                             struct weir_column_builder *column, uint32_t row)
{
    bool timestamp = column->type.id == WEIR_TYPE_TIMESTAMP || column->type.id == WEIR_TYPE_TIMESTAMP_LTZ;
    int64_t value;
    enum outcome outcome =
        timestamp ? read_timestamp(decoder, json, member, &value) : read_date_time(decoder, json, member, &value);
    if (outcome != FINE) {
        return outcome;
    }
    if (column->type.id == WEIR_TYPE_DATE) {
        VALUES(column, int32_t)[row] = (int32_t)value;
    } else {
        VALUES(column, int64_t)[row] = value;
    }
    return FINE;
}

/* Reads a value that is not null into the column. */
static enum outcome put_value(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                              struct weir_column_builder *column, uint32_t row)
{
    enum outcome outcome;
    switch (column->type.id) {
    case WEIR_TYPE_VARCHAR: return read_varchar(decoder, json, member, column, row);
    case WEIR_TYPE_TINYINT:
    case WEIR_TYPE_SMALLINT:
    case WEIR_TYPE_INT:
    case WEIR_TYPE_BIGINT:
    case WEIR_TYPE_INTERVAL_YEAR:
    case WEIR_TYPE_INTERVAL_DAY: return put_integer(decoder, json, column, row);
    case WEIR_TYPE_FLOAT:
    case WEIR_TYPE_DOUBLE: return put_float(decoder, json, column, row);
    case WEIR_TYPE_DATE:
    case WEIR_TYPE_TIME:
    case WEIR_TYPE_TIMESTAMP:
    case WEIR_TYPE_TIMESTAMP_LTZ: return put_time(decoder, json, member, column, row);
    case WEIR_TYPE_BOOLEAN: {
        bool value;
        outcome = read_boolean(decoder, json, &value);
        if (outcome == FINE) {
            weir_column_builder_put_bool(column, row, value);
        }
        return outcome;
    }
    case WEIR_TYPE_DECIMAL: {
        __int128 value;
        outcome = read_decimal(decoder, json, member, &value);
        if (outcome == FINE) {
            VALUES(column, __int128)[row] = value;
        }
        return outcome;
    }
    case WEIR_TYPE_VARBINARY: {
        struct weir_slice bytes;
        outcome = read_binary(json, &decoder->scratch, &bytes);
        if (outcome == FINE) {
            weir_column_builder_put_str(column, row, bytes);
        }
        return outcome;
    }
    case WEIR_TYPE_ROW:
    case WEIR_TYPE_ARRAY:
    case WEIR_TYPE_MAP:
    case WEIR_TYPE_MULTISET:
    case WEIR_TYPE_NULL: break;
    }
    weir_assert(column->type.id == WEIR_TYPE_NULL); /* the element of an ARRAY<NULL> */
    return unfit(json, "expected null");
}

/* Like read_varchar, but the text stays in the record unless it has escapes. */
static enum outcome read_text_item(struct json_decoder *decoder, struct weir_json *json, const struct json_member *member)
{
    struct json_value *value = member->value;
    const uint8_t *start = json->at;
    struct weir_json_string string;
    bool quoted = next_is(json, '"');
    if (quoted ? !weir_json_string(json, &string) : !weir_json_skip(json, 1)) {
        return BROKEN;
    }
    value->item.bytes = quoted ? string_text(&value->text, &string)
                               : weir__json_value_text(decoder, member, weir_slice(start, (size_t)(json->at - start)));
    if (!quoted && decoder->minifies) {
        weir_buf_clear(&value->text);
        weir_buf_put_slice(&value->text, value->item.bytes);
        value->item.bytes = weir_buf_slice(&value->text);
    }
    return FINE;
}

static enum outcome read_scalar(struct json_decoder *decoder, struct weir_json *json, struct json_member *member)
{
    struct json_value *value = member->value;
    enum weir_type_id id = member->type.id;
    if (weir_type_is_string(id)) {
        return id == WEIR_TYPE_VARCHAR ? read_text_item(decoder, json, member) : read_binary(json, &value->text, &value->item.bytes);
    }
    /* The value is read into a column of one row, and is made canonical on its way out (NESTED-1). */
    struct weir_column_builder column = {.type = member->type, .values = decoder->number->data};
    enum outcome outcome = put_value(decoder, json, member, &column, 0);
    if (outcome == FINE) {
        struct weir_value number = weir_value_get(&(struct weir_column){.type = member->type, .values = decoder->number}, 0);
        value->item = weir_item_of(&number, &value->room);
    }
    return outcome;
}

/* Reads a value that the decoder translates into the column, or without one into member->value. */
__attribute__((noinline))
static enum outcome read_translated(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                    struct weir_column_builder *column, uint32_t row)
{
    struct weir_buf *text = column != NULL ? &decoder->translated : &member->value->text;
    weir_buf_clear(text);
    enum outcome outcome = decoder->translate(decoder->translate_ctx, json, member, text);
    if (outcome != FINE) {
        return outcome;
    }
    struct weir_json translated = weir_json(weir_buf_slice(text));
    struct weir_json *from = text->len > 0 ? &translated : json;
    outcome = column != NULL ? put_value(decoder, from, member, column, row) : read_scalar(decoder, from, member);
    json->problem = from->problem;
    return outcome;
}

enum outcome weir__json_read_scalar(struct json_decoder *decoder, struct weir_json *json, struct json_member *member)
{
    return decoder->translate == NULL ? read_scalar(decoder, json, member) : read_translated(decoder, json, member, NULL, 0);
}

/* --- records --------------------------------------------------------------------------------------------------------- */

/* A value of a repeated key replaces a NULL: the row's validity bit is set again. */
static void clear_null(struct weir_column_builder *column, uint32_t row)
{
    uint8_t bit = (uint8_t)(1u << (row & 7));
    if ((column->validity[row >> 3] & bit) == 0) {
        column->validity[row >> 3] |= bit;
        column->nulls--;
    }
}

/* Appends what stands at `at`, shortened and printable, to a message. */
static void found_text(const uint8_t *at, const uint8_t *end, char out[FOUND_TEXT_MAX])
{
    if (at >= end) {
        (void)snprintf(out, FOUND_TEXT_MAX, "the end of the record");
        return;
    }
    bool string = *at == '"';
    size_t used = 0;
    uint32_t taken = 0;
    for (; at < end && taken < FOUND_BYTES_MAX; at++, taken++) {
        if (!string && taken > 0 && memchr(",}] \t\n\r", *at, 7) != NULL) {
            break;
        }
        used += (size_t)snprintf(out + used, FOUND_TEXT_MAX - used, *at >= 0x20 && *at < 0x7f ? "%c" : "\\x%02X", *at);
        if (string && taken > 0 && *at == '"') {
            break;
        }
    }
    if (taken == FOUND_BYTES_MAX && at < end) {
        (void)snprintf(out + used, FOUND_TEXT_MAX - used, "...");
    }
}
_Static_assert(4 * FOUND_BYTES_MAX <= FOUND_TEXT_MAX, "escaped bytes fit; a cut-off end is harmless");

/* Names the byte at `position`, which counts from 1. */
static void place_text(struct weir_slice record, size_t position, char out[PLACE_TEXT_MAX])
{
    size_t line = 1, line_start = 0;
    for (size_t i = 0; i + 1 < position && i + 1 < record.len; i++) {
        line += record.data[i] == '\n';
        line_start = record.data[i] == '\n' ? i + 1 : line_start;
    }
    if (line == 1) {
        (void)snprintf(out, PLACE_TEXT_MAX, "column %zu", position);
    } else {
        (void)snprintf(out, PLACE_TEXT_MAX, "its line %zu, column %zu", line, position - line_start);
    }
}

static void failure_text(const struct failure *failure, struct weir_slice record, struct weir_error *err)
{
    char found[FOUND_TEXT_MAX];
    found_text(failure->at, record.data + record.len, found);
    size_t position = record.len == 0 ? 1 : (size_t)(failure->at - record.data) + 1;
    char place[PLACE_TEXT_MAX];
    place_text(record, position, place);
    if (failure->column != NULL) {
        (void)weir_error_set(err, WEIR_DATA, "%s: %s for \"%s\", found %s", place, failure->problem, failure->column, found);
    } else {
        struct weir_slip hint = weir_json_hint(record, position - 1);
        bool hinted = hint.text[0] != '\0';
        (void)weir_error_set(err, WEIR_DATA, "%s: %s, found %s%s%s%s", place, failure->problem, found,
                             hinted ? " (" : "", hint.text, hinted ? ")" : "");
    }
}

void weir__json_put_nulls(const struct json_member *member, struct weir_batch_builder *builder)
{
    if (member->use == JSON_OPENED) {
        for (uint32_t i = 0; i < member->parts.count; i++) {
            weir__json_put_nulls(&member->parts.members[i], builder);
        }
    } else if (member->use != JSON_UNUSED) {
        weir_column_builder_put_null(&builder->cols[member->column], builder->nrows);
    }
}

static enum outcome fill_missing(const struct json_decoder *decoder, const struct weir_json *json, const struct json_object *object,
                                 struct weir_batch_builder *builder, struct failure *failure)
{
    for (uint32_t i = 0; i < object->count; i++) {
        const struct json_member *member = &object->members[i];
        if (member->seen == object->visit || member->use == JSON_UNUSED) {
            continue;
        }
        if (member->type.not_null || decoder->fail_on_missing) {
            return failed(failure, UNFIT, json->at - 1, member->type.not_null ? "expected a value (NOT NULL)" : "expected a value",
                          member->path);
        }
        weir__json_put_nulls(member, builder);
    }
    return FINE;
}

static enum outcome put_nested(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                               struct weir_batch_builder *builder, struct failure *failure)
{
    const uint8_t *start = json->at;
    enum outcome outcome = weir__json_read_item(decoder, json, member, failure);
    if (outcome == FINE && member->value->item.is_null) {
        weir__json_put_nulls(member, builder);
    } else if (outcome == FINE) {
        weir_column_builder_put_str(&builder->cols[member->column], builder->nrows, member->value->item.bytes);
    }
    if (json->at - start > KEPT_VALUE_BYTES_MAX) {
        weir__json_member_release(member);
    }
    return outcome;
}

static enum outcome read_members(struct json_decoder *decoder, struct weir_json *json, struct json_object *object,
                                 struct weir_batch_builder *builder, bool again, uint32_t *out_nseen, struct failure *failure);

/* Reads the value of a used member, which is next. `again`: its columns may have a value already. */
static enum outcome read_member(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                struct weir_batch_builder *builder, bool again, struct failure *failure)
{
    const uint8_t *start = json->at;
    if (next_is(json, 'n') && weir_json_accept_word(json, "null")) {
        if (member->type.not_null) {
            return failed(failure, UNFIT, start, "expected a value (NOT NULL)", member->path);
        }
        weir__json_put_nulls(member, builder);
        return FINE;
    }
    if (again && member->use != JSON_OPENED) {
        clear_null(&builder->cols[member->column], builder->nrows);
    }
    enum outcome outcome;
    if (member->use == JSON_SCALAR) {
        outcome = put_value(decoder, json, member, &builder->cols[member->column], builder->nrows);
    } else if (member->use == JSON_NESTED) {
        return put_nested(decoder, json, member, builder, failure);
    } else if (member->use == JSON_TRANSLATED) {
        outcome = read_translated(decoder, json, member, &builder->cols[member->column], builder->nrows);
    } else if (weir_json_accept(json, '{')) {
        uint32_t nseen = 0;
        outcome = read_members(decoder, json, &member->parts, builder, again, &nseen, failure);
        return outcome != FINE || nseen == member->parts.count ? outcome : fill_missing(decoder, json, &member->parts, builder, failure);
    } else {
        outcome = unfit(json, "expected an object");
    }
    if (outcome == FINE) {
        return FINE;
    }
    outcome = weir__json_reject(decoder, json, member, start, outcome, failure);
    if (outcome == FINE) {
        weir__json_put_nulls(member, builder);
    }
    return outcome;
}

enum outcome weir__json_read_member(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                    struct weir_batch_builder *builder, struct failure *failure)
{
    return read_member(decoder, json, member, builder, false, failure);
}

/* Reads the members behind the opening brace, and the closing one. The readers of values are
 * inlined here although nested values call them, too. */
__attribute__((flatten))
static enum outcome read_members(struct json_decoder *decoder, struct weir_json *json, struct json_object *object,
                                 struct weir_batch_builder *builder, bool again, uint32_t *out_nseen, struct failure *failure)
{
    uint32_t before = object->count;
    uint32_t nseen = 0;
    uint64_t visit = ++object->visit;
    weir_json_skip_blank(json);
    for (bool more = !next_is(json, '}'); more; more = weir_json_accept(json, ',')) {
        uint32_t idx;
        if (!next_member(decoder, object, before, json, &idx)) {
            return failed(failure, BROKEN, json->at, json->problem, NULL);
        }
        struct json_member *member = &object->members[idx]; /* for an unknown key the extra one, which is unused */
        bool repeated = member->seen == visit;
        if (idx != object->count) {
            nseen += !repeated;
            member->seen = visit;
            before = idx;
        }
        if (member->use != JSON_UNUSED) {
            enum outcome outcome = read_member(decoder, json, member, builder, again || repeated, failure);
            if (outcome != FINE) {
                return outcome;
            }
        } else if (!weir_json_skip(json, 1)) {
            return failed(failure, BROKEN, json->at, json->problem, NULL);
        }
        weir_json_skip_blank(json);
    }
    *out_nseen = nseen;
    return weir_json_accept(json, '}') ? FINE : failed(failure, BROKEN, json->at, "expected ',' or '}'", NULL);
}

/* A byte order mark, as Windows programs and spreadsheets put in front of a file. */
static void skip_mark(struct weir_json *json)
{
    if (json->end - json->at >= 3 && memcmp(json->at, "\xef\xbb\xbf", 3) == 0) {
        json->at += 3;
    }
}

/*
 * Behind the record's object. Text there is left alone, as Flink does, but not a second object: its row would be lost without a word.
 * With json.exact only separators may follow, since any other text may hide a row.
 */
static bool ends_here(struct weir_json *json, bool exact)
{
    weir_json_skip_blank(json);
    struct weir_json next = *json;
    while (next.at < next.end && (*next.at <= ' ' || *next.at == ',' || *next.at == ';')) {
        next.at++;
    }
    skip_mark(&next); /* of a file that was appended to one without a last line end */
    return exact ? next.at == next.end : !next_is(&next, '{');
}

static inline __attribute__((always_inline)) enum outcome read_record(struct json_decoder *decoder, struct weir_slice record,
                                                                      struct weir_batch_builder *builder, struct failure *failure)
{
    struct weir_json json = weir_json(record);
    json.lenient = true;
    json.non_finite = decoder->allows_nan;
    weir_json_skip_blank(&json);
    if (!weir_json_accept(&json, '{')) {
        skip_mark(&json);
        weir_json_skip_blank(&json);
        if (json.at == json.end || (weir_json_accept_word(&json, "null") && json.at == json.end)) {
            return NO_ROW;
        }
        if (!weir_json_accept(&json, '{')) {
            return failed(failure, BROKEN, json.at, "expected an object", NULL);
        }
    }
    uint32_t nseen = 0;
    const uint8_t *first_key = json.at;
    enum outcome outcome = read_members(decoder, &json, &decoder->record, builder, false, &nseen, failure);
    if (outcome != FINE) {
        return outcome;
    }
    if (!decoder->has_met_column) {
        decoder->has_met_column = nseen > 0 || decoder->record.count == 0;
        decoder->has_met_object |= memchr(first_key, '"', (size_t)(json.at - first_key)) != NULL;
    }
    const struct weir_json behind = json;
    if (json.at != json.end && !ends_here(&json, decoder->exact)) {
        return failed(failure, BROKEN, json.at, "expected the end of the record after its object (each record is one object)", NULL);
    }
    return nseen == decoder->record.count ? FINE : fill_missing(decoder, &behind, &decoder->record, builder, failure);
}

/* A call for each record would add 32 instructions to it. */
static inline __attribute__((always_inline)) enum weir_rc decode_row(struct weir_decoder *base, struct weir_slice record,
                                                                     struct weir_batch_builder *builder, struct weir_error *err)
{
    struct json_decoder *decoder = (struct json_decoder *)base;
    struct failure failure;
    enum outcome outcome = read_record(decoder, record, builder, &failure);
    if (outcome == FINE) {
        builder->nrows++;
        return WEIR_OK;
    }
    weir_batch_builder_undo_row(builder, builder->nrows);
    if (outcome != NO_ROW && !decoder->ignore_errors) {
        failure_text(&failure, record, err);
        return WEIR_DATA;
    }
    base->ignored += outcome != NO_ROW;
    return WEIR_OK;
}

static enum weir_rc warn_if_no_column(struct json_decoder *decoder, enum weir_rc rc)
{
    if (!decoder->has_met_column && decoder->has_met_object) {
        decoder->has_met_column = true;
        decoder->base.warning_code = WEIR_WARN_JSON_KEYS_UNMATCHED;
        decoder->base.warning = "no key of the first records is a column of the table, so all their values are NULL; names must match "
                                "in letter case too, and keys within an object need a column of type ROW";
    }
    return rc;
}

enum weir_rc weir__fmt_json_decode_row(struct weir_decoder *base, struct weir_slice record, struct weir_batch_builder *builder,
                                       struct weir_error *err)
{
    return warn_if_no_column((struct json_decoder *)base, decode_row(base, record, builder, err));
}

/* How many of the records are decoded before the builder's bytes are looked at again; 0 if it is full. */
static uint32_t next_group(const struct weir_slice *records, uint32_t count, const struct weir_batch_builder *builder)
{
    uint32_t room = builder->nrows_max - builder->nrows;
    count = count < room ? count : room;
    count = count < CHECK_ROWS ? count : CHECK_ROWS;
    if (count == 0 || (builder->nrows > 0 && weir_batch_builder_bytes(builder) >= WEIR_BATCH_BYTES_MAX)) {
        return 0;
    }
    uint32_t taken = 0;
    for (size_t bytes = 0; taken < count && bytes < CHECK_BYTES; taken++) {
        bytes += records[taken].len;
    }
    return taken;
}

static enum weir_rc decode_records(struct weir_decoder *base, const struct weir_slice *records, uint32_t count, struct weir_batch_builder *builder,
                                   uint32_t *out_used, struct weir_error *err)
{
    struct json_decoder *decoder = (struct json_decoder *)base;
    if (decoder->shapes == NULL) {
        decoder->shapes = weir__json_shapes_create(decoder);
    }
    uint32_t used = 0;
    uint32_t group_end = 0;
    while (used < group_end || (group_end += next_group(records + used, count - used, builder)) > used) {
        used += weir__json_shapes_read(decoder->shapes, records + used, group_end - used, builder);
        if (used == group_end) {
            continue;
        }
        uint32_t row = builder->nrows;
        if (decode_row(base, records[used], builder, err) != WEIR_OK) {
            *out_used = used;
            return WEIR_DATA;
        }
        if (builder->nrows > row) {
            weir__json_shapes_learn(decoder->shapes, records[used]);
        }
        used++;
    }
    *out_used = used;
    return WEIR_OK;
}

static enum weir_rc decode(struct weir_decoder *base, const struct weir_slice *records, uint32_t count, struct weir_batch_builder *builder,
                           uint32_t *out_used, struct weir_error *err)
{
    return warn_if_no_column((struct json_decoder *)base, decode_records(base, records, count, builder, out_used, err));
}

/* --- files with json.multi-line -------------------------------------------------------------------------------------- */

static const uint8_t *find_object_end(const struct weir_decoder *base, struct weir_slice bytes, struct weir_record_scan *scan)
{
    return weir__json_multi_line_find_end(base->form, bytes, scan);
}

static uint8_t find_form(const struct weir_decoder *base, struct weir_slice first, bool is_whole)
{
    (void)base;
    (void)is_whole;
    return weir_text_form_of_mark(first);
}

static enum weir_rc check_array_end(const struct weir_decoder *base, struct weir_slice last, struct weir_error *err)
{
    return ((const struct json_decoder *)base)->ignore_errors ? WEIR_OK : weir__json_multi_line_check_end(last, err);
}

static enum weir_rc decode_objects(struct weir_decoder *base, const struct weir_slice *records, uint32_t count,
                                   struct weir_batch_builder *builder, uint32_t *out_used, struct weir_error *err)
{
    struct json_decoder *decoder = (struct json_decoder *)base;
    enum weir_rc rc = WEIR_OK;
    uint32_t taken = 1;
    for (*out_used = 0; *out_used < count && taken == 1; *out_used += taken) {
        struct weir_slice record = records[*out_used];
        if (weir__recoder_convert(&decoder->recoder, base->form, &record, err) != WEIR_OK) {
            return WEIR_DATA;
        }
        record = weir__json_multi_line_strip(record);
        rc = record.len == 0 ? WEIR_OK : decode_records(base, &record, 1, builder, &taken, err);
    }
    return warn_if_no_column(decoder, rc);
}

static const struct weir_format multi_line_format = {
    .name = "json",
    .decoder_destroy = decoder_destroy,
    .find_end = find_object_end,
    .find_form = find_form,
    .read_head = weir__json_multi_line_read_head,
    .check_end = check_array_end,
    .decode = decode_objects,
};

const struct weir_format weir__fmt_json = {
    .name = "json",
    .decoder_create = decoder_create,
    .decoder_destroy = decoder_destroy,
    .decode = decode,
    .decode_lines = weir__json_shapes_decode_lines,
    .encoder_create = weir__fmt_json_encoder_create,
    .encoder_destroy = weir__fmt_json_encoder_destroy,
    .encode = weir__fmt_json_encode,
};
