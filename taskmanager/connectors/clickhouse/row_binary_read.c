#include "taskmanager/connectors/clickhouse/row_binary_read.h"

#include "common/data/datetime.h"
#include "common/data/nested.h"

#include <arpa/inet.h>
#include <inttypes.h>

enum { SECOND_DIGITS = 6, WIDEST_BYTES = 16 };

static const char no_fit[] = "a value does not fit the declared type";

/* False if it needs more than 128 bits. */
static bool read_integer(struct weir_reader *reader, const struct weir_ch_type *type, __int128 *out_number)
{
    struct weir_slice bytes = weir_read_raw(reader, type->bytes);
    bool is_negative = bytes.len > 0 && type->is_signed && bytes.data[bytes.len - 1] >= 0x80, fits = true;
    unsigned __int128 bits = is_negative ? ~(unsigned __int128)0 : 0;
    for (size_t i = bytes.len; i-- > 0;) {
        fits &= i < WIDEST_BYTES || bytes.data[i] == (is_negative ? 0xff : 0);
        bits = bits << 8 | bytes.data[i];
    }
    *out_number = (__int128)bits;
    return fits && (*out_number < 0) == is_negative;
}

/* False if a digit would be lost, or the number overflows. */
static bool rescale(__int128 *number, uint32_t from_digits, uint32_t to_digits)
{
    bool fits = true;
    for (; from_digits > to_digits; from_digits--) {
        fits &= *number % 10 == 0;
        *number /= 10;
    }
    for (; from_digits < to_digits; from_digits++) {
        fits &= !__builtin_mul_overflow(*number, 10, number);
    }
    return fits;
}

static const char *read_number(struct weir_reader *reader, const struct weir_ch_type *type, uint32_t digits, struct weir_value *value)
{
    __int128 number = 0;
    if (!read_integer(reader, type, &number) || !rescale(&number, type->scale, digits)) {
        return no_fit;
    }
    if (value->type.id == WEIR_TYPE_DECIMAL) {
        value->u.decimal = number;
        return NULL;
    }
    if (value->type.id == WEIR_TYPE_BOOLEAN) {
        value->u.boolean = number != 0;
        return number == 0 || number == 1 ? NULL : no_fit;
    }
    value->u.i64 = (int64_t)number;
    return number >> (8 * weir_type_width(value->type.id) - 1) == (number < 0 ? -1 : 0) ? NULL : no_fit;
}

static const char *read_float(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_value *value)
{
    if (type->bytes == sizeof(double)) {
        uint64_t bits = weir_read_u64(reader);
        memcpy(&value->u.f64, &bits, sizeof(bits));
        return NULL;
    }
    uint32_t bits = weir_read_u32(reader);
    float narrow = 0;
    memcpy(&narrow, &bits, sizeof(bits));
    value->u.f64 = narrow;
    return NULL;
}

static const char *read_string(struct weir_reader *reader, struct weir_value *value)
{
    struct weir_slice text = weir_read_raw(reader, weir_read_varint(reader));
    if (value->type.id == WEIR_TYPE_TIME) {
        return weir_time_read(text, &value->u.i64) == WEIR_OK ? NULL : no_fit;
    }
    value->u.str = text;
    return NULL;
}

static const char *read_fixed(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_value *value)
{
    value->u.str = weir_read_raw(reader, type->bytes);
    while (value->u.str.len > 0 && value->u.str.data[value->u.str.len - 1] == 0) {
        value->u.str.len--;
    }
    return NULL;
}

static const char *read_member(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_value *value)
{
    __int128 number = 0;
    (void)read_integer(reader, type, &number);
    for (uint32_t i = 0; i < type->nparts; i++) {
        if (type->parts[i].number == number) {
            value->u.str = type->parts[i].name;
            return NULL;
        }
    }
    return "a value is not a member of the enum";
}

