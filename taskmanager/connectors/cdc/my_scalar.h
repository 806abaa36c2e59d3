/*
 * The numbers and times of MySQL's binary log, and their text as a SELECT gives it. Columns and JSON
 * documents share them. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_SCALAR_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_SCALAR_H

#include "common/base/buf.h"

/* The types of columns, with the numbers that the log has. */
enum weir_my_type {
    WEIR_MY_TINY = 1,
    WEIR_MY_SHORT = 2,
    WEIR_MY_LONG = 3,
    WEIR_MY_FLOAT = 4,
    WEIR_MY_DOUBLE = 5,
    WEIR_MY_OLD_TIMESTAMP = 7, /* the three old ones are in use only within JSON */
    WEIR_MY_LONGLONG = 8,
    WEIR_MY_INT24 = 9,
    WEIR_MY_DATE = 10,
    WEIR_MY_OLD_TIME = 11,
    WEIR_MY_OLD_DATETIME = 12,
    WEIR_MY_YEAR = 13,
    WEIR_MY_VARCHAR = 15,
    WEIR_MY_BIT = 16,
    WEIR_MY_TIMESTAMP = 17,
    WEIR_MY_DATETIME = 18,
    WEIR_MY_TIME = 19,
    WEIR_MY_PACKED_BLOB = 140, /* MariaDB's COMPRESSED columns */
    WEIR_MY_PACKED_VARCHAR = 141,
    WEIR_MY_VECTOR = 242,
    WEIR_MY_JSON = 245,
    WEIR_MY_DECIMAL = 246,
    WEIR_MY_ENUM = 247,
    WEIR_MY_SET = 248,
    WEIR_MY_BLOB = 252,
    WEIR_MY_VAR_STRING = 253,
    WEIR_MY_CHAR = 254,
    WEIR_MY_GEOMETRY = 255,
};

/* Both take at most 8 bytes. */
static inline uint64_t weir__my_little(struct weir_slice bytes)
{
    uint64_t number = 0;
    for (size_t i = bytes.len; i-- > 0;) {
        number = number << 8 | bytes.data[i];
    }
    return number;
}

static inline uint64_t weir__my_big(struct weir_slice bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        number = number << 8 | bytes.data[i];
    }
    return number;
}

/* Reads the protocol's integer of variable length, and bytes that follow their number in that form. */
uint64_t weir__my_read_packed(struct weir_reader *reader);
struct weir_slice weir__my_read_counted(struct weir_reader *reader);

/* 0 if there is no such type. */
uint32_t weir__my_decimal_bytes(uint32_t precision, uint32_t scale);

/* False if the bytes are no number of that type. */
bool weir__my_put_decimal(struct weir_buf *out, struct weir_slice bytes, uint32_t precision, uint32_t scale);

/* False if the number is not finite. */
bool weir__my_put_double(struct weir_buf *out, double number);

/* These take MySQL's packed form: the microseconds in the lowest 24 bits, and above them 6 bits each
 * for second and minute. Then come the hours of a time, or else hour, day, and year * 13 + month. */
void weir__my_put_date(struct weir_buf *out, uint64_t packed);
void weir__my_put_time(struct weir_buf *out, int64_t packed, uint32_t digits);
void weir__my_put_datetime(struct weir_buf *out, uint64_t packed, uint32_t digits);

/* Appends what MariaDB has compressed in an event or a column. False if it is damaged, or has more than bytes_max. */
bool weir__my_inflate(struct weir_slice bytes, size_t bytes_max, struct weir_buf *out);

#endif
