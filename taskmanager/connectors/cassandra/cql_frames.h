/*
 * Frames of Cassandra's native protocol, version 4, without compression. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CASSANDRA_CQL_FRAMES_H
#define WEIR_TASKMANAGER_CONNECTORS_CASSANDRA_CQL_FRAMES_H

#include "common/base/arena.h"
#include "common/base/big_endian.h"
#include "common/data/nested.h"

enum weir_cql_opcode {
    WEIR_CQL_ERROR = 0x00,
    WEIR_CQL_STARTUP = 0x01,
    WEIR_CQL_AUTHENTICATE = 0x03,
    WEIR_CQL_RESULT = 0x08,
    WEIR_CQL_PREPARE = 0x09,
    WEIR_CQL_EXECUTE = 0x0a,
    WEIR_CQL_AUTH_RESPONSE = 0x0f,
};

/* The types that need more than their width. cql_values.c has the table of all. */
enum {
    WEIR_CQL_UUID = 0x0c,
    WEIR_CQL_TIMEUUID = 0x0f,
    WEIR_CQL_INET = 0x10,
    WEIR_CQL_LIST = 0x20,
    WEIR_CQL_MAP = 0x21,
    WEIR_CQL_SET = 0x22,
    WEIR_CQL_UDT = 0x30,
    WEIR_CQL_TUPLE = 0x31,
};

/* In the place of a value's length. */
enum { WEIR_CQL_NULL = -1, WEIR_CQL_UNSET = -2 };

/* A column, or a part of a column's type. The columns of a statement are the parts of one of these. */
struct weir_cql_type {
    struct weir_slice name; /* of a column, or of a field of a user's type */
    uint16_t id;
    uint32_t count;
    struct weir_cql_type *parts;
};

struct weir_cql_statement {
    struct weir_slice id; /* empty: not prepared */
    struct weir_cql_type markers, results;
};

/* The body goes between these two. begin returns what end needs. */
size_t weir__cql_frame_begin(struct weir_buf *out, enum weir_cql_opcode opcode, uint16_t stream);
void weir__cql_frame_end(struct weir_buf *out, size_t start);

struct weir_cql_answer {
    uint8_t opcode;
    uint16_t stream;
    struct weir_reader body; /* behind the warnings */
};

/* Takes a frame off the front of *rest. AGAIN: it is not whole yet. INVALID: it is not of this
 * protocol. DATA: it is larger than WEIR_RECORD_BYTES_MAX. */
enum weir_rc weir__cql_take_answer(struct weir_slice *rest, struct weir_cql_answer *out_answer, struct weir_error *err) WEIR_CHECKED;

/* OK, or the server's error with a code as client.h defines them. */
enum weir_rc weir__cql_check(struct weir_cql_answer answer, struct weir_error *err) WEIR_CHECKED;

/* Reads the answer to PREPARE into the arena. EXTERNAL: it is damaged. */
enum weir_rc weir__cql_read_prepared(struct weir_cql_answer answer, struct weir_arena *arena,
                                     struct weir_cql_statement *out_statement, struct weir_error *err) WEIR_CHECKED;

/* Moves the body to the first cell of an answer with rows of ncolumns, and without their metadata.
 * Returns the number of rows. A damaged answer makes the body fail. */
uint32_t weir__cql_read_rows(struct weir_cql_answer *answer, uint32_t ncolumns);
struct weir_item weir__cql_read_cell(struct weir_reader *reader);

enum weir_rc weir__cql_damaged(struct weir_error *err);

#endif
