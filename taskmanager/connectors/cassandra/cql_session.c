#include "taskmanager/connectors/cassandra/cql_session.h"

#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/cassandra/table/cassandra_table.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

enum { WITH_VALUES = 0x01, SKIP_METADATA = 0x02, WITH_TIMESTAMP = 0x20, CONSISTENCY_ONE = 1 };

/* --- requests and answers --- */

static void end_request(struct weir_cql_session *session, size_t start, uint32_t stream)
{
    weir_assert(!session->is_awaited[stream]);
    weir__cql_frame_end(&session->out, start);
    session->is_awaited[stream] = true;
    session->nawaited++;
}

/* Sends and receives at the same time: a server that cannot get rid of its answers stops reading. */
static enum weir_rc exchange(struct weir_cql_session *session, struct weir_error *err)
{
    if (session->taken_bytes > 0) {
        session->in.len -= session->taken_bytes;
        memmove(session->in.data, session->in.data + session->taken_bytes, session->in.len);
        session->taken_bytes = 0;
    }
    struct weir_slice unsent = weir_slice(session->out.data + session->sent_bytes, session->out.len - session->sent_bytes);
    enum weir_rc rc = unsent.len > 0 ? weir_socket_write(session->socket, &unsent, err) : WEIR_OK;
    if (rc != WEIR_OK && rc != WEIR_AGAIN) {
        return rc;
    }
    if (unsent.len == 0) {
        weir_buf_clear(&session->out);
    }
    session->sent_bytes = session->out.len - unsent.len;
    rc = weir_socket_read(session->socket, &session->in, err);
    if (rc != WEIR_AGAIN) {
        return rc;
    }
    return weir_client_wait(session->client, weir_socket_fd(session->socket), unsent.len > 0 ? POLLIN | POLLOUT : POLLIN,
                            weir_client_deadline_ms(session->client), NULL, err);
}

enum weir_rc weir__cql_await(struct weir_cql_session *session, struct weir_cql_answer *out_answer, struct weir_error *err)
{
    weir_assert(session->nawaited > 0);
    struct weir_slice rest;
    enum weir_rc rc;
    do {
        rest = weir_slice(session->in.data + session->taken_bytes, session->in.len - session->taken_bytes);
        rc = weir__cql_take_answer(&rest, out_answer, err);
    } while (rc == WEIR_AGAIN && (rc = exchange(session, err)) == WEIR_OK);
    if (rc != WEIR_OK) {
        return rc;
    }
    session->taken_bytes = session->in.len - rest.len;
    if (out_answer->stream >= WEIR_BATCH_ROWS_MAX || !session->is_awaited[out_answer->stream]) {
        return weir__cql_damaged(err);
    }
    session->is_awaited[out_answer->stream] = false;
    session->nawaited--;
    return WEIR_OK;
}

/* Ends the only request, and waits for its success. */
static enum weir_rc ask(struct weir_cql_session *session, size_t start, struct weir_cql_answer *out_answer, struct weir_error *err)
{
    weir_assert(session->nawaited == 0);
    end_request(session, start, 0);
    return weir__cql_await(session, out_answer, err) != WEIR_OK ? err->rc : weir__cql_check(*out_answer, err);
}

/* The values follow, and then the timestamp. */
static size_t begin_execute(struct weir_cql_session *session, const struct weir_cql_call *call, uint32_t stream)
{
    size_t start = weir__cql_frame_begin(&session->out, WEIR_CQL_EXECUTE, (uint16_t)stream);
    weir_be_put_bytes(&session->out, 2, call->statement->id);
    weir_be_put(&session->out, 2, session->consistency);
    weir_be_put(&session->out, 1, WITH_VALUES | SKIP_METADATA | (call->timestamp_us != 0 ? WITH_TIMESTAMP : 0));
    weir_be_put(&session->out, 2, call->statement->markers.count);
    return start;
}

