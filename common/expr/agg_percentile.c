/*
 * PERCENTILE and APPROX_PERCENTILE. Both count how often each value occurs, so rows can be merged
 * and taken back in any order. APPROX_PERCENTILE first rounds a value to 7 significant bits, which
 * moves it by less than 0.8% and leaves 64 different values between two powers of two.
 *
 * The argument is ROW(value, percentage or ARRAY of them [, frequency]). An accumulator is stored as
 * no bytes if it is empty, and otherwise as
 *
 *     u8 version | u32 length | the percentages, as an item (nested.h) | for each bin: i64 key, i64 count
 *
 * The rounding belongs to the version, since a retraction must find the bin of its row.
 */
#include "common/expr/agg_basic.h"

#include "common/data/nested.h"

#include <math.h>
#include <stdlib.h>

enum { STATE_VERSION = 1, ROUNDED_OFF_BITS = 46, UNTIDY_MIN = 16, BLOCK_BINS = 128 };
enum { SORT_COST = 16 }; /* sorting a bin costs about as much as copying so many */

struct bin {
    int64_t key; /* the value, as key_of gives it */
    int64_t count;
};

struct bins {
    struct bin *items;
    size_t count;
};

/* New values are appended to the bins, and are sorted in when there are enough of them. */
struct histogram {
    uint32_t percentages, index; /* handles into the heap, or 0 */
    uint64_t bins;              /* likewise */
    uint64_t total;             /* the sum of all counts; it may wrap around */
    uint32_t sorted;            /* so many bins at the front have ascending keys */
    uint32_t untidy;            /* bins that were appended or emptied since they were last sorted */
};

_Static_assert(sizeof(struct histogram) == 32, "OVER stores the offsets of its accumulators");

/* Lets a result skip the sorted bins a block at a time. It exists if they fill a block, and is not stored. */
struct index {
    uint64_t resorted; /* appended bins that results have had to sort since the last tidying */
    __int128 counts[]; /* the sum of the positive counts in each full block */
};

/* --- values ----------------------------------------------------------------------------------- */

/* Keys are ordered as their values are, with NaN as the greatest. */
static int64_t key_of(double value)
{
    double magnitude = fabs(value);
    int64_t bits;
    memcpy(&bits, &magnitude, sizeof(bits));
    return value < 0 ? -bits : bits;
}

static double value_of(int64_t key)
{
    uint64_t bits = key < 0 ? -(uint64_t)key : (uint64_t)key;
    double magnitude;
    memcpy(&magnitude, &bits, sizeof(bits));
    return key < 0 ? -magnitude : magnitude;
}

/* This uses no logarithm, since a retraction must find its bin with any version of libm. */
static double round_value(double value)
{
    if (!isnormal(value)) {
        return value;
    }
    const int64_t step = INT64_C(1) << ROUNDED_OFF_BITS;
    int64_t key = (key_of(fabs(value)) + step / 2) / step * step;
    return copysign(value_of(isinf(value_of(key)) ? key - step : key), value);
}

/* NULL gives NaN. */
static double double_of(struct weir_item item)
{
    struct weir_value value = weir_item_value(item, weir_type_of(WEIR_TYPE_DOUBLE));
    return value.is_null ? NAN : value.u.f64;
}

bool weir__agg_are_percentages(const struct weir_value *value)
{
    if (value->is_null || value->type.id == WEIR_TYPE_DOUBLE) {
        return !value->is_null && value->u.f64 >= 0 && value->u.f64 <= 1;
    }
    struct weir_item_room room;
    struct weir_nested elements = weir_nested_open(weir_item_of(value, &room).bytes);
    bool are = true;
    for (uint32_t i = 0; i < elements.count; i++) {
        double percentage = double_of(weir_nested_item(&elements, i));
        are = are && percentage >= 0 && percentage <= 1;
    }
    return are;
}

/* --- bins ------------------------------------------------------------------------------------- */

/* The bins may be changed in place, since their handle is never shared. */
static struct bins bins_of(const struct histogram *histogram, const struct weir_agg_heap *heap)
{
    struct weir_slice bytes = histogram->bins == 0 ? weir_slice_str("") : weir__agg_heap_get(heap, histogram->bins);
    return (struct bins){(struct bin *)(uintptr_t)bytes.data, bytes.len / sizeof(struct bin)};
}

static struct index *index_of(const struct histogram *histogram, const struct weir_agg_heap *heap)
{
    return histogram->index == 0 ? NULL : (struct index *)(uintptr_t)weir__agg_heap_get(heap, histogram->index).data;
}

/* A count is negative if a value was taken back after its row had expired. */
static int64_t present_count(struct bin bin)
{
    return bin.count > 0 ? bin.count : 0;
}

