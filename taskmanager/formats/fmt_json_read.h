/*
 * What the files of the JSON decoder share. The decoder has a tree of members, which mirrors the
 * declared columns and says what becomes of each value. fmt_json_members.c makes the tree,
 * fmt_json.c reads any record into columns, fmt_json_shape.c reads those of a known shape faster,
 * and fmt_json_nested.c builds nested values.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_JSON_READ_H
#define WEIR_TASKMANAGER_FORMATS_FMT_JSON_READ_H

#include "common/data/nested.h"
#include "common/json/json.h"
#include "taskmanager/formats/fmt_json_time.h"
#include "taskmanager/formats/text_form.h"

/* After so many records, or records of so many bytes, the decoder looks whether the builder is full. */
enum { CHECK_ROWS = 64, CHECK_BYTES = 65536 };

enum json_use {
    JSON_UNUSED, /* skipped; it is in the tree so that its key can be guessed */
    JSON_SCALAR, /* becomes a column */
    JSON_NESTED, /* becomes a column of a nested type */
    JSON_OPENED, /* a ROW that is never built, since only fields within it become columns */
    JSON_ITEM,   /* becomes an item of a nested value */
    JSON_TRANSLATED, /* as JSON_SCALAR, but the decoder's `translate` sees the value first */
};

/* The columns of the record, or the parts of a nested type. */
struct json_object {
    struct json_member *members; /* count, and one more that stands for the opening brace */
    uint32_t count;
    uint32_t *slots; /* open addressing over the names: member + 1, 0 = free */
    uint32_t slots_mask;
    uint64_t visit; /* counts how often the object was read */
};

/* The latest value of a JSON_NESTED or JSON_ITEM member, and the memory that it may lie in. */
struct json_value {
    struct weir_item item;
    struct weir_item_room room;
    struct weir_buf text;
    struct weir_nested_writer writer;
};

struct json_member {
    uint64_t *key_words; /* `"name":` without escapes, zero-padded to words; NULL if it needs escapes */
    uint64_t key_mask;   /* of the last word */
    uint32_t key_nwords;
    uint32_t key_bytes;
    uint64_t seen; /* the object's latest visit that had this member */
    uint32_t next; /* the member that followed this one the last time */
    enum json_use use;
    uint32_t column; /* JSON_SCALAR, JSON_NESTED: of the batch */
    struct weir_type type;
    const char *name;
    const char *path;         /* for messages: "bid.price", "tags[]" */
    struct json_object parts; /* of a nested type that is used */
    struct json_value *value;
    bool is_rounded; /* a value has lost digits, and the decoder's losses say so */
    bool is_shifted; /* likewise, a value has lost its offset from UTC */
    /* For the decoder's `translate`. */
    bool has_coded_text; /* a string for this STRING is translated. The shapes must be forgotten if that changes */
    uint8_t meaning;
    int32_t scale, unit_ns;
};

/* How reading one value or record went. */
enum outcome {
    FINE,
    NO_ROW, /* a record that stands for nothing */
    BROKEN, /* not JSON: json->problem at json->at */
    UNFIT,  /* JSON, but not a value of the type: json->problem says what was expected */
};

struct json_decoder {
    struct weir_decoder base;
    struct weir_arena *arena; /* has the tree */
    struct json_object record;
    struct json_shapes *shapes; /* made by the first `decode` */
    uint64_t shaped;            /* records that were read by their shape; tests look at it */
    uint64_t shaped_objects;    /* likewise, objects that were skipped by their shape */
    uint64_t keyed;             /* likewise, records that were read by their keys (SHAPE-5) */
    bool fail_on_missing;
    bool ignore_errors;
    bool allows_nan;
    bool exact;
    bool minifies;
    uint32_t minify_checks; /* how many more values are compared with their minified text, for a warning */
    struct weir_buf minified;
    /* A record had a key that is a column, or the user was warned that none had. */
    bool has_met_column;
    bool told_of_coercion;
    bool has_met_object; /* one with a key */
    struct weir_recoder recoder; /* for json.multi-line */
    struct weir_json_times times;
    struct weir_buf scratch;    /* unescaped text */
    struct weir_buffer *number; /* the values of a column of one row */
    /* For a format that writes scalars in its own way; else NULL. It either leaves the next value
     * alone, or reads it and puts JSON without escapes into `out`, which is read in its place.
     * It must leave the numbers of numeric columns alone. */
    enum outcome (*translate)(void *ctx, struct weir_json *json, const struct json_member *member, struct weir_buf *out);
    void *translate_ctx;
    struct weir_buf translated;
};

