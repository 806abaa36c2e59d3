/*
 * A session is a client's connection to a database, with the driver and the dialect that its URL asks
 * for. Sinks, scans and lookups all block on it, on the client's thread. Errors are those of driver.h.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SESSION_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SESSION_H

#include "taskmanager/connectors/jdbc/driver.h"

enum weir_jdbc_use {
    WEIR_JDBC_READS,
    WEIR_JDBC_STREAMS, /* reads whole tables, for as long as that takes */
    WEIR_JDBC_WRITES,
};

struct weir_jdbc_session {
    struct weir_client *client;
    struct weir_arena *arena; /* lasts until the session is closed */
    struct weir_jdbc_url url;
    const struct weir_jdbc_dialect *dialect;
    const struct weir_jdbc_driver *driver;
    struct weir_jdbc_link *link;
    int64_t timeout_ms;                   /* of each statement */
    struct weir_jdbc_statement statement; /* the caller appends the next one; sending empties it */
    struct weir_jdbc_times times;
    const char *zone_doubt;               /* why UTC may be the wrong zone for `times`; else NULL */
    uint64_t charged_bytes;               /* to the job, for the library's buffers */
};

static inline bool weir__jdbc_is_mysql(const struct weir_jdbc_session *session)
{
    return session->url.system != WEIR_JDBC_POSTGRESQL;
}

/* The `configure` of all our clients. */
enum weir_rc weir__jdbc_configure(const struct weir_table_spec *table, struct weir_client_settings *settings,
                                  struct weir_error *err) WEIR_CHECKED;

/* Connects to the first host of the URL that answers and suits the use. Close it also after an error. */
enum weir_rc weir__jdbc_open(struct weir_jdbc_session *session, struct weir_client *client, enum weir_jdbc_use use,
                             struct weir_error *err) WEIR_CHECKED;

/* The same for WEIR_JDBC_READS, where the caller has set the session's client, arena and URL itself. */
enum weir_rc weir__jdbc_open_at(struct weir_jdbc_session *session, struct weir_error *err) WEIR_CHECKED;
void weir__jdbc_close(struct weir_jdbc_session *session);

/* Keeps a session that writes in the zone's present offset, so that NOW() in the table's defaults and
 * triggers gives the time that it gives to other clients. Not within a transaction. */
enum weir_rc weir__jdbc_follow_zone(struct weir_jdbc_session *session, struct weir_error *err) WEIR_CHECKED;

/* Appends to the statement. Each ? takes a `const char *`, which may be NULL, as a literal. */
void weir__jdbc_put(struct weir_jdbc_session *session, const char *sql, ...);

/* The name in the dialect's quotes, in the session's arena. */
const char *weir__jdbc_quote(struct weir_jdbc_session *session, const char *name);

/* Sends the statement. Then read with `next`, until it returns END or an error. */
enum weir_rc weir__jdbc_send(struct weir_jdbc_session *session, struct weir_error *err) WEIR_CHECKED;

/* OK: session->link->cells has a row with at least `width` cells. */
enum weir_rc weir__jdbc_next(struct weir_jdbc_session *session, uint32_t width, struct weir_error *err) WEIR_CHECKED;

/* Starts the time-out anew, for a statement that is making progress. */
void weir__jdbc_renew_deadline(struct weir_jdbc_session *session);

/* Sends the statement and waits for its end. If it answers with a whole number, that is written to
 * out_number, which may be NULL. */
enum weir_rc weir__jdbc_run(struct weir_jdbc_session *session, int64_t *out_number, struct weir_error *err) WEIR_CHECKED;

/* Gives the dialect's number for this run of the server, or 0 if a compatible server lacks the function. */
enum weir_rc weir__jdbc_identify_server(struct weir_jdbc_session *session, uint64_t *out_identity, struct weir_error *err) WEIR_CHECKED;

/* Runs a statement that begins, commits or rolls back a transaction. */
enum weir_rc weir__jdbc_delimit(struct weir_jdbc_session *session, const char *sql, struct weir_error *err) WEIR_CHECKED;

/* Takes the error in err with which the server has refused a statement, outside a transaction. The
 * error stays as it is, except that UNKNOWN becomes DATA if a column's type cannot read one of the
 * rows' values. Types from extensions, such as hstore, report that with all kinds of codes. */
enum weir_rc weir__jdbc_blame_values(struct weir_jdbc_session *session, const struct weir_jdbc_rows *rows,
                                     struct weir_error *err) WEIR_CHECKED;

#endif