static void build_index(struct histogram *histogram, struct weir_agg_heap *heap)
{
    size_t blocks = histogram->sorted / BLOCK_BINS, bytes = sizeof(struct index) + blocks * sizeof(__int128);
    if (blocks == 0 && histogram->index == 0) {
        return;
    }
    struct bins bins = bins_of(histogram, heap);
    struct index *index = weir_calloc(1, bytes);
    for (size_t i = 0; i < blocks * BLOCK_BINS; i++) {
        index->counts[i / BLOCK_BINS] += present_count(bins.items[i]);
    }
    histogram->index = (uint32_t)weir__agg_heap_put(heap, histogram->index, weir_slice(index, bytes));
    weir_free(index);
}

static int compare_bins(const void *a, const void *b)
{
    int64_t left = ((const struct bin *)a)->key, right = ((const struct bin *)b)->key;
    return (left > right) - (left < right);
}

static enum weir_rc add_count(struct bin *bin, int64_t count, struct weir_error *err)
{
    if (__builtin_add_overflow(bin->count, count, &bin->count)) {
        return weir_error_set(err, WEIR_DATA, "PERCENTILE: the frequencies of one value add up to more than a BIGINT "
                              "holds; scale them down");
    }
    return WEIR_OK;
}

/* Gives each value once, in ascending order, unless its count is 0. The caller frees the items, also
 * after DATA. */
static enum weir_rc sum_bins(struct bins bins, size_t sorted, struct bins *sums, struct weir_error *err)
{
    weir_assert(sorted <= bins.count);
    /* The appended bins are sorted at the end of the result, which never overtakes them. */
    struct bin *items = weir_malloc((bins.count + 1) * sizeof(struct bin));
    memcpy(items + sorted, bins.items + sorted, (bins.count - sorted) * sizeof(struct bin));
    qsort(items + sorted, bins.count - sorted, sizeof(struct bin), compare_bins);
    *sums = (struct bins){items, 0};
    enum weir_rc rc = WEIR_OK;
    for (size_t old = 0, appended = sorted; rc == WEIR_OK && (old < sorted || appended < bins.count);) {
        bool takes_old = old < sorted && (appended == bins.count || bins.items[old].key <= items[appended].key);
        struct bin sum = takes_old ? bins.items[old++] : items[appended++];
        while (rc == WEIR_OK && appended < bins.count && items[appended].key == sum.key) {
            rc = add_count(&sum, items[appended++].count, err);
        }
        items[sums->count] = sum;
        sums->count += sum.count != 0;
    }
    return rc;
}

static void release(uint8_t *acc, struct weir_agg_heap *heap)
{
    struct histogram *histogram = ACC(struct histogram, acc);
    if (histogram->percentages != 0) {
        weir__agg_heap_drop(heap, histogram->percentages);
    }
    if (histogram->bins != 0) {
        weir__agg_heap_drop(heap, histogram->bins);
    }
    if (histogram->index != 0) {
        weir__agg_heap_drop(heap, histogram->index);
    }
    *histogram = (struct histogram){0};
}

static enum weir_rc tidy(struct histogram *histogram, struct weir_agg_heap *heap, struct weir_error *err)
{
    struct bins sums;
    enum weir_rc rc = sum_bins(bins_of(histogram, heap), histogram->sorted, &sums, err);
    histogram->bins = weir__agg_heap_put(heap, histogram->bins, weir_slice(sums.items, sums.count * sizeof(struct bin)));
    histogram->sorted = (uint32_t)sums.count;
    histogram->untidy = 0;
    build_index(histogram, heap);
    if (sums.count == 0) {
        release((uint8_t *)histogram, heap);
    }
    weir_free(sums.items);
    return rc;
}

