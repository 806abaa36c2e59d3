#include "taskmanager/connectors/iceberg/ice_value.h"

#include "common/base/assert.h"
#include "common/data/datetime.h"
#include "common/data/number.h"
#include "common/json/json.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

#include <math.h>

static const char digits[] = "0123456789abcdef";
static const struct weir_slice null_cell = {0};

static bool is_real(enum ice_kind kind)
{
    return kind == ICE_FLOAT || kind == ICE_DOUBLE;
}

static bool is_bytes(enum ice_kind kind)
{
    return kind >= ICE_STRING && kind <= ICE_FIXED;
}

static bool has_nanos(enum ice_kind kind)
{
    return kind == ICE_TIMESTAMP_NS || kind == ICE_TIMESTAMPTZ_NS;
}

static struct weir_slice in_room(struct ice_room *room, const void *bytes, size_t len)
{
    weir_assert(len <= sizeof(room->bytes));
    return weir_slice(memmove(room->bytes, bytes, len), len);
}

static double real_of(struct weir_slice cell)
{
    double real = 0;
    weir_assert(cell.len == sizeof(real));
    memcpy(&real, cell.data, sizeof(real));
    return real;
}

/* All NaNs have one cell, since partitions are compared as bytes. */
static struct weir_slice cell_of_real(double real, struct ice_room *room)
{
    real = isnan(real) ? (double)NAN : real;
    return in_room(room, &real, sizeof(real));
}

/* --- numbers and uuids --- */

__int128 weir__ice_cell_number(struct weir_slice cell)
{
    __int128 number = 0;
    if (cell.len == sizeof(int64_t)) {
        return (int64_t)weir_le_get_u64(cell.data);
    }
    weir_assert(cell.len == sizeof(number));
    memcpy(&number, cell.data, sizeof(number));
    return number;
}

struct weir_slice weir__ice_cell_of_number(enum ice_kind kind, __int128 number, struct ice_room *room)
{
    return in_room(room, &number, kind == ICE_DECIMAL ? sizeof(number) : kind == ICE_BOOLEAN ? 1 : sizeof(int64_t));
}

bool weir__ice_decimal_read(struct weir_slice bytes, __int128 *out_number)
{
    __int128 number = bytes.len > 0 && bytes.data[0] >= 0x80 ? -1 : 0;
    for (size_t i = 0; i < bytes.len; i++) {
        if (__builtin_mul_overflow(number, 256, &number)) {
            return false;
        }
        number += bytes.data[i];
    }
    *out_number = number;
    return bytes.len > 0;
}

static __int128 power_of_ten(uint8_t exponent)
{
    __int128 power = 1;
    for (uint8_t i = 0; i < exponent; i++) {
        power *= 10;
    }
    return power;
}

/* The fewest bytes that hold the number with its sign. */
static uint32_t bytes_of_number(__int128 number)
{
    uint32_t bytes = 1;
    for (__int128 rest = (number < 0 ? ~number : number) >> 7; rest != 0; rest >>= 8) {
        bytes++;
    }
    return bytes;
}

uint32_t weir__ice_decimal_bytes(uint8_t precision)
{
    return bytes_of_number(power_of_ten(precision) - 1);
}

static int digit_of(uint8_t letter)
{
    const char *found = letter == 0 ? NULL : strchr(digits, letter);
    return found == NULL ? -1 : (int)(found - digits);
}

static bool is_dash_before(size_t byte)
{
    return byte >= 4 && byte <= 10 && byte % 2 == 0;
}

bool weir__ice_uuid_read(struct weir_slice text, uint8_t out_bytes[ICE_UUID_BYTES])
{
    bool is_valid = text.len == ICE_UUID_TEXT_BYTES;
    for (size_t i = 0, at = 0; is_valid && i < ICE_UUID_BYTES; i++, at += 2) {
        is_valid = !is_dash_before(i) || text.data[at++] == '-';
        int high = digit_of(text.data[at]), low = digit_of(text.data[at + 1]);
        is_valid = is_valid && high >= 0 && low >= 0;
        out_bytes[i] = (uint8_t)(high * 16 + low);
    }
    return is_valid;
}

void weir__ice_uuid_write(const uint8_t bytes[ICE_UUID_BYTES], char out_text[ICE_UUID_TEXT_BYTES + 1])
{
    size_t at = 0;
    for (size_t i = 0; i < ICE_UUID_BYTES; i++) {
        if (is_dash_before(i)) {
            out_text[at++] = '-';
        }
        out_text[at++] = digits[bytes[i] >> 4];
        out_text[at++] = digits[bytes[i] & 15];
    }
    out_text[at] = '\0';
}

/* --- cells --- */

bool weir__ice_cell_fits(enum ice_kind kind, struct weir_slice cell)
{
    if (is_bytes(kind) && kind != ICE_UUID) {
        return true;
    }
    return kind < ICE_STRUCT && cell.len == (kind == ICE_BOOLEAN ? 1 : kind == ICE_DECIMAL || kind == ICE_UUID ? 16 : 8);
}

