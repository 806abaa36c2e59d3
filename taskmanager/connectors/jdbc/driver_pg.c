/* The driver for PostgreSQL, on libpq. */
#include "taskmanager/connectors/jdbc/driver.h"

#include "common/base/assert.h"

#include <postgresql/libpq-fe.h>
#include <stdlib.h>

#define SYSTEM_AUTHORITIES "/etc/ssl/certs/ca-certificates.crt"

struct pg_link {
    struct weir_jdbc_link base;
    PGconn *conn;
    PGresult *result; /* has the present row */
    bool is_busy;     /* a statement is not answered yet */
};

/* The first row whose prefix an SQLSTATE has applies. */
static const struct verdict {
    const char *prefix;
    enum weir_rc rc;
    const char *advice;
} verdicts[] = {
    {"21", WEIR_DATA, ""}, /* two keys that only the database finds equal, which halving separates */
    {"22", WEIR_DATA, ""},
    {"23", WEIR_DATA, ""},
    {"44", WEIR_DATA, ""},    /* a view's CHECK OPTION */
    {"P0", WEIR_DATA, ""},    /* raised by a trigger */
    {"54000", WEIR_DATA, ""}, /* a value that is too large for an index */
    {"54", WEIR_LIMIT, ""},
    {"28", WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {"3D", WEIR_NOT_FOUND, WEIR_JDBC_CHECK_DATABASE},
    {"42501", WEIR_INVALID, WEIR_JDBC_CHECK_RIGHTS},
    {"42P01", WEIR_NOT_FOUND, ""},
    {"55000", WEIR_INVALID, ""}, /* such as a view that cannot be written */
    {"57014", WEIR_TIMEOUT, ""},
    {"08", WEIR_EXTERNAL, ""},
    {"25", WEIR_EXTERNAL, ""}, /* such as a standby that is not promoted yet */
    {"40", WEIR_EXTERNAL, ""},
    {"5", WEIR_EXTERNAL, ""},
    {"72", WEIR_EXTERNAL, ""},
    {"XX", WEIR_EXTERNAL, ""},
    {"", WEIR_INVALID, ""},
};

static const struct verdict *judge(const char *sqlstate)
{
    const struct verdict *verdict = verdicts;
    while (strncmp(sqlstate, verdict->prefix, strlen(verdict->prefix)) != 0) {
        verdict++;
    }
    return verdict;
}

static enum weir_rc fail_with_line(struct weir_error *err, enum weir_rc rc, const char *text, const char *advice)
{
    return weir_error_set(err, rc, "%.*s%s", (int)strcspn(text, "\n"), text, advice);
}

static enum weir_rc fail_lost(const struct pg_link *pg, struct weir_error *err)
{
    return fail_with_line(err, WEIR_EXTERNAL, PQerrorMessage(pg->conn), "");
}

static enum weir_rc fail_statement(const struct pg_link *pg, struct weir_error *err)
{
    const char *sqlstate = PQresultErrorField(pg->result, PG_DIAG_SQLSTATE);
    const char *message = PQresultErrorField(pg->result, PG_DIAG_MESSAGE_PRIMARY);
    if (sqlstate == NULL || message == NULL) {
        return fail_lost(pg, err);
    }
    const struct verdict *verdict = judge(sqlstate);
    return weir_error_set(err, verdict->rc, "%.300s (SQLSTATE %s)%s", message, sqlstate, verdict->advice);
}

/* libpq has only a text for a failed login. The verbose one contains the server's SQLSTATE:
 * "connection to server ... failed: FATAL:  28P01: password authentication failed". */
static enum weir_rc fail_login(const struct pg_link *pg, struct weir_error *err)
{
    const char *text = PQerrorMessage(pg->conn);
    const char *code = strstr(text, ":  ");
    if (code != NULL && strlen(code) > 10 && code[8] == ':') {
        const struct verdict *verdict = judge(code + 3);
        return fail_with_line(err, verdict->rc == WEIR_DATA ? WEIR_INVALID : verdict->rc, code + 10, verdict->advice);
    }
    if (PQconnectionNeedsPassword(pg->conn)) {
        return weir_error_set(err, WEIR_REFUSED, "the server asks for a password" WEIR_JDBC_CHECK_LOGIN);
    }
    const char *reason = strstr(text, " failed: ");
    text = reason == NULL ? text : reason + strlen(" failed: ");
    static const char *const tls_words[] = {"certificate", "private key", "does not support SSL", "channel binding"};
    for (size_t i = 0; i < sizeof(tls_words) / sizeof(tls_words[0]); i++) {
        if (strstr(text, tls_words[i]) != NULL) {
            return fail_with_line(err, WEIR_REFUSED, text, WEIR_JDBC_CHECK_TLS);
        }
    }
    return fail_with_line(err, WEIR_EXTERNAL, text, "");
}

static enum weir_rc wait_for(struct pg_link *pg, int events, struct weir_error *err)
{
    if (PQsocket(pg->conn) < 0) {
        return fail_lost(pg, err);
    }
    return weir_client_wait(pg->base.client, PQsocket(pg->conn), events, pg->base.deadline_ms, NULL, err);
}

/* Also sends what is left of the statement. The result is NULL behind the last one. */
static enum weir_rc receive_result(struct pg_link *pg, struct weir_error *err)
{
    PQclear(pg->result);
    pg->result = NULL;
    while (PQisBusy(pg->conn)) {
        int unsent = PQflush(pg->conn);
        if (unsent < 0) {
            return fail_lost(pg, err);
        }
        if (!PQisBusy(pg->conn)) { /* PQflush reads, too */
            break;
        }
        if (wait_for(pg, unsent > 0 ? POLLIN | POLLOUT : POLLIN, err) != WEIR_OK) {
            return err->rc;
        }
        if (!PQconsumeInput(pg->conn)) {
            return fail_lost(pg, err);
        }
    }
    pg->result = PQgetResult(pg->conn);
    return WEIR_OK;
}

static enum weir_jdbc_kind kind_of(Oid type)
{
    switch (type) { /* the numbers of the built-in types never change */
    case 16: return WEIR_JDBC_BOOLEAN;
    case 17: return WEIR_JDBC_BYTEA;
    case 20: case 21: case 23: return WEIR_JDBC_INTEGER;
    case 700: case 701: return WEIR_JDBC_DOUBLE;
    case 1082: return WEIR_JDBC_DATE;
    case 1114: case 1184: return WEIR_JDBC_TIMESTAMP;
    case 1700: return WEIR_JDBC_DECIMAL;
    default: return WEIR_JDBC_OTHER;
    }
}

static void note_columns(struct pg_link *pg)
{
    struct weir_jdbc_link *link = &pg->base;
    int count = PQnfields(pg->result);
    if (link->ncolumns > 0) {
        return;
    }
    weir__jdbc_link_set_width(link, (uint32_t)count);
    for (int i = 0; i < count; i++) {
        link->columns[i].name = weir_arena_strdup(link->arena, PQfname(pg->result, i));
        link->columns[i].kind = kind_of(PQftype(pg->result, i));
    }
}

/* A statement has succeeded only when no more results come, since its commit may still fail. */
static enum weir_rc next_row(struct weir_jdbc_link *link, struct weir_error *err)
{
    struct pg_link *pg = (struct pg_link *)link;
    enum weir_rc outcome = WEIR_END;
    while (receive_result(pg, err) == WEIR_OK) {
        if (pg->result == NULL) {
            pg->is_busy = false;
            return outcome;
        }
        ExecStatusType status = PQresultStatus(pg->result);
        note_columns(pg);
        if (status == PGRES_SINGLE_TUPLE) {
            for (int i = 0; i < (int)link->ncolumns; i++) {
                const char *text = PQgetisnull(pg->result, 0, i) ? NULL : PQgetvalue(pg->result, 0, i);
                link->cells[i] = weir_slice(text, (size_t)PQgetlength(pg->result, 0, i));
            }
            return WEIR_OK;
        }
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) {
            link->rows_matched = strtoull(PQcmdTuples(pg->result), NULL, 10);
        } else if ((outcome = fail_statement(pg, err)) == WEIR_EXTERNAL) {
            break;
        }
    }
    return err->rc;
}

