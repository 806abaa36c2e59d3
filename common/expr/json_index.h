/*
 * Lists the members of a document's objects, in the same pass that checks it. All paths into one
 * document share this index. Large arrays are not listed. Internal to common/expr.
 */
#ifndef WEIR_COMMON_EXPR_JSON_INDEX_H
#define WEIR_COMMON_EXPR_JSON_INDEX_H

#include "common/base/arena.h"
#include "common/expr/json_path.h"

enum { WEIR_JSON_INDEX_MEMBERS_MAX = 1024 };

struct weir_json_index {
    struct weir_slice document; /* as weir__json_value gives it */
    /* In the order of the text. There are none if they are too many, or if a name has an escape. */
    const struct weir_json_member *members;
    const uint8_t *tags; /* a hash of each member's name */
    uint32_t count;
};

/* The result borrows the text. */
const struct weir_json_index *weir__json_index_make(struct weir_slice text, struct weir_arena *arena);

/* The same as weir__json_find in the index's document, which is not empty. */
struct weir_slice weir__json_index_find(const struct weir_json_index *index, struct weir_json_walk *walk,
                                        const struct weir_json_path *path);

#endif
