/*
 * A connection to one node of Cassandra, which passes requests on to the others. Each `open` takes the
 * next of the table's hosts. Requests are queued, and sent while their answers are awaited; those come
 * in any order. Calls block on the client's thread.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CASSANDRA_CQL_SESSION_H
#define WEIR_TASKMANAGER_CONNECTORS_CASSANDRA_CQL_SESSION_H

#include "taskmanager/connectors/cassandra/cql_values.h"
#include "taskmanager/io/client/client_socket.h"

/* The first member of a client's state. */
struct weir_cql_session {
    uint32_t opens; /* the only member that outlives a connection */
    struct weir_client *client;
    const struct weir_table_spec *table;
    struct weir_socket *socket;
    struct weir_arena *arena;
    uint16_t consistency;

    struct weir_slice *names; /* of the table's columns, as the server spells them */
    bool *is_key;             /* for each of them */
    uint32_t nkeys;           /* columns of the server's primary key, declared or not */
    struct weir_buf key_names;
    const char *undeclared; /* a column that only the server's table has, or NULL */

    struct weir_buf out, in;
    size_t sent_bytes, taken_bytes;
    bool is_awaited[WEIR_BATCH_ROWS_MAX]; /* by stream */
    uint32_t nawaited;
};

/* The functions of a weir_client_vtable. `open` also finds the table's columns in the server. */
enum weir_rc weir__cql_configure(const struct weir_table_spec *table, struct weir_client_settings *settings,
                                 struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__cql_open(void *state, struct weir_client *client, struct weir_error *err) WEIR_CHECKED;
void weir__cql_close(void *state);

enum weir_cql_verb { WEIR_CQL_INSERT, WEIR_CQL_DELETE, WEIR_CQL_SELECT };

/* Columns of a table or a batch. */
struct weir_cql_columns {
    const uint32_t *items; /* NULL: 0, 1, 2 and so on */
    uint32_t count;
};

/* Prepares a statement with a marker for each of these columns, and compares the types. A SELECT
 * gives all columns. The statement is valid until `close`. */
enum weir_rc weir__cql_prepare(struct weir_cql_session *session, enum weir_cql_verb verb, struct weir_cql_columns markers,
                               struct weir_cql_statement *out_statement, struct weir_error *err) WEIR_CHECKED;

struct weir_cql_call {
    const struct weir_cql_statement *statement;
    const struct weir_batch *batch;
    const uint32_t *columns; /* of the batch, one for each marker; NULL: 0, 1, 2 and so on */
    bool skips_nulls;
    uint64_t timestamp_us; /* 0: the server's time */
};

/* Queues the statement for a row, whose number is the answer's stream. DATA: a value does not fit,
 * and nothing is queued. */
enum weir_rc weir__cql_queue(struct weir_cql_session *session, const struct weir_cql_call *call, uint32_t row,
                             struct weir_error *err) WEIR_CHECKED;

/* Gives one of the awaited answers, borrowed until the next call. It may be an error of the server. */
enum weir_rc weir__cql_await(struct weir_cql_session *session, struct weir_cql_answer *out_answer, struct weir_error *err) WEIR_CHECKED;

#endif
