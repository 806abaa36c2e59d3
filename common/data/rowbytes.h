/*
 * Whole rows as bytes, for operators that keep rows. Both directions work column by column.
 *
 * [ROWBYTES-1] Rows with the same values have the same bytes, so a retraction finds its row.
 *
 * The bytes are stored in state. A row begins with a bit for each column, which is set for NULL.
 * Then each column has a cell of fixed width: its value in little endian, or the u32 length of a
 * string or nested value. The cell of a NULL is zero. The strings follow in the columns' order.
 */
#ifndef WEIR_COMMON_DATA_ROWBYTES_H
#define WEIR_COMMON_DATA_ROWBYTES_H

#include "common/base/arena.h"
#include "common/data/nested.h"

/* Returns the bytes of the physical rows rows[0..count), or of the first `count` if rows is NULL.
 * They lie in the arena. */
struct weir_slice *weir_rowbytes_encode(const struct weir_batch *batch, const uint16_t *rows, uint32_t count,
                                        struct weir_arena *arena);

/* Makes a column for each field of the schema, which the caller owns. An empty slice gives a row
 * of NULLs. If `wanted` is not NULL, the columns for which it is false hold zeros.
 * count <= WEIR_BATCH_ROWS_MAX. CORRUPT: a row is not of this schema. */
enum weir_rc weir_rowbytes_decode(const struct weir_schema *schema, const struct weir_slice *rows, uint32_t count,
                                  const bool *wanted, struct weir_mem *mem, struct weir_column *out_cols,
                                  struct weir_error *err) WEIR_CHECKED;

/* One value of a row, which borrows its bytes. A value that lies beyond the row is NULL. */
struct weir_item weir_rowbytes_item(const struct weir_schema *schema, struct weir_slice row, uint32_t column);

/* The place of a column, for reading it in many rows. */
struct weir_rowbytes_cell {
    const struct weir_schema *schema;
    uint32_t column, offset;
    uint32_t width; /* 0 for a string or a nested value */
};

struct weir_rowbytes_cell weir_rowbytes_cell(const struct weir_schema *schema, uint32_t column);

/* As weir_rowbytes_item, but the result fits into registers: its data is NULL for NULL. */
static inline struct weir_slice weir_rowbytes_read(const struct weir_rowbytes_cell *cell, struct weir_slice row)
{
    if (cell->width == 0) {
        return weir_rowbytes_item(cell->schema, row, cell->column).bytes;
    }
    bool is_null = cell->offset + cell->width > row.len || (row.data[cell->column / 8] >> cell->column % 8 & 1) != 0;
    return is_null ? weir_slice(NULL, 0) : weir_slice(row.data + cell->offset, cell->width);
}

#endif