static enum weir_rc send_statement(struct weir_jdbc_link *link, struct weir_jdbc_statement *statement, struct weir_error *err)
{
    struct pg_link *pg = (struct pg_link *)link;
    const char *values[WEIR_COLUMNS_MAX];
    int lengths[WEIR_COLUMNS_MAX], is_binary[WEIR_COLUMNS_MAX], count = 0;
    for (struct weir_reader reader = weir_reader(weir_buf_slice(&statement->parameters)); reader.rest.len > 0; count++) {
        struct weir_slice value = weir_read_bytes(&reader);
        weir_assert(count < WEIR_COLUMNS_MAX);
        values[count] = (const char *)value.data;
        lengths[count] = (int)value.len;
        is_binary[count] = 1;
    }
    *weir_buf_reserve(&statement->sql, 1) = '\0';
    const char *sql = (const char *)statement->sql.data;
    if (strlen(sql) != statement->sql.len) {
        return weir_error_set(err, WEIR_DATA, "PostgreSQL cannot take a text with a NUL character");
    }
    link->ncolumns = 0;
    pg->is_busy = true;
    if (!PQsendQueryParams(pg->conn, sql, count, NULL, values, lengths, is_binary, 0) || !PQsetSingleRowMode(pg->conn)) {
        return fail_lost(pg, err);
    }
    return WEIR_OK;
}

