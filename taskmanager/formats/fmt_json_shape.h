/*
 * The fast way to read JSON records. The records of one producer mostly differ only in their values.
 * A record's *shape* is the rest of it: keys, punctuation and blanks. Shapes are learned from records
 * that the general reader (fmt_json.c) has accepted. A record of a known shape is read by comparing
 * the bytes between its values with the expected ones, 16 at a time.
 *
 * [SHAPE-1] A record that is read by its shape gives exactly the row that the general reader gives.
 * [SHAPE-2] Only the general reader refuses a record or leaves one out. On any surprise the row is
 *     undone, and the record is left to it.
 * [SHAPE-3] Nothing is read beyond a record's end: the wide loads work on a copy with padding.
 *     Only the lines of a file are read where they lie, since the caller vouches for the padding.
 * [SHAPE-4] Memory is fixed. When most records have no known shape, all shapes are forgotten and
 *     none is tried for a while, so such input costs little more than the general reader alone.
 * [SHAPE-5] Meanwhile a table of up to 63 columns and fields looks each key up, and reads its value as a shape
 *     would. That serves records whose keys are shuffled or optional. SHAPE-1 to SHAPE-3 hold for it too.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_JSON_SHAPE_H
#define WEIR_TASKMANAGER_FORMATS_FMT_JSON_SHAPE_H

#include "taskmanager/formats/format.h"

struct json_decoder;
struct json_shapes;

/* The decoder outlives its shapes. */
struct json_shapes *weir__json_shapes_create(struct json_decoder *decoder);
void weir__json_shapes_destroy(struct json_shapes *shapes); /* accepts NULL */

/* Appends a row for each record up to the first that it cannot read, and returns their number. The
 * builder has room for `count` rows, and count is not 0. */
uint32_t weir__json_shapes_read(struct json_shapes *shapes, const struct weir_slice *records, uint32_t count,
                                struct weir_batch_builder *builder);

/* `decode_lines` of the format json (format.h). It stops at the first line of no known shape. */
uint32_t weir__json_shapes_decode_lines(struct weir_decoder *base, struct weir_slice *text, uint32_t count,
                                        struct weir_batch_builder *builder);

/* Takes the record at which weir__json_shapes_read has stopped, if the general reader made a row of it. */
void weir__json_shapes_learn(struct json_shapes *shapes, struct weir_slice record);

/* The members that are wanted of an envelope (fmt_envelope.h). A decoder always gives the same names. */
struct json_places {
    const char *const *names; /* in quotes */
    struct weir_slice *const *values;
    size_t count;
};

/* Does what weir__envelope_read does. False if the shape is unknown; some values may be set then. */
bool weir__json_shapes_split(struct json_shapes *shapes, struct weir_slice envelope, const struct json_places *places);

/* Takes an envelope that was not split, and has proved valid. */
void weir__json_shapes_learn_envelope(struct json_shapes *shapes, struct weir_slice envelope, const struct json_places *places);

#endif