bool weir__ice_cell_is_nan(enum ice_kind kind, struct weir_slice cell)
{
    return is_real(kind) && isnan(real_of(cell));
}

int weir__ice_cell_compare(enum ice_kind kind, struct weir_slice a, struct weir_slice b)
{
    if (is_bytes(kind) || kind == ICE_BOOLEAN) {
        return weir_slice_cmp(a, b);
    }
    if (is_real(kind)) { /* -0.0 is less than 0.0 */
        double x = real_of(a), y = real_of(b);
        return x < y ? -1 : x > y ? 1 : (signbit(y) != 0) - (signbit(x) != 0);
    }
    __int128 x = weir__ice_cell_number(a), y = weir__ice_cell_number(b);
    return (x > y) - (x < y);
}

struct weir_slice weir__ice_cell_of(enum ice_kind kind, const struct weir_value *value, struct ice_room *room)
{
    if (value->is_null) {
        return null_cell;
    }
    if (kind == ICE_UUID && value->type.id == WEIR_TYPE_VARCHAR) {
        bool is_uuid = weir__ice_uuid_read(value->u.str, room->bytes);
        weir_assert(is_uuid);
        return weir_slice(room->bytes, ICE_UUID_BYTES);
    }
    if (is_bytes(kind)) {
        return value->u.str.len > 0 ? value->u.str : weir_slice_str("");
    }
    if (is_real(kind)) {
        return cell_of_real(value->u.f64, room);
    }
    return weir__ice_cell_of_number(kind,
                                    kind == ICE_BOOLEAN   ? value->u.boolean
                                    : kind == ICE_DECIMAL ? value->u.decimal
                                                          : value->u.i64,
                                    room);
}

static int64_t floor_by(int64_t number, int64_t unit)
{
    return number / unit - (number % unit < 0);
}

/* A time loses the digits that its type lacks. */
static bool read_number(enum ice_kind kind, __int128 number, struct weir_value *value)
{
    static const int64_t first_day = -719528, last_day = 2932896, day_us = 86400000000;
    enum weir_type_id id = value->type.id;
    if (id == WEIR_TYPE_DECIMAL) {
        value->u.decimal = number;
        return number < power_of_ten(value->type.precision) && number > -power_of_ten(value->type.precision);
    }
    value->u.i64 = has_nanos(kind) ? floor_by((int64_t)number, 1000) : (int64_t)number;
    if (weir_type_is_integer(id)) {
        __int128 bound = (__int128)1 << (8 * weir_type_width(id) - 1);
        return number >= -bound && number < bound;
    }
    int64_t day = id == WEIR_TYPE_DATE ? value->u.i64 : floor_by(value->u.i64, day_us);
    if (id == WEIR_TYPE_TIME ? day != 0 : day < first_day || day > last_day) {
        return false;
    }
    int64_t step = id == WEIR_TYPE_DATE ? 1 : (int64_t)power_of_ten((uint8_t)(WEIR_TIMESTAMP_PRECISION_MAX - value->type.precision));
    value->u.i64 = floor_by(value->u.i64, step) * step;
    return true;
}

bool weir__ice_cell_value(const struct ice_field *field, struct weir_slice cell, struct ice_room *room, struct weir_value *value)
{
    value->is_null = cell.data == NULL;
    if (value->is_null || !weir__ice_cell_fits(field->kind, cell)) {
        return value->is_null;
    }
    if (field->kind == ICE_UUID && value->type.id == WEIR_TYPE_VARCHAR) {
        uint8_t uuid[ICE_UUID_BYTES];
        weir__ice_uuid_write(memcpy(uuid, cell.data, sizeof(uuid)), (char *)room->bytes);
        value->u.str = weir_slice(room->bytes, ICE_UUID_TEXT_BYTES);
    } else if (is_bytes(field->kind)) {
        value->u.str = cell;
        return cell.len <= WEIR_RECORD_BYTES_MAX && (value->type.id == WEIR_TYPE_VARBINARY || weir_utf8_valid(cell));
    } else if (is_real(field->kind)) {
        value->u.f64 = real_of(cell);
    } else if (field->kind == ICE_BOOLEAN) {
        value->u.boolean = cell.data[0] != 0;
    } else {
        return read_number(field->kind, weir__ice_cell_number(cell), value);
    }
    return true;
}

/* --- bounds --- */

struct weir_slice weir__ice_cell_to_bound(enum ice_kind kind, struct weir_slice cell, struct ice_room *room)
{
    weir_assert(cell.data != NULL);
    if (kind == ICE_FLOAT) {
        return in_room(room, &(float){(float)real_of(cell)}, sizeof(float));
    }
    if (kind == ICE_DECIMAL) {
        __int128 number = weir__ice_cell_number(cell);
        uint32_t len = bytes_of_number(number);
        for (uint32_t i = 0; i < len; i++) {
            room->bytes[i] = (uint8_t)(number >> 8 * (len - 1 - i));
        }
        return weir_slice(room->bytes, len);
    }
    return kind == ICE_INT || kind == ICE_DATE ? weir_slice(cell.data, sizeof(int32_t)) : cell;
}