static enum weir_rc add_bin(struct histogram *histogram, struct bin bin, struct weir_slice percentages,
                            struct weir_agg_heap *heap, struct weir_error *err)
{
    if (histogram->percentages == 0) {
        histogram->percentages = (uint32_t)weir__agg_heap_put(heap, 0, percentages);
    }
    struct bin *known = bsearch(&bin, bins_of(histogram, heap).items, histogram->sorted, sizeof(bin), compare_bins);
    int64_t before = known == NULL ? 0 : present_count(*known);
    uint8_t *room = NULL;
    enum weir_rc rc = known != NULL ? add_count(known, bin.count, err)
                                    : weir__agg_heap_extend(heap, &histogram->bins, sizeof(bin), &room, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (room != NULL) {
        memcpy(room, &bin, sizeof(bin));
    }
    struct index *index = index_of(histogram, heap);
    size_t block = known == NULL ? SIZE_MAX : (size_t)(known - bins_of(histogram, heap).items) / BLOCK_BINS;
    if (block < histogram->sorted / BLOCK_BINS) {
        index->counts[block] += present_count(*known) - before;
    }
    histogram->untidy += known == NULL || known->count == 0;
    histogram->total += (uint64_t)bin.count;
    /* Where rows are updated, a partial total is 0 all the time, while its bins are not. */
    bool may_be_empty = histogram->total == 0 && histogram->untidy >= histogram->sorted;
    bool is_due = histogram->untidy > UNTIDY_MIN + histogram->sorted / 4 || (index != NULL && index->resorted * SORT_COST > histogram->sorted);
    return may_be_empty || is_due ? tidy(histogram, heap, err) : WEIR_OK;
}

/* --- the accumulator -------------------------------------------------------------------------- */

static enum weir_rc add_row(struct histogram *histogram, struct weir_value row, int sign, bool rounds,
                            struct weir_agg_heap *heap, struct weir_error *err)
{
    struct weir_item_room room;
    struct weir_nested fields = weir_nested_open(weir_item_of(&row, &room).bytes);
    struct weir_item number = weir_nested_item(&fields, 0);
    struct weir_value frequency = {.u.i64 = 1};
    if (fields.count > 2) {
        frequency = weir_item_value(weir_nested_item(&fields, 2), weir_type_of(WEIR_TYPE_BIGINT));
    }
    if (number.is_null || frequency.is_null || frequency.u.i64 <= 0) {
        return WEIR_OK;
    }
    double value = double_of(number);
    struct bin bin = {key_of(rounds ? round_value(value) : value), sign * frequency.u.i64};
    struct weir_item percentages = weir_nested_item(&fields, 1);
    return percentages.bytes.len == 0 ? WEIR_OK : add_bin(histogram, bin, percentages.bytes, heap, err);
}

static enum weir_rc merge(uint8_t *into, const uint8_t *from, struct weir_agg_heap *into_heap,
                          const struct weir_agg_heap *from_heap, struct weir_error *err)
{
    weir_assert(into != from);
    const struct histogram *source = CONST_ACC(struct histogram, from);
    struct bins bins = bins_of(source, from_heap);
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < bins.count; i++) {
        struct weir_slice percentages = weir__agg_heap_get(from_heap, source->percentages);
        rc = add_bin(ACC(struct histogram, into), bins.items[i], percentages, into_heap, err);
    }
    return rc;
}

static void encode(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_buf *out)
{
    const struct histogram *histogram = CONST_ACC(struct histogram, acc);
    struct bins bins = bins_of(histogram, heap);
    if (bins.count == 0) {
        return;
    }
    struct weir_slice percentages = weir__agg_heap_get(heap, histogram->percentages);
    weir_buf_put_u8(out, STATE_VERSION);
    weir_buf_put_u32(out, (uint32_t)percentages.len);
    weir_buf_put_slice(out, percentages);
    for (size_t i = 0; i < bins.count; i++) {
        weir_buf_put_u64(out, (uint64_t)bins.items[i].key);
        weir_buf_put_u64(out, (uint64_t)bins.items[i].count);
    }
}

static enum weir_rc decode(struct weir_slice bytes, uint8_t *acc, struct weir_agg_heap *heap, struct weir_error *err)
{
    if (bytes.len == 0) {
        return WEIR_OK;
    }
    struct weir_reader reader = weir_reader(bytes);
    uint8_t version = weir_read_u8(&reader);
    if (version != STATE_VERSION) {
        return weir_error_set(err, WEIR_CORRUPT, "the counts of a percentile have version %u, and this release reads version "
                              "%d; use the release that wrote them", version, STATE_VERSION);
    }
    struct weir_slice percentages = weir_read_raw(&reader, weir_read_u32(&reader));
    if (reader.failed || reader.rest.len % sizeof(struct bin) != 0) {
        return weir_error_set(err, WEIR_CORRUPT, "the counts of a percentile end within a value");
    }
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && reader.rest.len > 0) {
        struct bin bin = {.key = (int64_t)weir_read_u64(&reader)};
        bin.count = (int64_t)weir_read_u64(&reader);
        rc = add_bin(ACC(struct histogram, acc), bin, percentages, heap, err);
    }
    return rc;
}

/* --- results ---------------------------------------------------------------------------------- */

/* All values, as two ascending lists that have no key in common. */
struct ranking {
    struct bins sorted, appended;
    const struct index *index;
    __int128 total;
};

