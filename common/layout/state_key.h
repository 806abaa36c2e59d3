/*
 * The key of an operator's state as people write it: its values as SQL prints them, with commas
 * between them and without quotes.
 *
 * Such a text can mean several keys. A comma may also belong to a string, and NULL may be the string
 * "NULL". A query therefore asks for every key that would be printed so.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_LAYOUT_STATE_KEY_H
#define WEIR_COMMON_LAYOUT_STATE_KEY_H

#include "common/layout/state_layout.h"

enum { WEIR_STATE_KEY_READINGS_MAX = 64 };

/* The columns of an operator's key. */
struct weir_key_columns {
    const struct weir_field *fields; /* with the names that people know */
    uint32_t count;
    uint32_t nspread; /* the first so many decide which subtask has a key */
    bool uses_base64; /* BYTES are written as in JSON, and not as they are */
};

/* True if the operator has states whose entries can be found by a key. */
bool weir_state_key_applies(const struct weir_opspec *op);

/* The result lies in the arena. */
struct weir_key_columns weir_state_key_columns(const struct weir_flow_node *node, struct weir_arena *arena);

struct weir_state_keys {
    uint32_t count;
    struct weir_slice keys[WEIR_STATE_KEY_READINGS_MAX]; /* encoded as in rowkey.h; they lie in the arena */
    uint64_t hashes[WEIR_STATE_KEY_READINGS_MAX];        /* by which their rows are sent to a subtask */
};

/* Finds the keys that the text can mean, at least one. text.data is NULL if the user gave no key,
 * which suits only a key without columns. INVALID; UNSUPPORTED: values of a column's type cannot be read. */
enum weir_rc weir_state_key_parse(struct weir_key_columns columns, struct weir_slice text, struct weir_arena *arena,
                                  struct weir_state_keys *out_keys, struct weir_error *err) WEIR_CHECKED;

/* Encodes `count` keys, whose values follow each other and have the columns' types. INVALID. */
enum weir_rc weir_state_key_encode(struct weir_key_columns columns, const struct weir_value *values, uint32_t count, struct weir_arena *arena,
                                   struct weir_state_keys *out_keys, struct weir_error *err) WEIR_CHECKED;

#endif
