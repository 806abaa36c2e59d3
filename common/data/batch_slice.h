/* Ranges of a batch's logical rows. */
#ifndef WEIR_COMMON_DATA_BATCH_SLICE_H
#define WEIR_COMMON_DATA_BATCH_SLICE_H

#include "common/data/batch.h"

/* A new reference to the rows [first, first + count). It shares the batch's columns. */
struct weir_batch *weir_batch_slice(struct weir_batch *batch, uint32_t first, uint32_t count);

/* True if the row is an UPDATE_BEFORE, so that the next row belongs to it. */
bool weir_batch_begins_update(const struct weir_batch *batch, uint32_t row);

static inline uint32_t weir_batch_physical(const struct weir_batch *batch, uint32_t row)
{
    return batch->sel == NULL ? row : weir_batch_sel(batch)[row];
}

static inline enum weir_row_kind weir_batch_kind(const struct weir_batch *batch, uint32_t row)
{
    return batch->row_kinds == NULL ? WEIR_INSERT : (enum weir_row_kind)batch->row_kinds->data[weir_batch_physical(batch, row)];
}

static inline bool weir_batch_retracts(const struct weir_batch *batch, uint32_t row)
{
    return weir_batch_kind(batch, row) == WEIR_UPDATE_BEFORE || weir_batch_kind(batch, row) == WEIR_DELETE;
}

/* True if the row is an UPDATE_AFTER that directly follows an UPDATE_BEFORE. */
static inline bool weir_batch_ends_update(const struct weir_batch *batch, uint32_t row)
{
    return row > 0 && weir_batch_kind(batch, row) == WEIR_UPDATE_AFTER && weir_batch_kind(batch, row - 1) == WEIR_UPDATE_BEFORE;
}

/* True if two physical rows, such as those of an update, have the same bits in the column. */
static inline bool weir_column_rows_equal(const struct weir_column *col, uint32_t a, uint32_t b)
{
    bool null = weir_column_is_null(col, a);
    if (null || weir_column_is_null(col, b)) {
        return null && weir_column_is_null(col, b);
    }
    if (col->type.id == WEIR_TYPE_BOOLEAN) {
        return weir_column_bool(col, a) == weir_column_bool(col, b);
    }
    if (weir_type_is_view(col->type.id)) {
        return weir_slice_eq(weir_column_slice(col, a), weir_column_slice(col, b));
    }
    uint32_t width = weir_type_width(col->type.id);
    return memcmp(col->values->data + (size_t)a * width, col->values->data + (size_t)b * width, width) == 0;
}

/* Lowers *inout_end to `wanted`, or to the next position that does not separate the rows of an update.
 * Returns the rows that were cut off, or NULL if there are none. `wanted` is at least 1. */
struct weir_batch *weir_batch_cut_off(struct weir_batch *batch, uint32_t wanted, uint32_t *inout_end);

#endif
