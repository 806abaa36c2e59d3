#include "taskmanager/connectors/first_look.h"

#include "common/plan/table_server.h"
#include "taskmanager/connectors/client/client_adapter.h"
#include "taskmanager/connectors/client/fetcher.h"
#include "taskmanager/connectors/client/lookup.h"
#include "taskmanager/connectors/client/predict.h"
#include "taskmanager/connectors/client/receiver.h"
#include "taskmanager/connectors/client/table_writer.h"
#include "taskmanager/connectors/conn_registry.h"
#include "taskmanager/connectors/files/file_store.h"

enum { TABLE_MS = 1000, ALL_TABLES_MS = 2000 };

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
    return connector->sink == &weir__file_sink ? &weir__file_store_client : NULL;
}

enum weir_rc weir_first_look(const struct weir_jobgraph *graph, struct weir_error *err)
{
    int64_t left_ms = ALL_TABLES_MS;
    struct weir_server_walk walk = {0};
    for (const struct weir_opspec *op; left_ms > 0 && (op = weir_jobgraph_next_server_op(graph, &walk)) != NULL;) {
        const struct weir_table_spec *table = weir_op_server_table(op);
        const struct weir_connector *connector = weir_conn_find(table->connector);
        const struct weir_client_vtable *client = connector != NULL ? client_of(op, connector) : NULL;
        if (client == NULL) {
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
