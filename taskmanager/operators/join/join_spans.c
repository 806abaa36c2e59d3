#include "taskmanager/operators/join/join_spans.h"

#include <math.h>

/* Equal decimals of different scales may be rounded to positions that are so far apart. */
static const int64_t rounding_max = 64;

static double decimal_value(const struct weir_column *col, uint32_t row)
{
    double unit = 1;
    for (uint32_t i = 0; i < col->type.scale; i++) {
        unit *= 10;
    }
    return (double)WEIR_COLUMN_VALUES(col, const __int128)[row] / unit;
}

static double value_of(const struct weir_column *col, uint32_t row)
{
    if (col->type.id == WEIR_TYPE_DECIMAL) {
        return decimal_value(col, row);
    }
    if (col->type.id == WEIR_TYPE_DOUBLE) {
        return WEIR_COLUMN_VALUES(col, const double)[row];
    }
    if (col->type.id == WEIR_TYPE_FLOAT) {
        return (double)WEIR_COLUMN_VALUES(col, const float)[row];
    }
    switch (weir_type_width(col->type.id)) {
    case 1:
        return WEIR_COLUMN_VALUES(col, const int8_t)[row];
    case 2:
        return WEIR_COLUMN_VALUES(col, const int16_t)[row];
    case 4:
        return WEIR_COLUMN_VALUES(col, const int32_t)[row];
    default:
        return (double)WEIR_COLUMN_VALUES(col, const int64_t)[row];
    }
}

int64_t weir_join_position(const struct weir_column *col, uint32_t row)
{
    double value = weir_column_is_null(col, row) ? (double)NAN : value_of(col, row);
    if (isnan(value)) {
        return WEIR_JOIN_NO_POSITION;
    }
    int64_t bits = 0;
    memcpy(&bits, &value, sizeof(bits));
    return bits < 0 ? -(bits & INT64_MAX) : bits;
}

static bool is_empty(struct weir_join_span span)
{
    return span.ends[0] > span.ends[1];
}

void weir_join_span_limit(struct weir_join_span *span, uint32_t end, int64_t position)
{
    if (position == WEIR_JOIN_NO_POSITION) {
        *span = WEIR_JOIN_SPAN_NONE;
    } else if (!is_empty(*span)) {
        span->ends[end] = end == 0 ? position - rounding_max : position + rounding_max;
    }
}

/* The rows that one bound may have passed when it moved. */
static struct weir_join_span passed_by(uint32_t end, int64_t old, int64_t new)
{
    if (old == WEIR_JOIN_SPAN_ALL.ends[end] && new == old) {
        return WEIR_JOIN_SPAN_NONE;
    }
    struct weir_join_span span = {{old < new ? old : new, old < new ? new : old}};
    span.ends[1 - end] += end == 0 ? 2 * rounding_max : -2 * rounding_max;
    return span;
}

static bool overlap(struct weir_join_span a, struct weir_join_span b)
{
    return !is_empty(a) && !is_empty(b) && a.ends[0] <= b.ends[1] && b.ends[0] <= a.ends[1];
}

uint32_t weir_join_spans_of_update(struct weir_join_span old, struct weir_join_span new, bool only_changes,
                                   struct weir_join_span out_spans[2])
{
    struct weir_join_span a = old, b = new;
    if (only_changes && overlap(old, new)) {
        a = passed_by(0, old.ends[0], new.ends[0]);
        b = passed_by(1, old.ends[1], new.ends[1]);
    }
    if (overlap(a, b)) {
        a = (struct weir_join_span){{a.ends[0] < b.ends[0] ? a.ends[0] : b.ends[0], a.ends[1] > b.ends[1] ? a.ends[1] : b.ends[1]}};
        b = WEIR_JOIN_SPAN_NONE;
    }
    out_spans[0] = is_empty(a) ? b : a;
    out_spans[1] = b;
    return (uint32_t)!is_empty(a) + !is_empty(b);
}
