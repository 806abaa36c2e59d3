/*
 * A table as the binary log describes it in front of its rows. With binlog_row_metadata = FULL that
 * has all that is needed to read them, so no statement is parsed for it. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_TABLE_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_TABLE_H

#include "common/base/arena.h"
#include "common/base/error.h"
#include "taskmanager/connectors/cdc/my_charset.h"

/* MariaDB logs these types as BINARY, so only its catalog tells them. */
enum weir_my_guise { WEIR_MY_AS_IT_IS, WEIR_MY_AS_UUID, WEIR_MY_AS_ADDRESS };

struct weir_my_column {
    const char *name;
    uint8_t type;         /* of enum weir_my_type */
    uint8_t length_bytes; /* of the length in front of each value; 0: all values have `bytes` */
    uint32_t bytes;       /* of a CHAR: the most */
    uint8_t precision;    /* of a DECIMAL */
    uint8_t scale;        /* likewise, or the digits of a second */
    bool is_unsigned;
    uint32_t collation;         /* 0 if it has no text */
    struct weir_slice *members; /* of an ENUM or SET, in the column's character set */
    uint32_t nmembers;

    /* The reader of the log sets these. */
    bool is_read;
    const struct weir_my_charset *charset; /* if it is read and has a collation */
    enum weir_my_guise guise;
};

struct weir_my_table {
    const char *schema, *name;
    struct weir_my_column *columns;
    uint32_t ncolumns;
    bool has_names;         /* false: it was logged without full metadata, and its rows cannot be read */
    struct weir_slice rest; /* of the description */
};

/* Reads only the table's names. The table lies in the arena, and borrows the description. CORRUPT. */
enum weir_rc weir__my_table_open(struct weir_slice description, struct weir_arena *arena, struct weir_my_table *out_table,
                                 struct weir_error *err) WEIR_CHECKED;

/* Reads the rest. CORRUPT. UNSUPPORTED: the type of a column. */
enum weir_rc weir__my_table_read_columns(struct weir_my_table *table, bool is_mariadb, struct weir_arena *arena, struct weir_error *err)
    WEIR_CHECKED;

#endif
