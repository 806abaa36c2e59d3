#include "common/data/rowitems.h"

#include "common/base/assert.h"
#include "common/base/bitmap.h"

enum { LENGTH_BYTES = 4 };

uint8_t weir_rowitems_width(enum weir_type_id id)
{
    return id == WEIR_TYPE_BOOLEAN ? 1 : weir_type_is_view(id) ? 0 : (uint8_t)weir_type_width(id);
}

struct weir_item weir_rowitems_blank(struct weir_type type)
{
    static const uint8_t zeros[sizeof(struct weir_item_room)] = {0};
    return (struct weir_item){.bytes = weir_slice(zeros, type.not_null ? weir_rowitems_width(type.id) : 0), .is_null = !type.not_null};
}

static size_t cell_bytes(uint8_t width)
{
    return width == 0 ? LENGTH_BYTES : width;
}

static size_t fixed_bytes(const uint8_t *widths, uint32_t count)
{
    size_t bytes = weir_bitmap_bytes(count);
    for (uint32_t i = 0; i < count; i++) {
        bytes += cell_bytes(widths[i]);
    }
    return bytes;
}

struct weir_rowitems_writer weir_rowitems_begin(const uint8_t *widths, uint32_t count, struct weir_buf *out)
{
    size_t bytes = fixed_bytes(widths, count);
    weir_buf_clear(out);
    memset(weir_buf_reserve(out, bytes), 0, bytes);
    out->len = bytes;
    return (struct weir_rowitems_writer){.out = out, .widths = widths, .offset = weir_bitmap_bytes(count)};
}

bool weir_rowitems_split(const uint8_t *widths, uint32_t count, struct weir_slice row, struct weir_item *out_items)
{
    size_t offset = weir_bitmap_bytes(count), end = fixed_bytes(widths, count);
    for (uint32_t i = 0; i < count && end <= row.len; offset += cell_bytes(widths[i++])) {
        struct weir_slice bytes = weir_slice(row.data + offset, widths[i]);
        if (widths[i] == 0) {
            bytes = weir_slice(row.data + end, weir_le_get_u32(row.data + offset));
            end += bytes.len;
        }
        out_items[i] = weir_bitmap_get(row.data, i) ? (struct weir_item){.is_null = true} : (struct weir_item){.bytes = bytes};
    }
    return end == row.len;
}

void weir_rowitems_put_key(uint8_t width, struct weir_item item, struct weir_buf *out)
{
    weir_buf_put_u8(out, !item.is_null);
    if (!item.is_null) {
        (width == 0 ? weir_buf_put_bytes : weir_buf_put_slice)(out, item.bytes);
    }
}

struct weir_item weir_rowitems_read_key(uint8_t width, struct weir_reader *reader)
{
    if (weir_read_u8(reader) == 0) {
        return (struct weir_item){.is_null = true};
    }
    struct weir_slice bytes = width == 0 ? weir_read_bytes(reader) : weir_read_raw(reader, width);
    return (struct weir_item){.bytes = bytes, .is_null = reader->failed};
}
