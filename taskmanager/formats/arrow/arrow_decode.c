#include "taskmanager/formats/arrow/arrow_decode.h"

#include "common/base/bitmap.h"
#include "common/json/json.h"
#include "taskmanager/formats/arrow/arrow_numbers.h"

#define MICROS_PER_DAY INT64_C(86400000000)

enum { FIRST_DAY = -719528, LAST_DAY = 2932896 }; /* of the years 0 to 9999 */

static const char bad_offsets[] = "its offsets are damaged";
static const char too_large[] = "the value is larger than record.bytes.max";

/* The numbers that a type can hold, from `low` to `high` in multiples of `step`. */
struct bounds {
    __int128 low, high;
    int64_t step;
};

void weir__arrow_decoder_fini(struct weir_arrow_decoder *decoder)
{
    for (size_t i = 0; i <= WEIR_TYPE_DEPTH_MAX; i++) {
        weir_nested_writer_fini(&decoder->writers[i]);
    }
}

/* The arrays with the parts of a nested value. */
static const struct weir_arrow_array *parts_of(const struct weir_arrow_array *array)
{
    return array->kind == ARROW_MAP ? array->children->children : array->children;
}

bool weir__arrow_fits(const struct weir_arrow_array *array, struct weir_type type)
{
    struct weir_type own = array->field.type;
    if (array->kind == ARROW_NULL || (array->kind == ARROW_INT && (weir_type_is_integer(type.id) || type.id == WEIR_TYPE_INTERVAL_YEAR))) {
        return true;
    }
    if (own.id != (type.id == WEIR_TYPE_MULTISET ? WEIR_TYPE_MAP : type.id)) {
        return own.id == WEIR_TYPE_FLOAT && type.id == WEIR_TYPE_DOUBLE;
    }
    if (!weir_type_is_nested(type.id)) {
        return own.scale == type.scale;
    }
    bool fits = own.parts->count == type.parts->count;
    for (uint32_t i = 0; fits && i < type.parts->count; i++) {
        fits = strcmp(own.parts->fields[i].name, type.parts->fields[i].name) == 0 &&
               weir__arrow_fits(&parts_of(array)[i], type.parts->fields[i].type);
    }
    return fits;
}

static bool fail(struct weir_arrow_decoder *decoder, const char *problem)
{
    decoder->problem = problem;
    return false;
}

static inline bool is_null(const struct weir_arrow_array *array, size_t i)
{
    return array->kind == ARROW_NULL || (array->validity.len > 0 && !weir_bitmap_get(array->validity.data, i));
}

static inline __int128 load_integer(const struct weir_arrow_array *array, size_t i)
{
    const uint8_t *from = array->values.data + i * array->width;
    switch (array->width) {
    case 1:
        return array->is_unsigned ? (__int128)*from : (int8_t)*from;
    case 2:
        return array->is_unsigned ? (__int128)weir_le_get_u16(from) : (int16_t)weir_le_get_u16(from);
    case 4:
        return array->is_unsigned ? (__int128)weir_le_get_u32(from) : (int32_t)weir_le_get_u32(from);
    case 8:
        return array->is_unsigned ? (__int128)weir_le_get_u64(from) : (int64_t)weir_le_get_u64(from);
    default:
        return (__int128)((unsigned __int128)weir_le_get_u64(from + 8) << 64 | weir_le_get_u64(from));
    }
}

static __int128 power_of_ten(int exponent)
{
    __int128 power = 1;
    while (exponent-- > 0) {
        power *= 10;
    }
    return power;
}

static struct bounds bounds_of(struct weir_type type)
{
    if (type.id == WEIR_TYPE_DECIMAL) {
        return (struct bounds){1 - power_of_ten(type.precision), power_of_ten(type.precision) - 1, 1};
    }
    if (type.id == WEIR_TYPE_DATE) {
        return (struct bounds){FIRST_DAY, LAST_DAY, 1};
    }
    if (weir_type_is_time(type.id)) {
        int64_t step = (int64_t)power_of_ten(WEIR_TIMESTAMP_PRECISION_MAX - type.precision);
        return type.id == WEIR_TYPE_TIME
                   ? (struct bounds){0, MICROS_PER_DAY - 1, step}
                   : (struct bounds){(__int128)FIRST_DAY * MICROS_PER_DAY, (__int128)(LAST_DAY + 1) * MICROS_PER_DAY - 1, step};
    }
    __int128 half = ((__int128)1 << (8 * weir_type_width(type.id))) / 2;
    return (struct bounds){-half, half - 1, 1};
}

