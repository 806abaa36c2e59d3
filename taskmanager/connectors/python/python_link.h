/*
 * The connector "python" calls a user's function in a host of its task, so it has the sandbox, the budget
 * and the time limit of every function. docs/internals/host-protocol.md has its commands.
 *
 * Unlike other connectors, it blocks the task while the host answers (CALL-1). A source's host answers
 * from a buffer, and runs the user's code on other threads.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_PYTHON_PYTHON_LINK_H
#define WEIR_TASKMANAGER_CONNECTORS_PYTHON_PYTHON_LINK_H

#include "common/expr/callee.h"
#include "taskmanager/io/connector.h"

/* The numbers are on the wire. */
enum weir_python_command {
    WEIR_PYTHON_LIST = 1,
    WEIR_PYTHON_ASSIGN = 2,
    WEIR_PYTHON_POLL = 3,
    WEIR_PYTHON_START = 4,
    WEIR_PYTHON_WRITE = 5,
    WEIR_PYTHON_PREPARE = 6,
    WEIR_PYTHON_COMMIT = 7,
    WEIR_PYTHON_FINISH = 8,
};

struct weir_python_link {
    const struct weir_conn_ctx *ctx;
    struct weir_callee *callee; /* NULL before the first command */
    struct weir_buf command;
    /* The last answer, until the callee is used again. */
    struct weir_user_rows output;
    struct weir_reader reply;
};

extern const struct weir_source_vtable weir__python_source;
extern const struct weir_sink_vtable weir__python_sink;

/* INVALID: the table has no function of this kind for its columns. */
enum weir_rc weir__python_check(const struct weir_table_spec *table, enum weir_function_kind kind, struct weir_error *err) WEIR_CHECKED;
void weir__python_link_fini(struct weir_python_link *link);

/* The caller appends the command's payload to the result, and then calls. `batch` may be NULL. */
struct weir_buf *weir__python_begin(struct weir_python_link *link, enum weir_python_command command);
enum weir_rc weir__python_call(struct weir_python_link *link, const struct weir_batch *batch, struct weir_error *err) WEIR_CHECKED;

/* Fails unless the reply was read to its end, and `is_valid`. */
enum weir_rc weir__python_end(const struct weir_python_link *link, bool is_valid, struct weir_error *err) WEIR_CHECKED;

#endif
