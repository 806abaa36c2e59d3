/*
 * A driver holds one connection by a database's client library. It sends SQL and gives the rows of
 * the answer one by one, as text. It blocks only in weir_client_wait, and its errors have the codes of
 * client.h. After DATA, LIMIT, UNKNOWN and wrong settings, the connection can take the next statement.
 *
 * [JDBC-6] A pooler may run each transaction in another session of PostgreSQL, and gives that session
 *     to other clients afterwards. So every statement brings its settings along, and they last only
 *     until its transaction ends. No lock, cursor or prepared statement outlives a transaction.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_DRIVER_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_DRIVER_H

#include "taskmanager/connectors/jdbc/dialect.h"
#include "taskmanager/connectors/jdbc/table/jdbc_url.h"
#include "taskmanager/io/client/client.h"

#include <sys/socket.h>

/* What the drivers add to the servers' messages. */
#define WEIR_JDBC_CHECK_LOGIN "; check the options \"username\" and \"password\""
#define WEIR_JDBC_CHECK_DATABASE "; create the database, or correct its name in the option \"url\" or \"database-name\""
#define WEIR_JDBC_CHECK_RIGHTS "; grant that privilege to the user of the option \"username\""
#define WEIR_JDBC_CHECK_TLS "; check sslmode and sslrootcert in the table's URL or options"

/* The first member of a driver's state. */
struct weir_jdbc_link {
    struct weir_client *client;
    int64_t deadline_ms; /* of all waits; the caller sets it */
    char server_zone[WEIR_ZONE_NAME_BYTES_MAX + 1]; /* the time zone that the session had at the login */

    /* The present answer. Its columns have only a name, a kind and is_instant. */
    struct weir_jdbc_column *columns;
    struct weir_slice *cells; /* of the row that `next` gave last; the data of NULL is NULL */
    uint32_t ncolumns;
    uint64_t rows_matched;    /* by an UPDATE, once `next` has returned END */
    bool met_other_key;       /* the last error is that of WEIR_JDBC_MET_OTHER */
    bool was_denied;          /* MySQL has refused the last failed statement for a missing table privilege */
    struct weir_arena *arena; /* has the columns */
};

struct weir_jdbc_login {
    const struct weir_jdbc_url *url;
    struct weir_jdbc_host host;
    int64_t statement_timeout_ms; /* for the server to enforce; 0: none */
    bool writes_by_key;
};

struct weir_jdbc_driver {
    size_t link_bytes;

    /* Logs in and sets the session to UTF-8 and UTC. `close` follows also if it fails. */
    enum weir_rc (*connect)(struct weir_jdbc_link *link, const struct weir_jdbc_login *login, struct weir_error *err);
    void (*close)(struct weir_jdbc_link *link);

    /* Puts the session's time zone so many whole minutes ahead of UTC. */
    enum weir_rc (*set_offset)(struct weir_jdbc_link *link, int32_t minutes, struct weir_error *err);

    /* Sends one statement. The answer before it must have been read up to END or an error. */
    enum weir_rc (*send)(struct weir_jdbc_link *link, struct weir_jdbc_statement *statement, struct weir_error *err);

    /* OK: link->cells has the next row. END: the statement has succeeded. */
    enum weir_rc (*next)(struct weir_jdbc_link *link, struct weir_error *err);
};

extern const struct weir_jdbc_driver weir__jdbc_pg_driver, weir__jdbc_mysql_driver;

/* Makes room for the columns of a new answer. */
static inline void weir__jdbc_link_set_width(struct weir_jdbc_link *link, uint32_t ncolumns)
{
    weir_arena_reset(link->arena);
    link->ncolumns = ncolumns;
    link->columns = weir_arena_zalloc(link->arena, (ncolumns + 1) * sizeof(*link->columns));
    link->cells = weir_arena_zalloc(link->arena, (ncolumns + 1) * sizeof(*link->cells));
}

/* Makes all further calls on a socket fail at once. Closing it then drops what is not sent yet, so
 * that a statement that was given up cannot arrive behind newer ones. */
static inline void weir__jdbc_break_socket(int fd)
{
    if (fd >= 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
        (void)shutdown(fd, SHUT_RDWR);
    }
}

#endif