static inline int64_t divide_down(struct weir_arrow_decoder *decoder, int64_t value, int64_t divisor)
{
    int64_t rest = value % divisor;
    decoder->has_lost_digits |= rest != 0;
    return value / divisor - (rest < 0);
}

static inline bool read_number(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t i,
                               const struct bounds *bounds, __int128 *out_number)
{
    __int128 number = load_integer(array, i);
    number = array->divisor > 1 ? divide_down(decoder, (int64_t)number, array->divisor) : number * array->multiplier;
    if (number < bounds->low || number > bounds->high) {
        return fail(decoder, "the value is out of the range of its type");
    }
    *out_number = bounds->step > 1 ? (__int128)divide_down(decoder, (int64_t)number, bounds->step) * bounds->step : number;
    return true;
}

static bool read_view(const struct weir_arrow_array *array, size_t i, struct weir_slice *out_bytes)
{
    struct weir_strview view;
    const uint8_t *from = array->values.data + i * sizeof(view);
    memcpy(&view, from, sizeof(view));
    if (view.len <= sizeof(view.u.inlined)) {
        *out_bytes = weir_slice(from + sizeof(view.len), view.len);
        return true;
    }
    size_t entry = (size_t)view.u.ref.buffer * ARROW_PAIR_BYTES;
    if (entry >= array->view_buffers.len ||
        (uint64_t)view.u.ref.offset + view.len > weir_le_get_u64(array->view_buffers.data + entry + 8)) {
        return false;
    }
    *out_bytes = weir_slice(array->data.data + weir_le_get_u64(array->view_buffers.data + entry) + view.u.ref.offset, view.len);
    return true;
}

static inline bool read_string(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t i,
                               struct weir_slice *out_bytes)
{
    if (array->has_offsets) {
        size_t begin = (size_t)load_integer(array, i);
        size_t end = (size_t)load_integer(array, i + 1);
        if (begin > end || end > array->data.len) {
            return fail(decoder, bad_offsets);
        }
        *out_bytes = weir_slice(array->data.data + begin, end - begin);
    } else if (!array->has_views) {
        *out_bytes = weir_slice(array->values.data + i * array->width, array->width);
    } else if (!read_view(array, i, out_bytes)) {
        return fail(decoder, bad_offsets);
    }
    if (out_bytes->len > decoder->value_bytes_max) {
        return fail(decoder, too_large);
    }
    return array->field.type.id != WEIR_TYPE_VARCHAR || weir_utf8_valid(*out_bytes) || fail(decoder, "the text is not UTF-8");
}

static bool read_value(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t i, struct weir_value *value);

static bool read_nested(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t i, struct weir_value *value)
{
    const struct weir_type_parts *parts = value->type.parts;
    struct weir_nested_writer *writer = &decoder->writers[parts->depth];
    size_t size = array->kind == ARROW_STRUCT ? 1 : array->list_size;
    size_t begin = array->has_offsets ? (size_t)load_integer(array, i) : i * size;
    size_t end = array->has_offsets ? (size_t)load_integer(array, i + 1) : begin + size;
    if (begin > end) {
        return fail(decoder, bad_offsets);
    }
    weir_nested_writer_reset(writer);
    for (size_t element = begin; element < end; element++) {
        for (uint32_t k = 0; k < parts->count; k++) {
            struct weir_value part = {.type = parts->fields[k].type};
            if (!read_value(decoder, &parts_of(array)[k], element, &part)) {
                return false;
            }
            weir_nested_add_value(writer, &part);
        }
        if (writer->too_large || writer->bytes.len + writer->ends.len > decoder->value_bytes_max) {
            return fail(decoder, too_large);
        }
    }
    return weir_nested_finish(writer, value->type, &value->u.str) || fail(decoder, too_large);
}

