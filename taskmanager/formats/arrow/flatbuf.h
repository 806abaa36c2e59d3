/*
 * The part of FlatBuffers that Arrow's message headers need: tables, vectors and strings. Objects
 * are identified by their positions in the buffer, and 0 stands for an absent one. Pure.
 *
 * [FLATBUF-1] Any bytes can be read safely. A read beyond the buffer returns 0 and sets `failed`.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_ARROW_FLATBUF_H
#define WEIR_TASKMANAGER_FORMATS_ARROW_FLATBUF_H

#include "common/base/buf.h"

struct weir_flatbuf {
    struct weir_slice bytes;
    bool failed;
};

/* The object to which the offset at that position points. Position 0 points to the root table. */
size_t weir__flatbuf_follow(struct weir_flatbuf *flat, size_t position);

/* A table's field, by its index. A vector's elements are borrowed from the buffer. */
uint64_t weir__flatbuf_number(struct weir_flatbuf *flat, size_t table, size_t field, size_t width, uint64_t absent);
size_t weir__flatbuf_object(struct weir_flatbuf *flat, size_t table, size_t field);
struct weir_slice weir__flatbuf_vector(struct weir_flatbuf *flat, size_t table, size_t field, size_t element_bytes);

/* A writer appends parents before their children. `link` is the position of the offset that will
 * point to the new object. */
enum { WEIR_FLATBUF_SLOT_BYTES = 8 };
#define WEIR_FLATBUF_ABSENT UINT64_MAX

/* Appends a table with one slot for each value, and returns the position of the first slot. */
size_t weir__flatbuf_put_table(struct weir_buf *out, size_t link, const uint64_t *values, size_t count);

/* Appends a vector or string, and returns the position of its elements. They are zero if `data` is NULL. */
size_t weir__flatbuf_put_vector(struct weir_buf *out, size_t link, const void *data, size_t count, size_t element_bytes);

/* Appends zeros until the length modulo 8 equals `remainder`. */
void weir__flatbuf_pad(struct weir_buf *out, size_t remainder);

#endif
