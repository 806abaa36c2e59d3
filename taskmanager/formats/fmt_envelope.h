/*
 * Envelopes of JSON around rows of the format "json". An envelope is taken apart into the JSON of
 * its members, without a tree. All slices borrow the record. Pure.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_ENVELOPE_H
#define WEIR_TASKMANAGER_FORMATS_FMT_ENVELOPE_H

#include "common/data/nested.h"
#include "common/json/json.h"
#include "taskmanager/formats/fmt_json_shape.h"
#include "taskmanager/formats/format.h"

struct json_members {
    struct weir_json json;
    bool has_begun, has_ended;
    struct weir_slice name, value; /* as JSON; null is empty, but its data is not NULL */
};

static inline struct json_members members_of(struct weir_slice object)
{
    struct json_members members = {.json = weir_json(object)};
    members.json.lenient = true;
    return members;
}

static inline bool begins_with(struct weir_slice json, uint8_t byte)
{
    return json.len > 0 && json.data[0] == byte;
}

/* Any other value becomes a slice whose data is NULL. */
static inline struct weir_slice only_object(struct weir_slice json)
{
    return begins_with(json, '{') ? json : weir_slice(NULL, 0);
}

/* The record of a deleted key, which stands for nothing. */
static inline bool is_tombstone(struct weir_slice record)
{
    return record.len == 0 || weir_slice_eq_str(record, "null");
}

/* False at the object's end, which sets has_ended, and where the JSON is broken. */
bool weir__envelope_next_member(struct json_members *members);

/* Steps to the next element of an array. *rest begins as the array, and is empty for any other value. */
bool weir__envelope_next_element(struct weir_json *rest, struct weir_slice *out_element);

/* The text of a string, valid until `scratch` is used again. Any other value stays JSON. */
struct weir_slice weir__envelope_text(struct weir_buf *scratch, struct weir_slice value);

/* The data is NULL if the object lacks the member. */
struct weir_slice weir__envelope_find(struct weir_buf *scratch, struct weir_slice object, const char *name);

/* Puts the remaining members into their places. `json` keeps the envelopes' shapes. False: this is not one object. */
bool weir__envelope_read(struct json_decoder *json, struct json_members members, const struct json_places *places);

/* True if `before` has a column of the table's primary key with another value than `after`. */
bool weir__envelope_changes_key(struct weir_buf *scratch, const struct weir_table_spec *table, struct weir_slice before,
                                struct weir_slice after);

/* Makes a TIMESTAMP_LTZ of a number that counts such units since 1970. */
void weir__envelope_read_time(struct weir_slice number, int64_t unit_ms, struct weir_value *value);

/* Decodes one row with `json`, a decoder of that format, and passes on what that has to report.
 * If marks_seen is set, the row is not read by its shape, so the members' `seen` says which of them it had. */
enum weir_rc weir__envelope_decode_row(struct weir_decoder *outer, struct weir_decoder *json, struct weir_slice row, bool marks_seen,
                                       struct weir_batch_builder *builder, struct weir_error *err) WEIR_CHECKED;

/* What stands around a row that is written. The index is 1 for an insert, and 0 for a delete. */
struct envelope_frame {
    const char *head[2], *tail[2];
};

/* The second and the third are hooks of struct weir_format. The frame is static. */
enum weir_rc weir__envelope_encoder_create(const struct weir_table_spec *table, const struct envelope_frame *frame,
                                           struct weir_encoder **out_encoder, struct weir_error *err) WEIR_CHECKED;
void weir__envelope_encoder_destroy(struct weir_encoder *encoder);
enum weir_rc weir__envelope_encode(struct weir_encoder *encoder, const struct weir_batch *batch, const char *terminator,
                                   struct weir_buf *out, size_t *ends, struct weir_error *err);

#endif