static double load_float(const struct weir_arrow_array *array, size_t i)
{
    float narrow = 0;
    double wide = 0;
    if (array->width == sizeof(narrow)) {
        memcpy(&narrow, array->values.data + i * sizeof(narrow), sizeof(narrow));
        return narrow;
    }
    memcpy(&wide, array->values.data + i * sizeof(wide), sizeof(wide));
    return wide;
}

/* The caller has set the value's type. */
static bool read_value(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t i, struct weir_value *value)
{
    if (i >= array->length) {
        return fail(decoder, bad_offsets);
    }
    value->is_null = is_null(array, i);
    if (value->is_null) {
        return true;
    }
    if (weir_type_is_view(value->type.id)) {
        return weir_type_is_nested(value->type.id) ? read_nested(decoder, array, i, value) : read_string(decoder, array, i, &value->u.str);
    }
    if (array->kind == ARROW_BOOL) {
        value->u.boolean = weir_bitmap_get(array->values.data, i);
        return true;
    }
    if (array->kind == ARROW_FLOAT) {
        value->u.f64 = load_float(array, i);
        return true;
    }
    const struct bounds bounds = bounds_of(value->type);
    return read_number(decoder, array, i, &bounds, &value->u.decimal); /* its low half is u.i64 */
}

/* --- columns: each function takes a run of values without a NULL --- */

static uint32_t put_numbers(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t first, uint32_t count,
                            struct weir_column_builder *col, uint32_t row)
{
    const struct bounds bounds = bounds_of(col->type);
    size_t width = weir_type_width(col->type.id);
    uint32_t done = 0;
    for (__int128 number = 0; done < count && read_number(decoder, array, first + done, &bounds, &number); done++) {
        if (width == sizeof(uint64_t)) {
            weir_le_put_u64(col->values + (row + done) * width, (uint64_t)number);
        } else {
            memcpy(col->values + (row + done) * width, &number, width);
        }
    }
    return done;
}

static uint32_t put_run(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t first, uint32_t count,
                        struct weir_column_builder *col, uint32_t row)
{
    size_t width = weir_type_width(col->type.id);
    uint32_t done = 0;
    if ((array->kind == ARROW_INT || array->kind == ARROW_FLOAT) && !array->is_unsigned && array->width == width) {
        memcpy(col->values + row * width, array->values.data + first * width, count * width);
        return count;
    }
    if (weir_type_is_string(col->type.id)) {
        for (struct weir_slice bytes = {0}; done < count && read_string(decoder, array, first + done, &bytes); done++) {
            weir_column_builder_put_str(col, row + done, bytes);
        }
        return done;
    }
    if (array->kind != ARROW_BOOL && array->kind != ARROW_FLOAT && !weir_type_is_nested(col->type.id)) {
        return put_numbers(decoder, array, first, count, col, row);
    }
    for (struct weir_value value = {.type = col->type}; done < count && read_value(decoder, array, first + done, &value); done++) {
        weir_value_put(&value, col, row + done);
    }
    return done;
}

uint32_t weir__arrow_decode(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t first, uint32_t count,
                            struct weir_column_builder *col, uint32_t row)
{
    decoder->problem = NULL;
    decoder->has_lost_digits = false;
    uint32_t done = 0;
    while (done < count && decoder->problem == NULL) {
        if (!is_null(array, first + done)) {
            uint32_t end = array->validity.len == 0 ? count : done + 1;
            while (end < count && !is_null(array, first + end)) {
                end++;
            }
            done += put_run(decoder, array, first + done, end - done, col, row + done);
        } else if (col->type.not_null) {
            decoder->problem = "the value is NULL, but the column is NOT NULL";
        } else {
            weir_column_builder_put_null(col, row + done++);
        }
    }
    if (decoder->has_lost_digits) {
        weir_losses_note(decoder->losses, WEIR_LOSS_READ_DIGITS, array->field.name);
    }
    return done;
}