enum weir_rc weir__cql_queue(struct weir_cql_session *session, const struct weir_cql_call *call, uint32_t row, struct weir_error *err)
{
    size_t before = session->out.len;
    size_t start = begin_execute(session, call, row);
    for (uint32_t i = 0; i < call->statement->markers.count; i++) {
        const struct weir_cql_type *marker = &call->statement->markers.parts[i];
        uint32_t column = call->columns != NULL ? call->columns[i] : i;
        struct weir_value value = weir_value_get(&call->batch->cols[column], row);
        if (value.is_null && call->skips_nulls && !session->is_key[column]) {
            weir_be_put(&session->out, 4, (uint32_t)WEIR_CQL_UNSET);
        } else if (!weir__cql_put_value(&session->out, &value, marker)) {
            session->out.len = before;
            return weir_error_set(err, WEIR_DATA, "column \"%.*s\": the value is no valid %s", WEIR_SLICE_ARG(marker->name),
                                  weir__cql_type_name(marker));
        }
    }
    if (call->timestamp_us != 0) {
        weir_be_put(&session->out, 8, call->timestamp_us);
    }
    end_request(session, start, row);
    return WEIR_OK;
}

/* --- statements --- */

static enum weir_rc prepare_text(struct weir_cql_session *session, struct weir_slice text, struct weir_cql_statement *out_statement,
                                 struct weir_error *err)
{
    struct weir_cql_answer answer = {0};
    size_t start = weir__cql_frame_begin(&session->out, WEIR_CQL_PREPARE, 0);
    weir_be_put_bytes(&session->out, 4, text);
    return ask(session, start, &answer, err) != WEIR_OK ? err->rc : weir__cql_read_prepared(answer, session->arena, out_statement, err);
}

static void put_name(struct weir_buf *text, const char *before, struct weir_slice name)
{
    weir_buf_put_fmt(text, "%s\"", before);
    for (size_t at = 0; at < name.len; at++) {
        if (name.data[at] == '"') {
            weir_buf_put_u8(text, '"');
        }
        weir_buf_put_u8(text, name.data[at]);
    }
    weir_buf_put_u8(text, '"');
}

static uint32_t column_at(struct weir_cql_columns columns, uint32_t i)
{
    return columns.items != NULL ? columns.items[i] : i;
}

static void put_names(const struct weir_cql_session *session, struct weir_cql_columns columns, const char *between, struct weir_buf *text)
{
    for (uint32_t i = 0; i < columns.count; i++) {
        put_name(text, i > 0 ? between : "", session->names[column_at(columns, i)]);
    }
}

static enum weir_rc check_types(const struct weir_cql_session *session, struct weir_cql_columns columns,
                                const struct weir_cql_type *types, struct weir_error *err)
{
    enum weir_rc rc = types->count == columns.count ? WEIR_OK : weir__cql_damaged(err);
    for (uint32_t i = 0; rc == WEIR_OK && i < columns.count; i++) {
        rc = weir__cql_check_type(weir_schema_field(session->table->schema, column_at(columns, i)), &types->parts[i], err);
    }
    return rc;
}

/* When a table or a type changes, the server forgets its statements, and our next `open` compares the
 * types anew. But a statement's id is a hash of its text, so another client with the same text would
 * revive ours with other types. This comment makes the text the subtask's own. */
static void put_owner(const struct weir_cql_session *session, struct weir_buf *text)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(session->client);
    uint64_t owner = weir_hash_slice(weir_slice_str(ctx->uid != NULL ? ctx->uid : ""), ctx->subtask);
    owner = weir_hash_slice(weir_slice_str(ctx->job_id != NULL ? ctx->job_id : ""), owner);
    weir_buf_put_fmt(text, "/* weir %016" PRIx64 " */ ", owner);
}

