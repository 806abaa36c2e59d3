/*
 * A binding pairs the parts of an Avro schema with a table's columns and their parts, by name. Pure.
 *
 * [AVRO-1] Reading skips a field that has no column. A column without a field has the default of
 *     the reader's schema, or NULL. A union's branch that does not fit is an error only when it occurs.
 * [AVRO-2] Writing needs a field that holds each column's values, and a default for any other field.
 */
#ifndef WEIR_COMMON_AVRO_AVRO_BINDING_H
#define WEIR_COMMON_AVRO_AVRO_BINDING_H

#include "common/avro/avro_schema.h"

enum { WEIR_AVRO_BINDINGS_MAX = 32768 };

struct weir_avro_binding {
    const struct weir_avro_schema *schema; /* NULL: a column's or a ROW's field that is always NULL */
    struct weir_type type;
    const char *name;    /* of the innermost column or field, for messages */
    const char *problem; /* why the two do not fit; NULL if they do */
    bool has_type;       /* false: a field that has no column */
    uint32_t field;      /* its index in the columns, or in the ROW around it */
    uint32_t number;     /* counts the bindings of nested types; the root has the greatest */
    const struct weir_slice *default_value; /* read or written instead of a value; may be NULL */
    __int128 decimal_end;                   /* 10 to the power of the type's precision */
    /* One for each member of the schema. When a record is read, the fields that it lacks follow. */
    struct weir_avro_binding *parts;
    uint32_t count;
};

struct weir_avro_pairing {
    const struct weir_schema *columns;
    const struct weir_avro_schema *written;
    const struct weir_avro_schema *reader; /* gives defaults and aliases; may be NULL */
    bool writes;
};

/* The binding lies in the arena, and borrows what it pairs. Its type is a ROW of the columns. INVALID. */
enum weir_rc weir_avro_bind(struct weir_avro_pairing pairing, struct weir_arena *arena, const struct weir_avro_binding **out_root,
                            struct weir_error *err) WEIR_CHECKED;

#endif
