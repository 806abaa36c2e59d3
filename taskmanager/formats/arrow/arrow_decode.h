/* Copies the values of Arrow arrays into columns, and validates them on the way. Pure. */
#ifndef WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_DECODE_H
#define WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_DECODE_H

#include "common/data/losses.h"
#include "common/data/nested.h"
#include "taskmanager/formats/arrow/arrow_array.h"

/* The caller sets the first two members, and zeroes the rest. */
struct weir_arrow_decoder {
    struct weir_losses *losses; /* may be NULL */
    size_t value_bytes_max;
    const char *problem; /* why the last call stopped early */
    bool has_lost_digits;
    struct weir_nested_writer writers[WEIR_TYPE_DEPTH_MAX + 1]; /* by depth */
};

void weir__arrow_decoder_fini(struct weir_arrow_decoder *decoder);

/* Whether a column of this type can take the array's values. */
bool weir__arrow_fits(const struct weir_arrow_array *array, struct weir_type type);

/* Copies `count` values, beginning with `first`, to the column's rows from `row` on. Returns the number
 * of values before the first bad one. */
uint32_t weir__arrow_decode(struct weir_arrow_decoder *decoder, const struct weir_arrow_array *array, size_t first, uint32_t count,
                            struct weir_column_builder *col, uint32_t row);

#endif