static void drop_notice(void *ctx, const char *message)
{
    (void)ctx;
    (void)message;
}

static PGconn *start_connecting(const struct weir_jdbc_login *login, struct weir_arena *arena)
{
    static const char *const tls_modes[] = {"disable", "prefer", "require", "verify-ca", "verify-full"};
    const struct weir_jdbc_url *url = login->url;
    const char *const settings[][2] = {
        {"host", login->host.name},
        {"port", weir_arena_fmt(arena, "%u", login->host.port)},
        {"dbname", url->database},
        {"user", url->user},
        {"password", url->password},
        {"options", url->server_options},
        {"application_name", url->application != NULL ? url->application : "weir"},
        {"client_encoding", "UTF8"},
        {"keepalives_idle", "30"},
        {"keepalives_interval", "10"},
        {"gssencmode", "disable"},
        {"channel_binding", url->channel_binding},
        {"sslmode", tls_modes[url->tls]},
        {"sslrootcert", url->ca_file == NULL && url->tls >= WEIR_JDBC_TLS_VERIFY_CA ? SYSTEM_AUTHORITIES : url->ca_file},
        {"sslcert", url->cert_file},
        {"sslkey", url->key_file},
        {"sslpassword", url->key_password != NULL ? url->key_password : "-"}, /* else OpenSSL asks on the terminal */
        {NULL, NULL},
    };
    enum { COUNT = sizeof(settings) / sizeof(settings[0]) };
    const char *keys[COUNT], *values[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        keys[i] = settings[i][0];
        values[i] = settings[i][1];
    }
    return PQconnectStartParams(keys, values, 0);
}

/* A pooler hands the server's session on to other clients, who must not inherit our time-out. It
 * shows by a process id of its own. A scan without a key wants its rows in the same order each time. */
static enum weir_rc set_session(struct pg_link *pg, const struct weir_jdbc_login *login, struct weir_error *err)
{
    struct weir_jdbc_statement statement = {0};
    weir_buf_put_fmt(&statement.sql,
                     "SELECT set_config('TimeZone', 'UTC', false), set_config('DateStyle', 'ISO', false), "
                     "set_config('extra_float_digits', '3', false), set_config('bytea_output', 'hex', false), "
                     "CASE pg_backend_pid() WHEN %d THEN set_config('statement_timeout', '%lld', false) || "
                     "set_config('synchronize_seqscans', 'off', false) || "
                     "set_config('max_parallel_workers_per_gather', '0', false) END",
                     PQbackendPID(pg->conn), (long long)login->statement_timeout_ms);
    if (login->url->schemas != NULL) {
        weir_buf_put_str(&statement.sql, ", set_config('search_path', ");
        weir__jdbc_pg_dialect.put_literal(&statement.sql, weir_slice_str(login->url->schemas), WEIR_JDBC_TEXT);
        weir_buf_put_str(&statement.sql, ", false)");
    }
    enum weir_rc rc = send_statement(&pg->base, &statement, err);
    while (rc == WEIR_OK) {
        rc = next_row(&pg->base, err);
    }
    weir_buf_fini(&statement.sql);
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc connect_link(struct weir_jdbc_link *link, const struct weir_jdbc_login *login, struct weir_error *err)
{
    struct pg_link *pg = (struct pg_link *)link;
    pg->conn = start_connecting(login, link->arena);
    if (PQstatus(pg->conn) == CONNECTION_BAD) {
        return fail_login(pg, err);
    }
    (void)PQsetErrorVerbosity(pg->conn, PQERRORS_VERBOSE);
    (void)PQsetNoticeProcessor(pg->conn, drop_notice, NULL);
    for (PostgresPollingStatusType step = PGRES_POLLING_WRITING; step != PGRES_POLLING_OK; step = PQconnectPoll(pg->conn)) {
        if (step == PGRES_POLLING_FAILED) {
            return fail_login(pg, err);
        }
        if (wait_for(pg, step == PGRES_POLLING_READING ? POLLIN : POLLOUT, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return PQsetnonblocking(pg->conn, 1) != 0 ? fail_lost(pg, err) : set_session(pg, login, err);
}

static void close_link(struct weir_jdbc_link *link)
{
    struct pg_link *pg = (struct pg_link *)link;
    if (pg->is_busy) {
        weir__jdbc_break_socket(PQsocket(pg->conn));
    }
    PQclear(pg->result);
    PQfinish(pg->conn);
}

const struct weir_jdbc_driver weir__jdbc_pg_driver = {
    .link_bytes = sizeof(struct pg_link),
    .connect = connect_link,
    .close = close_link,
    .send = send_statement,
    .next = next_row,
};
