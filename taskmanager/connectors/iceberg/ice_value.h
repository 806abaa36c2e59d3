/*
 * Single values of scalar fields, as metadata has them. Pure.
 *
 * A value's *cell* is a form of bytes that stays the same when its field's type grows: integers and
 * times have 8 bytes, a float is a double, a decimal has 16 bytes, all little endian; a boolean has
 * one byte, and the others are their bytes. The data of NULL's cell is NULL.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VALUE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VALUE_H

#include "common/data/value.h"
#include "taskmanager/connectors/iceberg/ice_schema.h"

enum { ICE_UUID_BYTES = 16, ICE_UUID_TEXT_BYTES = 36 };

struct ice_room {
    uint8_t bytes[ICE_UUID_TEXT_BYTES + 1];
};

/* The results of these functions lie in the room, or borrow from the argument. */

/* The cell of a value that the field can hold (weir__ice_binding_check_rows). */
struct weir_slice weir__ice_cell_of(enum ice_kind kind, const struct weir_value *value, struct ice_room *room);

/* Fills a value whose type is set and bound to the field. False: the cell does not fit that type. */
bool weir__ice_cell_value(const struct ice_field *field, struct weir_slice cell, struct ice_room *room, struct weir_value *value);

/* Between a cell that is not NULL and the bytes of a bound. A damaged bound gives NULL's cell. */
struct weir_slice weir__ice_cell_to_bound(enum ice_kind kind, struct weir_slice cell, struct ice_room *room);
struct weir_slice weir__ice_cell_of_bound(enum ice_kind kind, struct weir_slice bound, struct ice_room *room);

/* The cell of the field's initial default, in the arena. CORRUPT, UNSUPPORTED. */
enum weir_rc weir__ice_cell_of_default(const struct ice_field *field, struct weir_arena *arena, struct weir_slice *out_cell,
                                       struct weir_error *err) WEIR_CHECKED;

/* True if the cell has the size that those of the kind have. */
bool weir__ice_cell_fits(enum ice_kind kind, struct weir_slice cell);
bool weir__ice_cell_is_nan(enum ice_kind kind, struct weir_slice cell);

/* Orders two cells that are neither NULL nor NaN: negative, 0 or positive. */
int weir__ice_cell_compare(enum ice_kind kind, struct weir_slice a, struct weir_slice b);

/* The number in a cell of 8 or 16 bytes, and the cell of a number. */
__int128 weir__ice_cell_number(struct weir_slice cell);
struct weir_slice weir__ice_cell_of_number(enum ice_kind kind, __int128 number, struct ice_room *room);

/* Reads a decimal's digits, the most significant byte first. False: they need more than 16 bytes. */
bool weir__ice_decimal_read(struct weir_slice bytes, __int128 *out_number);

/* The fewest bytes that hold every decimal of that precision. */
uint32_t weir__ice_decimal_bytes(uint8_t precision);

/* The text has small letters, so that each uuid has only one. False: it is not such a text. */
bool weir__ice_uuid_read(struct weir_slice text, uint8_t out_bytes[ICE_UUID_BYTES]);
void weir__ice_uuid_write(const uint8_t bytes[ICE_UUID_BYTES], char out_text[ICE_UUID_TEXT_BYTES + 1]);

#endif
