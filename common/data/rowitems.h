/*
 * One row as bytes (rowbytes.h) and its key (rowkey.h), written and read value by value. That suits
 * input that comes row by row, such as a database's log. Pure.
 *
 * The functions take a width for each column, which says all that the bytes depend on.
 */
#ifndef WEIR_COMMON_DATA_ROWITEMS_H
#define WEIR_COMMON_DATA_ROWITEMS_H

#include "common/base/assert.h"
#include "common/base/bitmap.h"
#include "common/data/nested.h"

/* The bytes of a value of this type; 0 for strings and nested values. */
uint8_t weir_rowitems_width(enum weir_type_id id);

/* What stands in a column whose value is not known: NULL, or else zero or the empty string. */
struct weir_item weir_rowitems_blank(struct weir_type type);

struct weir_rowitems_writer {
    struct weir_buf *out;
    const uint8_t *widths;
    uint32_t column; /* the next one */
    size_t offset;   /* of its cell */
};

/* Empties `out`, and begins a row in it. The row is complete when each column has been added, in order. */
struct weir_rowitems_writer weir_rowitems_begin(const uint8_t *widths, uint32_t count, struct weir_buf *out);

/* Inline, since an item that is passed on the stack stalls the processor. */
static inline void weir_rowitems_add(struct weir_rowitems_writer *writer, struct weir_item item)
{
    uint8_t width = writer->widths[writer->column];
    uint8_t *cell = writer->out->data + writer->offset;
    if (item.is_null) {
        weir_bitmap_set(writer->out->data, writer->column);
    } else if (width == 0) {
        weir_le_put_u32(cell, (uint32_t)item.bytes.len);
        weir_buf_put_slice(writer->out, item.bytes);
    } else if (width == sizeof(uint64_t) && item.bytes.len == width) {
        memcpy(cell, item.bytes.data, sizeof(uint64_t));
    } else {
        weir_assert(item.bytes.len == width);
        memcpy(cell, item.bytes.data, item.bytes.len);
    }
    writer->column++;
    writer->offset += width == 0 ? sizeof(uint32_t) : width;
}

/* Gives the `count` values of a row, which borrow its bytes. False: the row has other columns. */
bool weir_rowitems_split(const uint8_t *widths, uint32_t count, struct weir_slice row, struct weir_item *out_items) WEIR_CHECKED;

/* Appends one value of a key, or reads it. After damaged bytes the reader has failed. */
void weir_rowitems_put_key(uint8_t width, struct weir_item item, struct weir_buf *out);
struct weir_item weir_rowitems_read_key(uint8_t width, struct weir_reader *reader);

#endif