static __int128 count_values(const struct ranking *ranking)
{
    __int128 total = 0;
    size_t blocks = ranking->sorted.count / BLOCK_BINS;
    for (size_t i = 0; i < blocks; i++) {
        total += ranking->index->counts[i];
    }
    for (size_t i = blocks * BLOCK_BINS; i < ranking->sorted.count; i++) {
        total += present_count(ranking->sorted.items[i]);
    }
    for (size_t i = 0; i < ranking->appended.count; i++) {
        total += present_count(ranking->appended.items[i]);
    }
    return total;
}

/* The least value has the rank 1. */
static double value_at(const struct ranking *ranking, double rank)
{
    struct bins sorted = ranking->sorted, appended = ranking->appended;
    __int128 left = rank < (double)ranking->total ? (__int128)fmax(rank, 1) : ranking->total;
    size_t old = 0, added = 0;
    for (; old + BLOCK_BINS <= sorted.count; old += BLOCK_BINS) {
        __int128 count = ranking->index->counts[old / BLOCK_BINS];
        size_t end = added;
        for (; end < appended.count && appended.items[end].key < sorted.items[old + BLOCK_BINS - 1].key; end++) {
            count += present_count(appended.items[end]);
        }
        if (count >= left) {
            break;
        }
        left -= count;
        added = end;
    }
    struct bin bin = {0};
    for (; left > 0; left -= present_count(bin)) {
        weir_assert(old < sorted.count || added < appended.count);
        bool takes_old = old < sorted.count && (added == appended.count || sorted.items[old].key < appended.items[added].key);
        bin = takes_old ? sorted.items[old++] : appended.items[added++];
    }
    return value_of(bin.key);
}

static struct weir_value interpolate(const struct ranking *ranking, struct weir_item percentage)
{
    double rank = 1 + double_of(percentage) * ((double)ranking->total - 1), share = rank - floor(rank);
    double below = value_at(ranking, floor(rank)), above = value_at(ranking, ceil(rank));
    return (struct weir_value){.type.id = WEIR_TYPE_DOUBLE, .u.f64 = below == above ? below : (1 - share) * below + share * above};
}

static enum weir_rc result(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_type type,
                           struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    const struct histogram *histogram = CONST_ACC(struct histogram, acc);
    struct bins bins = bins_of(histogram, heap), appended = {bins.items + histogram->sorted, bins.count - histogram->sorted};
    struct index *index = index_of(histogram, heap);
    if (index != NULL) {
        index->resorted += appended.count;
    }
    struct ranking ranking = {.sorted = {bins.items, histogram->sorted}, .index = index};
    enum weir_rc rc = sum_bins(appended, 0, &ranking.appended, err);
    ranking.total = count_values(&ranking);
    if (rc != WEIR_OK || ranking.total == 0) {
        weir_column_builder_put_null(col, row);
    } else if (type.id == WEIR_TYPE_DOUBLE) {
        struct weir_item percentage = {.bytes = weir__agg_heap_get(heap, histogram->percentages)};
        struct weir_value value = interpolate(&ranking, percentage);
        weir_value_put(&value, col, row);
    } else {
        struct weir_nested percentages = weir_nested_open(weir__agg_heap_get(heap, histogram->percentages));
        struct weir_nested_writer writer = {0};
        for (uint32_t i = 0; i < percentages.count; i++) {
            struct weir_value value = interpolate(&ranking, weir_nested_item(&percentages, i));
            weir_nested_add_value(&writer, &value);
        }
        rc = weir__agg_put_nested(&writer, col, row, err);
    }
    weir_free(ranking.appended.items);
    return rc;
}

#define PERCENTILE_AGG(id, title, rounds)                                                                         \
    static enum weir_rc id##_update(uint8_t *const *accs, uint32_t offset, const struct weir_column *arg,         \
                                    const uint16_t *rows, uint32_t count, const int8_t *sign,                     \
                                    struct weir_agg_heap *heap, struct weir_error *err)                           \
    {                                                                                                             \
        enum weir_rc rc = WEIR_OK;                                                                                \
        for (uint32_t i = 0; rc == WEIR_OK && i < count; i++) {                                                   \
            rc = add_row(ACC(struct histogram, accs[i] + offset), weir_value_get(arg, rows[i]),                   \
                         sign == NULL ? 1 : sign[i], rounds, heap, err);                                          \
        }                                                                                                         \
        return rc;                                                                                                \
    }                                                                                                             \
    const struct weir_agg weir__agg_##id = {.name = title, .acc_bytes = sizeof(struct histogram),                 \
                                            .retractable = true, .uses_heap = true, .grows = !(rounds),           \
                                            .update = id##_update, .merge = merge, .result = result,              \
                                            .release = release, .encode = encode, .decode = decode}

PERCENTILE_AGG(percentile, "PERCENTILE", false);
PERCENTILE_AGG(approx_percentile, "APPROX_PERCENTILE", true);