enum weir_rc weir__cql_prepare(struct weir_cql_session *session, enum weir_cql_verb verb, struct weir_cql_columns markers,
                               struct weir_cql_statement *out_statement, struct weir_error *err)
{
    struct weir_cql_columns results = {.count = verb == WEIR_CQL_SELECT ? weir_schema_count(session->table->schema) : 0};
    struct weir_buf text = {0};
    put_owner(session, &text);
    weir_buf_put_str(&text, verb == WEIR_CQL_INSERT ? "INSERT" : verb == WEIR_CQL_DELETE ? "DELETE" : "SELECT ");
    put_names(session, results, ", ", &text);
    put_name(&text, verb == WEIR_CQL_INSERT ? " INTO " : " FROM ", weir_slice_str(weir_table_option(session->table, "keyspace")));
    put_name(&text, ".", weir_slice_str(weir_table_option(session->table, "table-name")));
    if (verb == WEIR_CQL_INSERT) {
        weir_buf_put_str(&text, " (");
        put_names(session, markers, ", ", &text);
        for (uint32_t i = 0; i < markers.count; i++) {
            weir_buf_put_str(&text, i == 0 ? ") VALUES (?" : ", ?");
        }
        weir_buf_put_str(&text, ")");
    } else if (markers.count > 0) {
        weir_buf_put_str(&text, " WHERE ");
        put_names(session, markers, " = ? AND ", &text);
        weir_buf_put_str(&text, " = ?");
    }
    enum weir_rc rc = prepare_text(session, weir_buf_slice(&text), out_statement, err);
    weir_buf_fini(&text);
    if (rc != WEIR_OK || check_types(session, markers, &out_statement->markers, err) != WEIR_OK) {
        return err->rc;
    }
    return check_types(session, results, &out_statement->results, err);
}

/* --- opening --- */

static enum weir_rc log_in(struct weir_cql_session *session, struct weir_error *err)
{
    struct weir_cql_answer answer = {0};
    size_t start = weir__cql_frame_begin(&session->out, WEIR_CQL_STARTUP, 0);
    weir_be_put(&session->out, 2, 1);
    weir_be_put_bytes(&session->out, 2, weir_slice_str("CQL_VERSION"));
    weir_be_put_bytes(&session->out, 2, weir_slice_str("3.0.0"));
    enum weir_rc rc = ask(session, start, &answer, err);
    if (rc != WEIR_OK || answer.opcode != WEIR_CQL_AUTHENTICATE) {
        return rc;
    }
    const char *user = NULL, *password = NULL;
    if (weir_client_option(session->client, "username", &user, err) != WEIR_OK ||
        weir_client_option(session->client, "password", &password, err) != WEIR_OK) {
        return err->rc;
    }
    if (user == NULL || password == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the server requires authentication; set the options \"username\" and \"password\"");
    }
    start = weir__cql_frame_begin(&session->out, WEIR_CQL_AUTH_RESPONSE, 0);
    weir_be_put(&session->out, 4, 2 + strlen(user) + strlen(password));
    weir_buf_put_u8(&session->out, 0);
    weir_buf_put(&session->out, user, strlen(user) + 1);
    weir_buf_put_str(&session->out, password);
    return ask(session, start, &answer, err);
}

/* CQL puts names into lower case unless they are quoted, so case matters only between two candidates. */
static void take_column(struct weir_cql_session *session, struct weir_slice name, struct weir_slice kind)
{
    bool is_key = weir_slice_eq_str(kind, "partition_key") || weir_slice_eq_str(kind, "clustering");
    if (is_key) {
        put_name(&session->key_names, session->nkeys++ > 0 ? ", " : "", name);
    }
    bool is_declared = name.len == 0;
    for (uint32_t i = 0; name.len > 0 && i < weir_schema_count(session->table->schema); i++) {
        const char *ours = weir_schema_field(session->table->schema, i)->name;
        bool is_alike = strlen(ours) == name.len && strncasecmp(ours, (const char *)name.data, name.len) == 0;
        if (is_alike && (session->names[i].len == 0 || weir_slice_eq_str(name, ours))) {
            session->names[i] = weir_arena_slice(session->arena, name);
            session->is_key[i] = is_key;
            is_declared = true;
        }
    }
    if (!is_declared) {
        session->undeclared = weir_arena_strndup(session->arena, name.data, name.len);
    }
}