static const char *read_uuid(struct weir_reader *reader, struct weir_arena *arena, struct weir_value *value)
{
    uint64_t high = weir_read_u64(reader), low = weir_read_u64(reader);
    value->u.str = weir_slice_str(weir_arena_fmt(arena, "%08" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%012" PRIx64, high >> 32,
                                                 high >> 16 & 0xffff, high & 0xffff, low >> 48, low & UINT64_C(0xffffffffffff)));
    return NULL;
}

static const char *read_address(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_arena *arena,
                                struct weir_value *value)
{
    struct weir_slice bytes = weir_read_raw(reader, type->bytes);
    char text[INET6_ADDRSTRLEN] = "";
    if (bytes.len == sizeof(uint32_t)) {
        (void)inet_ntop(AF_INET, &(uint32_t){htonl(weir_le_get_u32(bytes.data))}, text, sizeof(text));
    } else if (bytes.len > 0) {
        (void)inet_ntop(AF_INET6, bytes.data, text, sizeof(text));
    }
    value->u.str = weir_slice_str(weir_arena_strdup(arena, text));
    return NULL;
}

static const char *read_instant(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_value *value)
{
    const char *problem = read_number(reader, type, SECOND_DIGITS, value);
    if (problem == NULL && value->type.id == WEIR_TYPE_TIMESTAMP && type->zone != NULL) {
        value->u.i64 = weir_zone_to_local(type->zone, value->u.i64);
    }
    return problem;
}

static const char *read_array(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_arena *arena,
                              struct weir_value *value)
{
    struct weir_nested_writer writer = {0};
    const char *problem = NULL;
    for (uint64_t count = weir_read_varint(reader); count > 0 && problem == NULL; count--) {
        struct weir_value item = {.type = weir_nested_item_type(value->type, 0)};
        problem = weir__row_binary_read(reader, &type->parts[0], arena, &item);
        if (problem == NULL) {
            weir_nested_add_value(&writer, &item);
        }
    }
    struct weir_slice bytes = {0};
    if (problem == NULL && !weir_nested_finish(&writer, value->type, &bytes)) {
        problem = no_fit;
    }
    value->u.str = weir_arena_slice(arena, bytes);
    weir_nested_writer_fini(&writer);
    return problem;
}

static const char *read_present(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_arena *arena,
                                struct weir_value *value)
{
    switch (type->kind) {
    case WEIR_CH_BOOL:
    case WEIR_CH_INTEGER:
    case WEIR_CH_DECIMAL:
    case WEIR_CH_DATE:
        return read_number(reader, type, value->type.id == WEIR_TYPE_DECIMAL ? value->type.scale : 0, value);
    case WEIR_CH_FLOAT:
        return read_float(reader, type, value);
    case WEIR_CH_STRING:
    case WEIR_CH_JSON: /* the statement selects its text */
        return read_string(reader, value);
    case WEIR_CH_FIXED_STRING:
        return read_fixed(reader, type, value);
    case WEIR_CH_ENUM:
        return read_member(reader, type, value);
    case WEIR_CH_UUID:
        return read_uuid(reader, arena, value);
    case WEIR_CH_IP:
        return read_address(reader, type, arena, value);
    case WEIR_CH_TIME:
        return read_number(reader, type, SECOND_DIGITS, value);
    case WEIR_CH_INSTANT:
        return read_instant(reader, type, value);
    case WEIR_CH_ARRAY:
        return read_array(reader, type, arena, value);
    case WEIR_CH_MAP:
    case WEIR_CH_TUPLE:
    case WEIR_CH_OTHER:
        break;
    }
    return "Weir cannot read that type";
}

const char *weir__row_binary_read(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_arena *arena,
                                  struct weir_value *value)
{
    value->is_null = type->is_nullable && weir_read_u8(reader) != 0;
    const char *problem = !value->is_null ? read_present(reader, type, arena, value) : value->type.not_null ? "a value is NULL" : NULL;
    return reader->failed ? "the answer ends within a value" : problem;
}
