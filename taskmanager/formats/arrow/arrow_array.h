/*
 * The arrays of an Arrow stream. The schema message determines their tree and their SQL types, and
 * each batch message then binds them to its buffers. The input is untrusted. Pure.
 *
 * [ARROW-1] A bound array has `validity` and `values` for all its rows. The offsets in `values` are
 *     not checked yet.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_ARRAY_H
#define WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_ARRAY_H

#include "common/base/arena.h"
#include "common/data/type.h"
#include "taskmanager/formats/arrow/flatbuf.h"

struct weir_arrow_array {
    struct weir_field field;
    uint32_t kind;
    uint32_t width;     /* bytes of each value, offset or view */
    uint32_t list_size; /* elements of a fixed-size list */
    bool has_offsets, has_views, is_unsigned;
    int64_t multiplier, divisor; /* convert a time to the unit of its SQL type */
    uint32_t nchildren;
    struct weir_arrow_array *children;

    /* The rest is borrowed from the current batch. */
    uint64_t length;
    struct weir_slice validity; /* empty if no value is NULL */
    struct weir_slice values;
    struct weir_slice data;         /* the bytes of strings; for views, the batch's whole body */
    struct weir_slice view_buffers; /* the checked offset and size in `data` of each buffer of the views */
};

/* The columns become the children of *out_root. Nested types belong to the caller's type scope.
 * CORRUPT, UNSUPPORTED, LIMIT. */
enum weir_rc weir__arrow_read_schema(struct weir_flatbuf *flat, size_t header, struct weir_arena *arena, struct weir_arrow_array *out_root,
                                     struct weir_error *err) WEIR_CHECKED;

/* The data of a batch. */
struct weir_arrow_body {
    struct weir_slice bytes;
    struct weir_slice buffers; /* the unchecked offset and size in `bytes` of each buffer */
};

/* The body must not be compressed. CORRUPT. */
enum weir_rc weir__arrow_bind(struct weir_arrow_array *root, struct weir_flatbuf *flat, size_t header, struct weir_arrow_body body,
                              struct weir_error *err) WEIR_CHECKED;

#endif