/* Where a record went wrong; the text is made only when someone will read it. */
struct failure {
    const uint8_t *at;
    const char *problem;
    const char *column; /* NULL: none in particular */
};

#define VALUES(column, c_type) ((c_type *)(void *)(column)->values)

static inline enum outcome unfit(struct weir_json *json, const char *expected)
{
    json->problem = expected;
    return UNFIT;
}

static inline enum outcome failed(struct failure *failure, enum outcome outcome, const uint8_t *at, const char *problem,
                                  const char *column)
{
    *failure = (struct failure){.at = at, .problem = problem, .column = column};
    return outcome;
}

static inline void note_rounded(struct json_decoder *decoder, struct json_member *member)
{
    if (!member->is_rounded) {
        member->is_rounded = true;
        weir_losses_note(&decoder->base.losses, WEIR_LOSS_READ_DIGITS, member->path);
    }
}

static inline bool next_is(const struct weir_json *json, uint8_t byte)
{
    return json->at < json->end && *json->at == byte;
}

/* Whether the member's key and its colon come next. */
static inline bool key_is_next(const struct weir_json *json, const struct json_member *member)
{
    uint32_t nwords = member->key_nwords;
    if (nwords == 0 || (size_t)(json->end - json->at) < 8 * (size_t)nwords) {
        return false;
    }
    uint64_t word;
    for (uint32_t i = 0; i + 1 < nwords; i++) {
        memcpy(&word, json->at + 8 * i, 8);
        if (word != member->key_words[i]) {
            return false;
        }
    }
    memcpy(&word, json->at + 8 * (nwords - 1), 8);
    return (word & member->key_mask) == member->key_words[nwords - 1];
}

/* Reads a key and its colon. *out_member is object->count if no member has that name. */
bool weir__json_read_key(struct json_decoder *decoder, const struct json_object *object, struct weir_json *json,
                         uint32_t *out_member);

/* The same with the blanks around them, and fast if the key is the one that last followed `before`. */
static inline bool next_member(struct json_decoder *decoder, struct json_object *object, uint32_t before,
                               struct weir_json *json, uint32_t *out_member)
{
    weir_json_skip_blank(json);
    *out_member = object->members[before].next;
    if (key_is_next(json, &object->members[*out_member])) {
        json->at += object->members[*out_member].key_bytes;
    } else if (!weir__json_read_key(decoder, object, json, out_member)) {
        return false;
    } else if (*out_member != object->count) {
        object->members[before].next = *out_member;
    }
    weir_json_skip_blank(json);
    return true;
}

void weir__json_members_init(struct json_object *record, const struct weir_table_spec *table, struct weir_arena *arena);

/* Frees the memory of the values of a member and of all members within it. They stay usable. */
void weir__json_member_release(struct json_member *member);

/* Reads a value that is neither null nor nested into member->value. */
enum outcome weir__json_read_scalar(struct json_decoder *decoder, struct weir_json *json, struct json_member *member);

/* Reads the value of a used member into the builder's next row, in which its columns are not NULL. */
enum outcome weir__json_read_member(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                    struct weir_batch_builder *builder, struct failure *failure);

/* Makes the member's column NULL in the builder's next row, or all columns within the member. */
void weir__json_put_nulls(const struct json_member *member, struct weir_batch_builder *builder);

/* Reads any value into member->value. */
enum outcome weir__json_read_item(struct json_decoder *decoder, struct weir_json *json, struct json_member *member,
                                  struct failure *failure);

/* Handles the value at `start`, whose reading ended in BROKEN or UNFIT. Returns FINE if the value
 * was skipped and is to become NULL. */
enum outcome weir__json_reject(struct json_decoder *decoder, struct weir_json *json, const struct json_member *member,
                               const uint8_t *start, enum outcome outcome, struct failure *failure);

/* The STRING for a valid value that is not a string. It is borrowed until the next call. */
struct weir_slice weir__json_value_text(struct json_decoder *decoder, const struct json_member *member, struct weir_slice value);

#endif