static enum weir_rc find_columns(struct weir_cql_session *session, struct weir_error *err)
{
    static const char query[] = "SELECT column_name, kind FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ?";
    const char *keyspace = weir_table_option(session->table, "keyspace"), *table = weir_table_option(session->table, "table-name");
    struct weir_cql_statement statement = {0};
    struct weir_cql_answer answer = {0};
    if (prepare_text(session, weir_slice_str(query), &statement, err) != WEIR_OK) {
        return err->rc;
    }
    size_t start = begin_execute(session, &(struct weir_cql_call){.statement = &statement}, 0);
    weir_be_put_bytes(&session->out, 4, weir_slice_str(keyspace));
    weir_be_put_bytes(&session->out, 4, weir_slice_str(table));
    if (ask(session, start, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    uint32_t ncolumns = weir_schema_count(session->table->schema);
    session->names = weir_arena_zalloc(session->arena, ncolumns * sizeof(*session->names));
    session->is_key = weir_arena_zalloc(session->arena, ncolumns * sizeof(*session->is_key));
    for (uint32_t left = weir__cql_read_rows(&answer, 2); left > 0; left--) {
        struct weir_slice name = weir__cql_read_cell(&answer.body).bytes;
        take_column(session, name, weir__cql_read_cell(&answer.body).bytes);
    }
    if (answer.body.failed) {
        return weir__cql_damaged(err);
    }
    if (session->nkeys == 0) {
        return weir_error_set(err, WEIR_NOT_FOUND, "there is no table %s.%s; create it, or check the options \"keyspace\" and "
                              "\"table-name\"", keyspace, table);
    }
    for (uint32_t i = 0; i < ncolumns; i++) {
        if (session->names[i].len == 0) {
            return weir_error_set(err, WEIR_NOT_FOUND, "%s.%s has no column \"%s\"", keyspace, table,
                                  weir_schema_field(session->table->schema, i)->name);
        }
    }
    return WEIR_OK;
}

static uint16_t consistency_of(const struct weir_table_spec *table)
{
    static const char *const levels[] = {"ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_QUORUM", "EACH_QUORUM",
                                         "SERIAL", "LOCAL_SERIAL", "LOCAL_ONE"};
    uint16_t level = 0;
    while (level + 1u < sizeof(levels) / sizeof(levels[0]) && strcasecmp(weir_connector_option(table, "consistency"), levels[level]) != 0) {
        level++;
    }
    return level;
}

enum weir_rc weir__cql_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    (void)snprintf(settings->server, sizeof(settings->server), "%s", weir_table_option(table, "hosts"));
    return weir_cassandra_host(table, 0, &(struct weir_server_url){0}, err);
}

enum weir_rc weir__cql_open(void *state, struct weir_client *client, struct weir_error *err)
{
    struct weir_cql_session *session = state;
    session->client = client;
    session->table = weir_client_table(client);
    session->arena = weir_arena_create(0);
    session->consistency = CONSISTENCY_ONE; /* each node has its own copy of the schema */
    (void)weir_buf_reserve(&session->in, 1);
    struct weir_server_url host = {0};
    if (weir_cassandra_host(session->table, weir_client_ctx(client)->subtask + session->opens++, &host, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_socket_options options = {.host = host.host, .port = host.port, .tls = host.tls};
    if (weir_client_option(client, "ssl.truststore.location", &options.truststore, err) != WEIR_OK ||
        weir_client_option(client, "ssl.keystore.location", &options.keystore, err) != WEIR_OK ||
        weir_socket_open(client, &options, &session->socket, err) != WEIR_OK || log_in(session, err) != WEIR_OK ||
        find_columns(session, err) != WEIR_OK) {
        return err->rc;
    }
    session->consistency = consistency_of(session->table);
    return WEIR_OK;
}

void weir__cql_close(void *state)
{
    struct weir_cql_session *session = state;
    weir_socket_close(session->socket);
    weir_arena_destroy(session->arena);
    weir_buf_fini(&session->key_names);
    weir_buf_fini(&session->out);
    weir_buf_fini(&session->in);
    *session = (struct weir_cql_session){.opens = session->opens};
}
