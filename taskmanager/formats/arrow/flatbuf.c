#include "taskmanager/formats/arrow/flatbuf.h"

static bool contains(struct weir_flatbuf *flat, size_t position, size_t bytes)
{
    flat->failed |= position > flat->bytes.len || bytes > flat->bytes.len - position;
    return !flat->failed;
}

static uint64_t load(struct weir_flatbuf *flat, size_t position, size_t width)
{
    uint64_t value = 0;
    if (contains(flat, position, width)) {
        memcpy(&value, flat->bytes.data + position, width);
    }
    return value;
}

static size_t find_field(struct weir_flatbuf *flat, size_t table, size_t field)
{
    if (table == 0) {
        return 0;
    }
    size_t vtable = table - (size_t)(int64_t)(int32_t)load(flat, table, 4);
    size_t entry = 4 + 2 * field;
    size_t offset = entry < load(flat, vtable, 2) ? load(flat, vtable + entry, 2) : 0;
    return offset == 0 ? 0 : table + offset;
}

size_t weir__flatbuf_follow(struct weir_flatbuf *flat, size_t position)
{
    return position + load(flat, position, 4);
}

uint64_t weir__flatbuf_number(struct weir_flatbuf *flat, size_t table, size_t field, size_t width, uint64_t absent)
{
    size_t position = find_field(flat, table, field);
    return position == 0 ? absent : load(flat, position, width);
}

size_t weir__flatbuf_object(struct weir_flatbuf *flat, size_t table, size_t field)
{
    size_t position = find_field(flat, table, field);
    return position == 0 ? 0 : weir__flatbuf_follow(flat, position);
}

struct weir_slice weir__flatbuf_vector(struct weir_flatbuf *flat, size_t table, size_t field, size_t element_bytes)
{
    size_t vector = weir__flatbuf_object(flat, table, field);
    size_t bytes = vector == 0 ? 0 : load(flat, vector, 4) * element_bytes;
    return contains(flat, vector + 4, bytes) ? weir_slice(flat->bytes.data + vector + 4, bytes) : weir_slice(flat->bytes.data, 0);
}

void weir__flatbuf_pad(struct weir_buf *out, size_t remainder)
{
    while (out->len % 8 != remainder) {
        weir_buf_put_u8(out, 0);
    }
}

/* Tables and vectors begin with four bytes, after which their contents are aligned for any number. */
static void begin_object(struct weir_buf *out, size_t link)
{
    weir__flatbuf_pad(out, 4);
    weir_buf_set_u32(out, link, (uint32_t)(out->len - link));
}

size_t weir__flatbuf_put_table(struct weir_buf *out, size_t link, const uint64_t *values, size_t count)
{
    weir__flatbuf_pad(out, 0);
    size_t vtable = out->len;
    weir_buf_put_u16(out, (uint16_t)(4 + 2 * count));
    weir_buf_put_u16(out, (uint16_t)(4 + WEIR_FLATBUF_SLOT_BYTES * count));
    for (size_t i = 0; i < count; i++) {
        weir_buf_put_u16(out, (uint16_t)(values[i] == WEIR_FLATBUF_ABSENT ? 0 : 4 + WEIR_FLATBUF_SLOT_BYTES * i));
    }
    begin_object(out, link);
    weir_buf_put_u32(out, (uint32_t)(out->len - vtable));
    weir_buf_put(out, values, WEIR_FLATBUF_SLOT_BYTES * count);
    return out->len - WEIR_FLATBUF_SLOT_BYTES * count;
}

size_t weir__flatbuf_put_vector(struct weir_buf *out, size_t link, const void *data, size_t count, size_t element_bytes)
{
    begin_object(out, link);
    weir_buf_put_u32(out, (uint32_t)count);
    size_t position = out->len;
    size_t bytes = count * element_bytes;
    memset(weir_buf_reserve(out, bytes + 1), 0, bytes + 1); /* a string ends with a zero */
    if (data != NULL) {
        memcpy(out->data + position, data, bytes);
    }
    out->len += bytes + 1;
    return position;
}
