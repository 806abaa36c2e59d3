#include "taskmanager/connectors/jdbc/jdbc_session.h"

#include "common/catalog/connector_desc.h"
#include "common/data/number.h"
#include "taskmanager/io/client/outage.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    STREAM_TIMEOUT_FACTOR = 20, /* the server may have to sort a whole table before its first row */
    SERVER_GRACE_MS = 500,      /* the server's own time-out comes first, and says more than ours */
    KEPT_BYTES_MAX = 1 << 20,   /* of a statement's buffer between two statements */
    LINK_BYTES = 128 << 10,     /* about what a library needs for a quiet connection */
    OFFSET_MINUTES_MAX = 779,   /* MariaDB takes none that is larger in both directions */
};

enum weir_rc weir__jdbc_configure(const struct weir_table_spec *table, struct weir_client_settings *settings,
                                  struct weir_error *err)
{
    const char *text = weir_table_option(table, "url");
    if (weir_connector_number(table, "connection.max-retry-timeout", &settings->request_timeout_ms, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jdbc_url url;
    enum weir_rc rc = weir_jdbc_url_parse(text != NULL ? text : "", NULL, arena, &url, err);
    if (rc == WEIR_OK) {
        settings->system = weir_jdbc_system_name(url.system);
        (void)snprintf(settings->server, sizeof(settings->server), "%s", url.server != NULL ? url.server : text);
    }
    const char *database = weir_table_option(table, WEIR_JDBC_OPTION_DATABASE);
    if (rc == WEIR_OK && url.server != NULL && database != NULL) {
        (void)snprintf(settings->server, sizeof(settings->server), "%.*s/%s", (int)strcspn(url.server, "/"), url.server, database);
    }
    weir_arena_destroy(arena);
    return rc;
}

static enum weir_rc resolve(void *client, const char *text, const char **out_text, struct weir_error *err)
{
    return weir_client_resolve(client, text, out_text, err);
}

static enum weir_rc read_options(struct weir_jdbc_session *session, struct weir_error *err)
{
    struct weir_client *client = session->client;
    struct weir_jdbc_url *url = &session->url;
    const struct weir_jdbc_secrets secrets = {resolve, client};
    const char *user = NULL, *password = NULL;
    if (weir_jdbc_url_parse(weir_table_option(weir_client_table(client), "url"), &secrets, session->arena, url, err) != WEIR_OK ||
        weir_client_option(client, "username", &user, err) != WEIR_OK ||
        weir_client_option(client, "password", &password, err) != WEIR_OK) {
        return err->rc;
    }
    const char *database = weir_table_option(weir_client_table(client), WEIR_JDBC_OPTION_DATABASE);
    url->database = database != NULL ? database : url->database;
    if (url->password != NULL) { /* it may be a mere part of a secret */
        weir_client_hide(client, url->password);
    }
    url->user = user != NULL ? user : url->user;
    url->password = password != NULL ? password : url->password;
    return WEIR_OK;
}

static void follow_url(struct weir_jdbc_session *session)
{
    struct weir_client *client = session->client;
    struct weir_jdbc_url *url = &session->url;
    const struct weir_client_settings *settings = weir_client_settings(client);
    url->connect_timeout_ms = url->connect_timeout_ms > 0 ? url->connect_timeout_ms : settings->connect_timeout_ms;
    session->timeout_ms = url->socket_timeout_ms > 0 && !weir_client_is_visit(client) ? url->socket_timeout_ms
                                                                                      : settings->request_timeout_ms;
    session->dialect = url->system == WEIR_JDBC_POSTGRESQL ? &weir__jdbc_pg_dialect : &weir__jdbc_mysql_dialect;
    session->driver = url->system == WEIR_JDBC_POSTGRESQL ? &weir__jdbc_pg_driver : &weir__jdbc_mysql_driver;
}

static void close_link(struct weir_jdbc_session *session)
{
    if (session->link != NULL) {
        session->driver->close(session->link);
        weir_arena_destroy(session->link->arena);
        weir_free(session->link);
        session->link = NULL;
    }
}

static enum weir_rc check_target(struct weir_jdbc_session *session, enum weir_jdbc_target target, struct weir_error *err)
{
    int64_t is_read_only = 0;
    if (target == WEIR_JDBC_TARGET_ANY) {
        return WEIR_OK;
    }
    weir__jdbc_put(session, session->dialect->is_read_only);
    if (weir__jdbc_run(session, &is_read_only, err) != WEIR_OK) {
        return err->rc;
    }
    if ((is_read_only != 0) != (target == WEIR_JDBC_TARGET_SECONDARY)) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server is %s", is_read_only ? "read-only" : "not a secondary");
    }
    return WEIR_OK;
}

static enum weir_rc try_host(struct weir_jdbc_session *session, struct weir_jdbc_host host, enum weir_jdbc_use use,
                             struct weir_error *err)
{
    const struct weir_jdbc_login login = {
        .url = &session->url,
        .host = host,
        .statement_timeout_ms = use == WEIR_JDBC_STREAMS ? 0 : session->timeout_ms,
        .writes_by_key = use == WEIR_JDBC_WRITES && weir_client_table(session->client)->nprimary_key > 0,
    };
    close_link(session);
    session->link = weir_calloc(1, session->driver->link_bytes);
    session->link->client = session->client;
    session->link->arena = weir_arena_create(0);
    session->link->deadline_ms = weir_client_now_ms(session->client) + session->url.connect_timeout_ms;
    if (session->driver->connect(session->link, &login, err) != WEIR_OK) {
        return err->rc;
    }
    bool needs_primary = use == WEIR_JDBC_WRITES && session->url.nhosts > 1;
    return check_target(session, needs_primary ? WEIR_JDBC_TARGET_PRIMARY : session->url.target, err);
}

static bool mentions(const char *settings, const char *name)
{
    return settings != NULL && strcasestr(settings, name) != NULL;
}

static bool load_zone(struct weir_jdbc_session *session, const char *name, const struct weir_zone **out_zone)
{
    struct weir_error ignored;
    return weir_zone_load(weir_slice_str(name), session->arena, out_zone, &ignored) == WEIR_OK;
}

/* The zone is the one that the URL names, or that it sets in the session. Otherwise it is UTC. */
static void choose_zone(struct weir_jdbc_session *session)
{
    const struct weir_jdbc_url *url = &session->url;
    const char *of_server = session->link->server_zone;
    const struct weir_zone *zone = NULL;
    bool is_named = url->time_zone != NULL && strcasecmp(url->time_zone, "SERVER") != 0;
    bool is_set = url->time_zone != NULL || mentions(url->session_variables, "time_zone") || mentions(url->server_options, "timezone");
    /* PostgreSQL reads "+08:00" as eight hours behind UTC. */
    bool is_posix = !is_named && url->system == WEIR_JDBC_POSTGRESQL && strpbrk(of_server, "0123456789") != NULL;
    bool is_known = !is_posix && load_zone(session, is_named ? url->time_zone : of_server, &zone);
    if (is_set && is_known) {
        session->times.zone = zone;
    } else if (is_named) {
        session->zone_doubt = "the URL's serverTimezone is not the name of a zone";
    } else if ((is_set || url->system != WEIR_JDBC_POSTGRESQL) && (!is_known || zone != NULL)) {
        session->zone_doubt = weir_arena_fmt(session->arena, "the server's time zone is %s", of_server);
    }
}

enum weir_rc weir__jdbc_follow_zone(struct weir_jdbc_session *session, struct weir_error *err)
{
    if (session->times.zone == NULL) {
        return WEIR_OK;
    }
    int64_t now_us = weir_clock_wall_ms(weir_client_ctx(session->client)->clock) * 1000;
    int32_t minutes = weir_zone_offset_seconds(session->times.zone, now_us) / 60;
    if (abs(minutes) > OFFSET_MINUTES_MAX || minutes * 60 == session->times.offset_s) {
        return WEIR_OK;
    }
    session->times.offset_s = minutes * 60;
    weir__jdbc_renew_deadline(session);
    return session->driver->set_offset(session->link, minutes, err);
}

static enum weir_rc try_hosts(struct weir_jdbc_session *session, enum weir_jdbc_use use, struct weir_error *err)
{
    enum weir_rc rc = WEIR_EXTERNAL;
    for (uint32_t i = 0; i < session->url.nhosts && (rc == WEIR_EXTERNAL || rc == WEIR_TIMEOUT || rc == WEIR_UNKNOWN); i++) {
        rc = try_host(session, session->url.hosts[i], use, err);
    }
    if (rc == WEIR_OK) {
        choose_zone(session);
    }
    return rc;
}

enum weir_rc weir__jdbc_open(struct weir_jdbc_session *session, struct weir_client *client, enum weir_jdbc_use use,
                             struct weir_error *err)
{
    *session = (struct weir_jdbc_session){.client = client, .arena = weir_arena_create(0)};
    if (read_options(session, err) != WEIR_OK) {
        return err->rc;
    }
    follow_url(session);
    enum weir_rc rc = try_hosts(session, use, err);
    session->timeout_ms *= use == WEIR_JDBC_STREAMS ? STREAM_TIMEOUT_FACTOR : 1;
    return rc;
}

enum weir_rc weir__jdbc_open_at(struct weir_jdbc_session *session, struct weir_error *err)
{
    follow_url(session);
    return try_hosts(session, WEIR_JDBC_READS, err);
}

void weir__jdbc_close(struct weir_jdbc_session *session)
{
    if (session->charged_bytes > 0) {
        weir_mem_uncharge(weir_client_ctx(session->client)->mem, session->charged_bytes);
    }
    close_link(session);
    weir_buf_fini(&session->statement.sql);
    weir_buf_fini(&session->statement.parameters);
    weir_arena_destroy(session->arena);
    *session = (struct weir_jdbc_session){0};
}

void weir__jdbc_put(struct weir_jdbc_session *session, const char *sql, ...)
{
    struct weir_buf *out = &session->statement.sql;
    va_list texts;
    va_start(texts, sql);
    for (const char *mark; (mark = strchr(sql, '?')) != NULL; sql = mark + 1) {
        const char *text = va_arg(texts, const char *);
        weir_buf_put(out, sql, (size_t)(mark - sql));
        if (text == NULL) {
            weir_buf_put_str(out, "NULL");
        } else {
            session->dialect->put_literal(out, weir_slice_str(text), WEIR_JDBC_TEXT);
        }
    }
    va_end(texts);
    weir_buf_put_str(out, sql);
}

const char *weir__jdbc_quote(struct weir_jdbc_session *session, const char *name)
{
    char quote = (char)session->dialect->name_quote;
    char *quoted = weir_arena_zalloc(session->arena, 2 * strlen(name) + 3);
    char *to = quoted;
    *to++ = quote;
    for (; *name != '\0'; name++) {
        *to++ = *name;
        if (*name == quote) {
            *to++ = quote;
        }
    }
    *to = quote;
    return quoted;
}

void weir__jdbc_renew_deadline(struct weir_jdbc_session *session)
{
    session->link->deadline_ms = weir_client_now_ms(session->client) + session->timeout_ms + SERVER_GRACE_MS;
}

static void empty(struct weir_buf *buf)
{
    if (buf->cap > KEPT_BYTES_MAX) {
        weir_buf_fini(buf);
    }
    weir_buf_clear(buf);
}

/* A library keeps a buffer for the largest statement or row so far, and one copy of that is in use. */
static void charge_buffers(struct weir_jdbc_session *session, uint64_t message_bytes)
{
    uint64_t bytes = LINK_BYTES + 2 * message_bytes;
    if (bytes > session->charged_bytes) {
        weir_mem_charge(weir_client_ctx(session->client)->mem, bytes - session->charged_bytes);
        session->charged_bytes = bytes;
    }
}

enum weir_rc weir__jdbc_send(struct weir_jdbc_session *session, struct weir_error *err)
{
    charge_buffers(session, session->statement.sql.len + session->statement.parameters.len);
    weir__jdbc_renew_deadline(session);
    enum weir_rc rc = session->driver->send(session->link, &session->statement, err);
    empty(&session->statement.sql);
    empty(&session->statement.parameters);
    session->statement.delimits_transaction = session->statement.has_small_answer = false;
    return rc;
}

enum weir_rc weir__jdbc_next(struct weir_jdbc_session *session, uint32_t width, struct weir_error *err)
{
    if (weir_client_is_canceled(session->client)) { /* a driver that never has to wait would not notice */
        return weir_error_set(err, WEIR_CANCELED, "the task is ending");
    }
    enum weir_rc rc = session->driver->next(session->link, err);
    if (rc == WEIR_OK && session->link->ncolumns < width) {
        return weir_error_set(err, WEIR_EXTERNAL, "the answer has %u columns, expected %u", session->link->ncolumns, width);
    }
    uint64_t row_bytes = 0;
    for (uint32_t i = 0; rc == WEIR_OK && i < session->link->ncolumns; i++) {
        row_bytes += session->link->cells[i].len;
    }
    charge_buffers(session, row_bytes);
    return rc;
}

enum weir_rc weir__jdbc_run(struct weir_jdbc_session *session, int64_t *out_number, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice cell = session->link->cells[0];
        if (out_number != NULL && cell.data != NULL && weir_i64_read(cell, out_number) != WEIR_OK) {
            return weir_error_set(err, WEIR_EXTERNAL, "the answer is not a whole number");
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__jdbc_identify_server(struct weir_jdbc_session *session, uint64_t *out_identity, struct weir_error *err)
{
    int64_t identity = 0;
    weir__jdbc_put(session, session->dialect->identify_server);
    enum weir_rc rc = weir__jdbc_run(session, &identity, err);
    *out_identity = rc == WEIR_OK ? (uint64_t)identity : 0;
    return weir_client_is_outage(rc) ? rc : WEIR_OK;
}

enum weir_rc weir__jdbc_delimit(struct weir_jdbc_session *session, const char *sql, struct weir_error *err)
{
    weir_buf_put_str(&session->statement.sql, sql);
    session->statement.delimits_transaction = true;
    return weir__jdbc_run(session, NULL, err);
}

static enum weir_rc parse_values(struct weir_jdbc_session *session, const struct weir_jdbc_rows *rows, uint32_t column,
                                 struct weir_error *err)
{
    session->dialect->put_parsed(&session->statement, rows, column);
    return weir__jdbc_run(session, NULL, err);
}

/* The values are at fault if merely reading them gives the same error, and reading no value does not. */
enum weir_rc weir__jdbc_blame_values(struct weir_jdbc_session *session, const struct weir_jdbc_rows *rows,
                                     struct weir_error *err)
{
    struct weir_jdbc_rows none = *rows;
    none.count = 0;
    for (uint32_t i = 0; err->rc == WEIR_UNKNOWN && session->dialect->put_parsed != NULL && i < rows->batch->ncols; i++) {
        struct weir_error again = {0};
        enum weir_rc rc = rows->columns[i]->kind == WEIR_JDBC_OTHER ? parse_values(session, rows, i, &again) : WEIR_OK;
        if (rc == WEIR_UNKNOWN && strcmp(again.text, err->text) == 0 && (rc = parse_values(session, &none, i, &again)) == WEIR_OK) {
            err->rc = WEIR_DATA;
            return weir_error_prefix(err, "column \"%s\" is %s", rows->columns[i]->name, rows->columns[i]->type);
        }
        if (rc != WEIR_OK && rc != WEIR_UNKNOWN && rc != WEIR_DATA) {
            *err = again;
        }
    }
    return err->rc;
}
