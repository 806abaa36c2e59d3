#include "taskmanager/connectors/jdbc/jdbc_ranges.h"

#include "common/base/assert.h"
#include "common/data/datetime.h"
#include "common/data/number.h"

enum { RANGE_VERSION = 1 };

/* Version 1: u8 version | column (u32 length + bytes) | five flags of one byte | i64 from | i64 to.
 * The log entry or the file around it has the checksum. */
static void encode(const struct weir_jdbc_range *range, struct weir_buf *out)
{
    weir_buf_put_u8(out, RANGE_VERSION);
    weir_buf_put_bytes(out, range->column);
    weir_buf_put_u8(out, range->is_time);
    weir_buf_put_u8(out, range->has_from);
    weir_buf_put_u8(out, range->has_to);
    weir_buf_put_u8(out, range->includes_to);
    weir_buf_put_u8(out, range->includes_null);
    weir_buf_put_i64(out, range->from);
    weir_buf_put_i64(out, range->to);
}

enum weir_rc weir__jdbc_range_decode(struct weir_slice data, struct weir_jdbc_range *out_range, struct weir_error *err)
{
    struct weir_reader reader = weir_reader(data);
    uint8_t version = weir_read_u8(&reader);
    struct weir_jdbc_range range = {.column = weir_read_bytes(&reader)};
    range.is_time = weir_read_u8(&reader) != 0;
    range.has_from = weir_read_u8(&reader) != 0;
    range.has_to = weir_read_u8(&reader) != 0;
    range.includes_to = weir_read_u8(&reader) != 0;
    range.includes_null = weir_read_u8(&reader) != 0;
    range.from = weir_read_i64(&reader);
    range.to = weir_read_i64(&reader);
    if (reader.failed || version != RANGE_VERSION) {
        return weir_error_set(err, WEIR_CORRUPT, "the scan's range is damaged, or not of version %d", RANGE_VERSION);
    }
    *out_range = range;
    return WEIR_OK;
}

void weir__jdbc_ranges_list(const struct weir_jdbc_partitions *partitions,
                            void (*add)(void *add_ctx, struct weir_split split), void *add_ctx)
{
    weir_assert(partitions->lower.value <= partitions->upper.value);
    __int128 values = (__int128)partitions->upper.value - partitions->lower.value + 1;
    int64_t count = values < partitions->count ? (int64_t)values : partitions->count;
    struct weir_buf data = {0};
    for (int64_t i = 0; i < count; i++) {
        bool is_last = i + 1 == count;
        const struct weir_jdbc_range range = {
            .column = weir_slice_str(partitions->column != NULL ? partitions->column : ""),
            .is_time = partitions->is_time,
            .has_from = i > 0 || partitions->lower.is_given,
            .has_to = !is_last || partitions->upper.is_given,
            .includes_to = is_last,
            .includes_null = i == 0 && !partitions->lower.is_given && !partitions->upper.is_given,
            .from = (int64_t)(partitions->lower.value + values * i / count),
            .to = is_last ? partitions->upper.value : (int64_t)(partitions->lower.value + values * (i + 1) / count),
        };
        char id[WEIR_NUMBER_TEXT_MAX];
        weir_buf_clear(&data);
        encode(&range, &data);
        add(add_ctx, (struct weir_split){weir_slice(id, weir_i64_write(i, id)), weir_buf_slice(&data)});
    }
    weir_buf_fini(&data);
}

static void put_bound(const struct weir_jdbc_range *range, int64_t bound, struct weir_buf *sql)
{
    char text[WEIR_NUMBER_TEXT_MAX];
    if (range->is_time) {
        weir_buf_put_fmt(sql, "TIMESTAMP '%.*s'", (int)weir_timestamp_write(bound, 6, ' ', text), text);
    } else {
        weir_buf_put(sql, text, weir_i64_write(bound, text));
    }
}

void weir__jdbc_range_put_condition(const struct weir_jdbc_range *range, const char *quoted_column, struct weir_buf *sql)
{
    weir_buf_put_str(sql, range->has_from || range->has_to ? "(" : "(TRUE");
    if (range->has_from) {
        weir_buf_put_fmt(sql, "%s >= ", quoted_column);
        put_bound(range, range->from, sql);
    }
    if (range->has_to) {
        weir_buf_put_fmt(sql, "%s%s %s ", range->has_from ? " AND " : "", quoted_column, range->includes_to ? "<=" : "<");
        put_bound(range, range->to, sql);
    }
    if (range->has_to && range->includes_null) {
        weir_buf_put_fmt(sql, " OR %s IS NULL", quoted_column);
    }
    weir_buf_put_u8(sql, ')');
}
