/*
 * Converts the values in a function's state to the types of a later release of that function.
 *
 * A *path* names a part of the state. It begins with the name of a field or map, and continues with
 * ".NAME" for a field of a ROW, ".0" for an element or a key, and ".1" for the value of a map.
 *
 * [CONVERSION-1] A type may always widen. The other changes need a description with a version.
 * [CONVERSION-2] An integer may become a DOUBLE. No value is rounded: one that would be is an error.
 * [CONVERSION-3] The fields of a ROW are found by name. A new one needs a default. Removing one and
 *     adding another is probably a rename, and does not fit.
 * [CONVERSION-4] Keys keep their bytes, and a restricted type such as an enum keeps all its members.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_EXPR_CONVERSION_H
#define WEIR_COMMON_EXPR_CONVERSION_H

#include "common/expr/spec_function.h"

enum weir_conversion_kind {
    WEIR_CONVERSION_NONE, /* the bytes stay */
    WEIR_CONVERSION_WIDEN,
    WEIR_CONVERSION_TO_DOUBLE,
    WEIR_CONVERSION_NESTED,
    WEIR_CONVERSION_DEFAULT, /* of a new field of a ROW */
};

struct weir_conversion {
    enum weir_conversion_kind kind;
    const char *path;
    struct weir_type from, to;
    const struct weir_conversion *parts; /* NESTED: one for each part of `to` */
    uint32_t source;                     /* of a ROW's field: its place in the saved ROW */
    struct weir_item fallback;           /* DEFAULT */
};

/* The two releases of one function. */
struct weir_conversion_scope {
    const struct weir_user_call *saved, *now;
    struct weir_arena *arena;
    struct weir_buf *notes; /* gets each change, for people */
};

/* The version of the function's state, or 0 if its host declares none. */
uint32_t weir_conversion_version(const struct weir_description *description);

/* The first trait of this kind and name, or NULL. */
const struct weir_function_trait *weir_conversion_find_trait(const struct weir_description *description, enum weir_trait_kind kind,
                                                             const char *name);

/* Separates a new note from the earlier ones, and returns the notes. */
struct weir_buf *weir_conversion_next_note(const struct weir_conversion_scope *scope);

/* Completes a conversion whose path and types are set. Returns why there is none, or NULL. `what` names
 * the path in messages. */
const char *weir_conversion_plan(const struct weir_conversion_scope *scope, const char *what, bool is_key,
                                 struct weir_conversion *conversion);

/* Replaces an item by the converted one, which may lie in the arena. INVALID, with the cause INCOMPATIBLE_STATE. */
enum weir_rc weir_conversion_apply(const struct weir_conversion *conversion, struct weir_item *item, struct weir_arena *arena,
                                   struct weir_error *err) WEIR_CHECKED;

/* The bytes of a row (rowbytes.h) with one item for each column. They lie in the arena. */
struct weir_slice weir_conversion_make_row(const struct weir_schema *schema, const struct weir_item *items, struct weir_arena *arena);

/* Marks an error as one that no restart can cure, since a stored value causes it. Returns INVALID. */
enum weir_rc weir_conversion_refuse(struct weir_error *err);

#endif
