/*
 * Values travel to and from a database as text. This module says which of our types fit which of the
 * database's columns, and converts between values and their text. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_VALUE_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_VALUE_H

#include "common/data/nested.h"

/* The families of the databases' types. */
enum weir_jdbc_kind {
    WEIR_JDBC_OTHER, /* uuid, jsonb, inet and all else that only has a text */
    WEIR_JDBC_TEXT,
    WEIR_JDBC_BOOLEAN,
    WEIR_JDBC_BITS, /* MySQL's BIT, which we read and write as a number */
    WEIR_JDBC_INTEGER,
    WEIR_JDBC_DECIMAL,
    WEIR_JDBC_FLOAT,
    WEIR_JDBC_DOUBLE,
    WEIR_JDBC_BYTES, /* its text is the bytes themselves */
    WEIR_JDBC_BYTEA, /* its text is \x and hexadecimal digits */
    WEIR_JDBC_DATE,
    WEIR_JDBC_TIME,
    WEIR_JDBC_TIMESTAMP,
};

/* A column of the database. */
struct weir_jdbc_column {
    const char *name;
    const char *quoted;       /* the name for statements */
    const char *type;         /* in the database's words */
    enum weir_jdbc_kind kind; /* of an array: that of its elements */
    bool is_array;
    bool is_nullable;
    bool is_required;         /* an INSERT must give it a value */
    bool is_unordered;        /* comparing it with its text does not follow ORDER BY */
};

static inline bool weir__jdbc_kind_is_number(enum weir_jdbc_kind kind)
{
    return kind >= WEIR_JDBC_BITS && kind <= WEIR_JDBC_DOUBLE;
}

/* True if values of the type can be written to the column, or else read from it. */
bool weir__jdbc_type_fits(struct weir_type type, const struct weir_jdbc_column *column, bool writing);

/* The name of our type that suits the column best, for messages. */
const char *weir__jdbc_type_advice(const struct weir_jdbc_column *column);

/* Appends the text of a value that is not NULL, without quotes, for a column of that kind. */
void weir__jdbc_value_write(const struct weir_value *value, enum weir_jdbc_kind kind, struct weir_buf *out);

/* Reads a value of value->type, which borrows the text or `scratch`. Returns NULL, or a static text
 * that says what was expected. */
const char *weir__jdbc_value_read(struct weir_slice text, enum weir_jdbc_kind kind, struct weir_buf *scratch,
                                  struct weir_value *value);

/* Puts a backslash in front of each backslash from out->data[start] on, and `escape` in front of each
 * `quote`. */
void weir__jdbc_escape(struct weir_buf *out, size_t start, uint8_t quote, uint8_t escape);

#endif