/* A bound keeps the size that it had before its field's type grew. */
struct weir_slice weir__ice_cell_of_bound(enum ice_kind kind, struct weir_slice bound, struct ice_room *room)
{
    __int128 number = 0;
    if (bound.data == NULL) {
        return null_cell;
    }
    if (kind == ICE_DECIMAL) {
        return weir__ice_decimal_read(bound, &number) ? weir__ice_cell_of_number(kind, number, room) : null_cell;
    }
    if (bound.len == sizeof(float) && is_real(kind)) {
        float real = 0;
        memcpy(&real, bound.data, sizeof(real));
        return cell_of_real(real, room);
    }
    if (bound.len == sizeof(int32_t) && (kind == ICE_INT || kind == ICE_LONG || kind == ICE_DATE)) {
        return weir__ice_cell_of_number(kind, (int32_t)weir_le_get_u32(bound.data), room);
    }
    return weir__ice_cell_fits(kind, bound) ? bound : null_cell;
}

/* --- defaults --- */

static struct weir_slice cell_of_hex(struct weir_slice text, struct weir_arena *arena)
{
    uint8_t *bytes = weir_arena_alloc(arena, text.len / 2 + 1);
    for (size_t i = 0; i < text.len / 2; i++) {
        int high = digit_of((uint8_t)tolower(text.data[2 * i])), low = digit_of((uint8_t)tolower(text.data[2 * i + 1]));
        if (high < 0 || low < 0) {
            return null_cell;
        }
        bytes[i] = (uint8_t)(high * 16 + low);
    }
    return text.len % 2 == 0 ? weir_slice(bytes, text.len / 2) : null_cell;
}

/* A default in nanoseconds is cut to microseconds, as every value is when it is read. */
static bool read_time(enum ice_kind kind, struct weir_slice text, __int128 *out_number)
{
    static const char utc[] = "+00:00";
    int32_t days = 0;
    int64_t micros = 0;
    if (text.len > strlen(utc) && memcmp(text.data + text.len - strlen(utc), utc, strlen(utc)) == 0) {
        text.len -= strlen(utc);
    }
    enum weir_rc rc = kind == ICE_DATE   ? weir_date_read(text, &days)
                      : kind == ICE_TIME ? weir_time_read_loose(text, &micros)
                                         : weir_timestamp_read_loose(text, &micros);
    *out_number = kind == ICE_DATE ? days : (__int128)micros * (has_nanos(kind) ? 1000 : 1);
    return rc == WEIR_OK && *out_number >= INT64_MIN && *out_number <= INT64_MAX;
}

static struct weir_slice cell_of_json(const struct ice_field *field, const json_t *json, struct weir_arena *arena)
{
    struct ice_room *room = weir_arena_alloc(arena, sizeof(*room));
    enum ice_kind kind = field->kind;
    __int128 number = json_integer_value(json);
    if (kind == ICE_BOOLEAN) {
        return json_is_boolean(json) ? weir__ice_cell_of_number(kind, json_is_true(json), room) : null_cell;
    }
    if (kind == ICE_INT || kind == ICE_LONG) {
        return json_is_integer(json) ? weir__ice_cell_of_number(kind, number, room) : null_cell;
    }
    if (is_real(kind) && json_is_number(json)) {
        return cell_of_real(kind == ICE_FLOAT ? (float)json_number_value(json) : json_number_value(json), room);
    }
    if (is_real(kind) || !json_is_string(json)) {
        return null_cell;
    }
    struct weir_slice text = weir_slice(json_string_value(json), json_string_length(json));
    if (kind == ICE_STRING) {
        return weir_slice(weir_arena_strndup(arena, text.data, text.len), text.len);
    }
    if (kind == ICE_UUID) {
        return weir__ice_uuid_read(text, room->bytes) ? weir_slice(room->bytes, ICE_UUID_BYTES) : null_cell;
    }
    if (is_bytes(kind)) {
        return cell_of_hex(text, arena);
    }
    bool is_valid =
        kind == ICE_DECIMAL ? weir_decimal_read(text, field->precision, field->scale, &number) == WEIR_OK : read_time(kind, text, &number);
    return is_valid ? weir__ice_cell_of_number(kind, number, room) : null_cell;
}

enum weir_rc weir__ice_cell_of_default(const struct ice_field *field, struct weir_arena *arena, struct weir_slice *out_cell,
                                       struct weir_error *err)
{
    if (field->initial_default == NULL) {
        *out_cell = null_cell;
        return WEIR_OK;
    }
    if (field->kind >= ICE_STRUCT) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "field \"%s\": the default of a %.60s is not supported; leave the column out",
                              field->name, field->type_name);
    }
    json_t *json = json_loads(field->initial_default, JSON_DECODE_ANY, NULL);
    struct weir_slice cell = cell_of_json(field, json, arena);
    json_decref(json);
    if (cell.data == NULL) {
        return weir_error_set(err, WEIR_CORRUPT, "field \"%s\": its default %.60s is no %.60s", field->name, field->initial_default,
                              field->type_name);
    }
    *out_cell = cell;
    return WEIR_OK;
}
