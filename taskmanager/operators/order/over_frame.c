#include "taskmanager/operators/order/over_frame.h"

#include "common/base/assert.h"

#include <math.h>

enum { DAY_MS = 24 * 3600 * 1000 };

bool weir_over_are_peers(const struct weir_opspec *op, struct weir_over_row a, struct weir_over_row b)
{
    const struct weir_over_spec *spec = op->u.own;
    for (uint32_t i = 0; a.position != b.position && i < spec->order.count; i++) {
        uint32_t column = spec->order.items[i].column;
        if (weir_item_compare(weir_rowbytes_item(op->input, a.bytes, column), weir_rowbytes_item(op->input, b.bytes, column),
                              weir_schema_field(op->input, column)->type) != 0) {
            return false;
        }
    }
    return true;
}

static int compare(__int128 a, __int128 b)
{
    return (a > b) - (a < b);
}

static bool is_real(const struct weir_value *value)
{
    return value->type.id == WEIR_TYPE_FLOAT || value->type.id == WEIR_TYPE_DOUBLE;
}

static bool has_distances(const struct weir_value *value)
{
    return !value->is_null && !(is_real(value) && isnan(value->u.f64));
}

/* Compares value with base + distance. Whole parts and fractions are apart, so nothing overflows. */
static int compare_decimals(const struct weir_value *value, const struct weir_value *base, int64_t distance)
{
    __int128 one = 1;
    for (uint32_t i = 0; i < value->type.scale; i++) {
        one *= 10;
    }
    __int128 wholes[2], fractions[2];
    for (int i = 0; i < 2; i++) {
        __int128 unscaled = i == 0 ? value->u.decimal : base->u.decimal;
        wholes[i] = unscaled / one - (unscaled % one < 0);
        fractions[i] = unscaled % one + (unscaled % one < 0 ? one : 0);
    }
    int order = compare(wholes[0], wholes[1] + distance);
    return order != 0 ? order : compare(fractions[0], fractions[1]);
}

/* Compares value with base + distance. */
static int compare_values(const struct weir_value *value, const struct weir_value *base, int64_t distance)
{
    if (is_real(value)) {
        double bound = base->u.f64 + (double)distance;
        return (value->u.f64 > bound) - (value->u.f64 < bound);
    }
    if (value->type.id == WEIR_TYPE_DECIMAL) {
        return compare_decimals(value, base, distance);
    }
    __int128 difference = (__int128)value->u.i64 - base->u.i64;
    if (value->type.id == WEIR_TYPE_DATE) {
        return compare(difference * DAY_MS, distance);
    }
    return compare(difference, weir_type_is_time(value->type.id) ? (__int128)distance * 1000 : distance);
}

struct weir_over_order weir_over_order_of(const struct weir_opspec *op)
{
    const struct weir_over_spec *spec = op->u.own;
    struct weir_over_order order = {.op = op};
    if (!spec->frame.rows && spec->order.count == 1 && !spec->order.items[0].descending) {
        order.time = weir_rowbytes_cell(op->input, spec->order.items[0].column);
        order.is_by_time = weir_type_is_time(weir_schema_field(op->input, order.time.column)->type.id) && order.time.width == sizeof(int64_t);
    }
    return order;
}

int weir__over_compare_to_bound(const struct weir_opspec *op, struct weir_over_row row, struct weir_over_row current, int64_t distance)
{
    const struct weir_over_spec *spec = op->u.own;
    if (spec->frame.rows || distance == INT64_MIN || distance == INT64_MAX) {
        return compare(row.position - current.position, distance);
    }
    if (distance != 0) {
        weir_assert(spec->order.count > 0);
        struct weir_sort_key key = spec->order.items[0];
        struct weir_type type = weir_schema_field(op->input, key.column)->type;
        struct weir_value value = weir_item_value(weir_rowbytes_item(op->input, row.bytes, key.column), type);
        struct weir_value base = weir_item_value(weir_rowbytes_item(op->input, current.bytes, key.column), type);
        if (has_distances(&value) && has_distances(&base)) {
            return key.descending ? -compare_values(&value, &base, -distance) : compare_values(&value, &base, distance);
        }
    }
    return weir_over_are_peers(op, row, current) ? 0 : compare(row.position, current.position);
}
