/*
 * A dialect writes the SQL of one family of databases. Everything here is pure; driver.h sends it.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_DIALECT_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_DIALECT_H

#include "taskmanager/connectors/jdbc/jdbc_value.h"
#include "taskmanager/connectors/jdbc/table/jdbc_url.h"

struct weir_jdbc_statement {
    struct weir_buf sql;
    struct weir_buf parameters; /* PostgreSQL's $1, $2, ... in binary form, each behind a u32 length */
    bool delimits_transaction;  /* it begins, commits or rolls back one */
    bool has_small_answer;      /* a driver may receive all its rows at once, which is cheaper */
};

/* A table of the database. */
struct weir_jdbc_table {
    const char *schema, *name; /* as the database spells them */
    const char *quoted;        /* both, for statements */
    bool is_view;
    bool has_transactions;
    bool has_heirs; /* it also shows the rows of tables that inherit from it, where its keys do not hold */
    struct weir_jdbc_column *columns;
    uint32_t ncolumns;
};

/* Some rows of a batch, on their way into a statement. */
struct weir_jdbc_rows {
    const struct weir_batch *batch;
    const struct weir_jdbc_column *const *columns; /* for each column of the batch */
    const uint32_t *key;                           /* columns of the batch */
    uint32_t nkey;
    const uint16_t *rows;
    uint32_t count;
    bool were_written;    /* a column that rounds values has rounded theirs */
    bool may_meet_others; /* a unique index may find one of them equal to a row with another key */
};

/* MySQL's message repeats this part of an INSERT if one of its rows has met a row with another key. */
#define WEIR_JDBC_MET_OTHER "18446744073709551615 + "

struct weir_jdbc_dialect {
    uint8_t name_quote;
    bool folds_names; /* a name without quotes stands for its lower case */

    /*
     * Statements in which ? stands for a text. Flags in their answers are 0 or 1. The first four
     * take a schema and a table's name.
     */
    const char *find_table;   /* schema, name, is a view, has transactions, has heirs; it takes NULL as schema */
    const char *list_columns; /* name, type, is nullable, is required, full type, scale, length, collation; optionally an array's delimiter */
    /* index, column, is only its beginning: of unique indexes in their order, the primary key first */
    const char *list_keys;
    const char *identify;     /* a positive number that is another for a table that is made anew; 1 for a view */
    const char *identify_server; /* a positive number that is another after each start of the server */
    const char *is_read_only; /* a flag */
    const char *begin_read_only;
    const char *exact_collation; /* advice on a key whose collation merges texts */

    /* For jdbc_cursor.c. A lock's name is a number of 63 bits. */
    const char *cursor_table;    /* follows CREATE TABLE and the name */
    const char *raise_attempt;   /* ends an INSERT, so that an existing cursor gets the larger attempt */
    const char *begin;
    const char *lock;            /* waits for the lock within a transaction; answers 1 if it has it */
    const char *unlock;          /* follows the transaction; NULL if that ends the lock */
    const char *find_locker;     /* answers with the connection that has the lock, or else ends it */
    const char *end_connection;  /* NULL if find_locker does that */

    /* Sets the column's kind and its other flags according to its type and collation. */
    void (*classify)(struct weir_jdbc_column *column);

    /* Appends the expression by which a SELECT gets the column's exact text. Unless length_max is 0,
     * the server cuts a long text or binary value to so many characters or bytes. */
    void (*put_selected)(struct weir_buf *sql, const struct weir_jdbc_column *column, uint32_t length_max);

    /* Appends a value's text as a literal that can be compared with a column of that kind. */
    void (*put_literal)(struct weir_buf *sql, struct weir_slice text, enum weir_jdbc_kind kind);

    /* Returns why no statement can carry the value, which is not NULL, or else NULL. Integers are
     * always carried, and need not be checked. */
    const char *(*check_value)(const struct weir_column *col, const struct weir_jdbc_column *column, uint32_t row);

    /* Appends what follows "INSERT INTO table (columns) ". Rows with a key replace those of the table. */
    void (*put_inserted)(struct weir_jdbc_statement *statement, const struct weir_jdbc_rows *rows);

    /* Appends a condition that holds for the table's rows that have the key of one of `rows`. */
    void (*put_has_key)(struct weir_buf *sql, const struct weir_jdbc_rows *rows);

    /* Appends a statement that only reads the rows' values of one column as its type. NULL if the
     * server's codes always say when a value is at fault. */
    void (*put_parsed)(struct weir_jdbc_statement *statement, const struct weir_jdbc_rows *rows, uint32_t column);

    bool compares_rows; /* an index serves (a, b) > (1, 2) */
};

extern const struct weir_jdbc_dialect weir__jdbc_pg_dialect, weir__jdbc_mysql_dialect;

static inline bool weir__jdbc_rows_is_key(const struct weir_jdbc_rows *rows, uint32_t column)
{
    for (uint32_t i = 0; i < rows->nkey; i++) {
        if (rows->key[i] == column) {
            return true;
        }
    }
    return false;
}

#endif
