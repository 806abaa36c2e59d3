#include "taskmanager/io/first_look.h"

#include "common/catalog/copy_marks.h"
#include "common/catalog/groups/http_table.h"
#include "common/plan/table_server.h"
#include "taskmanager/io/client/client_adapter.h"
#include "taskmanager/io/client/client_socket.h"
#include "taskmanager/io/client/fetcher.h"
#include "taskmanager/io/client/lookup.h"
#include "taskmanager/io/client/predict.h"
#include "taskmanager/io/client/receiver.h"
#include "taskmanager/io/client/table_writer.h"
#include "taskmanager/io/conn_registry.h"
#include "taskmanager/io/outside_catalog.h"

#include <stdlib.h>

enum { TABLE_MS = 1000, ALL_TABLES_MS = 2000, ATTEMPTS = 3 };

static const struct weir_client_vtable *client_of(const struct weir_opspec *op, const struct weir_connector *connector)
{
    if (op->tag == WEIR_OP_SOURCE && connector->fetcher != NULL) {
        return &connector->fetcher->client;
    }
    if (op->tag == WEIR_OP_SOURCE && connector->receiver != NULL) {
        return &weir_receiver_choose(connector->receiver, op->u.io.table)->client;
    }
    if (op->tag == WEIR_OP_SINK && connector->writer != NULL) {
        return &connector->writer->client;
    }
    if (op->tag == WEIR_OP_LOOKUP && connector->lookup != NULL) {
        return &connector->lookup->client;
    }
    if (op->tag == WEIR_OP_PREDICT && connector->predict != NULL) {
        return &connector->predict->client;
    }
    return connector->client;
}

enum weir_rc weir_first_look(const struct weir_jobgraph *graph, struct weir_error *err)
{
    int64_t left_ms = ALL_TABLES_MS;
    struct weir_server_walk walk = {0};
    for (const struct weir_opspec *op; left_ms > 0 && (op = weir_jobgraph_next_server_op(graph, &walk)) != NULL;) {
        const struct weir_table_spec *table = weir_op_server_table(op);
        const struct weir_connector *connector = weir_conn_find(table->connector);
        const struct weir_client_vtable *client = connector != NULL ? client_of(op, connector) : NULL;
        /* A copy that goes on must start even if a table has changed again since it was planned. */
        if (client == NULL || (graph->settings.start.dir != NULL && weir_copy_follows(table))) {
            continue;
        }
        int64_t began_ms = weir_clock_mono_ms(weir_clock_real());
        enum weir_rc rc = weir_client_visit(table, client, left_ms < TABLE_MS ? left_ms : TABLE_MS, NULL, NULL, err);
        if (rc != WEIR_OK && !weir_rc_retryable(rc)) {
            return rc;
        }
        left_ms -= weir_clock_mono_ms(weir_clock_real()) - began_ms;
    }
    return WEIR_OK;
}

/* A connector that speaks HTTP contacts nobody when it opens, and any request might have an effect. So
 * this only finds out whether the server accepts a connection. */
static enum weir_rc knock(void *state, struct weir_client *client, void *arg, struct weir_error *err)
{
    (void)state, (void)arg;
    const struct weir_table_spec *table = weir_client_table(client);
    const char *url = weir_table_option(table, "url") != NULL ? weir_table_option(table, "url") : weir_table_option(table, "endpoint");
    if (url != NULL && weir_client_resolve(client, url, &url, err) != WEIR_OK) {
        return err->rc;
    }
    if (url == NULL || (strncasecmp(url, "http://", 7) != 0 && strncasecmp(url, "https://", 8) != 0)) {
        return WEIR_OK;
    }
    struct weir_slice server = weir_http_url_host(url);
    char *host = weir_strndup(server.data, server.len);
    char *host_end = host + strcspn(host, host[0] == '[' ? "]" : ":");
    const char *colon = strchr(host_end, ':');
    struct weir_socket_options options = {.host = host + (host[0] == '['), .port = url[4] == ':' ? 80 : 443};
    options.port = colon != NULL && colon[1] != '\0' ? (uint16_t)strtoul(colon + 1, NULL, 10) : options.port;
    *host_end = '\0';
    struct weir_socket *socket = NULL;
    enum weir_rc rc = weir_socket_open(client, &options, &socket, err);
    weir_socket_close(socket);
    weir_free(host);
    return rc;
}

static enum weir_rc look_at(const struct weir_opspec *op, struct weir_fs *fs, int64_t left_ms, struct weir_error *err)
{
    bool is_io = op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK;
    const struct weir_table_spec *table = is_io ? op->u.io.table : weir_op_server_table(op);
    if (table == NULL) {
        return WEIR_OK;
    }
    const struct weir_connector *connector = weir_conn_find(table->connector);
    if (connector == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "table %s: the TaskManager has no connector \"%s\"", table->name, table->connector);
    }
    if (left_ms <= 0) {
        return weir_error_set(err, WEIR_TIMEOUT, "table %s was not checked, since the tables before it have taken all the time", table->name);
    }
    if (weir_table_option(table, WEIR_MARK_MAKE) != NULL && connector->catalog != NULL) { /* it need not exist yet */
        return weir_client_visit(table, &connector->catalog->client, left_ms, NULL, NULL, err);
    }
    const struct weir_client_vtable *client = weir_table_has_server(table) ? client_of(op, connector) : NULL;
    if (client != NULL) {
        return weir_client_visit(table, client, left_ms, knock, NULL, err);
    }
    return connector->look != NULL ? connector->look(table, op->tag == WEIR_OP_SINK, fs, left_ms, err) : WEIR_OK;
}

/* The job would retry a transient error, such as S3's status 500, so a single one must not refuse its release. */
static enum weir_rc look_with_retries(const struct weir_opspec *op, struct weir_fs *fs, int64_t deadline_ms, struct weir_error *err)
{
    for (uint32_t attempt = 1;; attempt++) {
        int64_t began_ms = weir_clock_mono_ms(weir_clock_real());
        enum weir_rc rc = look_at(op, fs, deadline_ms - began_ms, err);
        int64_t now_ms = weir_clock_mono_ms(weir_clock_real());
        if (rc == WEIR_OK || !weir_rc_retryable(rc) || attempt == ATTEMPTS || deadline_ms - now_ms < now_ms - began_ms + TABLE_MS) {
            return rc;
        }
    }
}

enum weir_rc weir_first_look_strictly(const struct weir_jobgraph *graph, struct weir_fs *fs, int64_t patience_ms, struct weir_error *err)
{
    int64_t deadline_ms = weir_clock_mono_ms(weir_clock_real()) + patience_ms;
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            enum weir_rc rc = look_with_retries(vertex->ops[i], fs, deadline_ms, err);
            if (rc != WEIR_OK) {
                return rc;
            }
        }
    }
    return WEIR_OK;
}
