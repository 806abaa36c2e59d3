/*
 * The sink: one INSERT or DELETE for each row, all under way at once. The request's version is the
 * timestamp of its cells, so Cassandra itself ignores what an older attempt still writes.
 */
#include "common/base/failpoint.h"
#include "common/base/vec.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/cassandra/cassandra.h"
#include "taskmanager/connectors/cassandra/cql_session.h"
#include "taskmanager/io/client/partial_upserts.h"

struct writer {
    struct weir_cql_session session;
    struct weir_cql_statement insert, delete;
    struct weir_partial_upserts partial;
};

/* Bad rows are reported only if the rest of their request succeeds, since it is repeated otherwise. */
struct refusals {
    struct refusal {
        uint32_t row;
        struct weir_error why;
    } *items;
    size_t len, cap;
};

/* With a shorter key a DELETE would remove other rows too; with a longer one, two rows would mix. */
static enum weir_rc check_key(const struct weir_cql_session *session, struct weir_error *err)
{
    bool is_same = session->table->nprimary_key == session->nkeys;
    for (uint32_t i = 0; i < session->table->nprimary_key; i++) {
        is_same &= session->is_key[session->table->primary_key[i]];
    }
    return is_same ? WEIR_OK
                   : weir_error_set(err, WEIR_INVALID, "the PRIMARY KEY must have the columns of the server's: %.*s",
                                    WEIR_SLICE_ARG(weir_buf_slice(&session->key_names)));
}

static enum weir_rc open_writer(void *state, struct weir_client *client, struct weir_error *err)
{
    struct writer *writer = state;
    const struct weir_table_spec *table = weir_client_table(client);
    struct weir_cql_columns all = {.count = weir_schema_count(table->schema)}, key = {table->primary_key, table->nprimary_key};
    if (weir__cql_open(state, client, err) != WEIR_OK || check_key(&writer->session, err) != WEIR_OK ||
        weir__cql_prepare(&writer->session, WEIR_CQL_INSERT, all, &writer->insert, err) != WEIR_OK) {
        return err->rc;
    }
    writer->partial = weir_partial_upserts_open(client, writer->session.undeclared);
    return weir__cql_prepare(&writer->session, WEIR_CQL_DELETE, key, &writer->delete, err);
}

static void refuse(struct refusals *refusals, uint32_t row, const struct weir_error *why)
{
    weir_assert(why->rc == WEIR_DATA);
    refusals->items = weir_vec_grow(refusals->items, &refusals->cap, sizeof(*refusals->items), refusals->len + 1);
    refusals->items[refusals->len++] = (struct refusal){row, *why};
}

static enum weir_rc send_rows(struct writer *writer, const struct weir_rows *rows, struct refusals *refusals, struct weir_error *err)
{
    struct weir_cql_session *session = &writer->session;
    struct weir_cql_call call = {.batch = rows->batch, .timestamp_us = rows->version,
                                 .skips_nulls = weir_connector_flag(session->table, "sink.ignore-null-fields")};
#ifdef WEIR_FAILPOINTS
    call.timestamp_us = weir_failpoint_is("cassandra.no_version") ? 0 : call.timestamp_us;
#endif
    for (uint32_t row = 0; row < rows->count; row++) {
        bool deletes = weir_rows_is_delete(rows, row);
        call.statement = deletes ? &writer->delete : &writer->insert;
        call.columns = deletes ? session->table->primary_key : NULL;
        if (!weir_partial_upserts_skip(&writer->partial, rows, row) && weir__cql_queue(session, &call, row, err) != WEIR_OK) {
            refuse(refusals, row, err);
        }
    }
    while (session->nawaited > 0) {
        struct weir_cql_answer answer;
        if (weir__cql_await(session, &answer, err) != WEIR_OK) {
            return err->rc == WEIR_DATA ? weir__cql_damaged(err) : err->rc; /* no write has a large answer */
        }
        enum weir_rc rc = weir__cql_check(answer, err);
        if (rc == WEIR_DATA) {
            refuse(refusals, answer.stream, err);
        } else if (answer.opcode != WEIR_CQL_RESULT) {
            rc = rc == WEIR_INVALID ? weir_client_doubt_setting(session->client) : rc;
            return rc != WEIR_OK ? rc : weir__cql_damaged(err);
        }
    }
    return WEIR_OK;
}

static void write_rows(void *state, struct weir_rows *rows)
{
    struct refusals refusals = {0};
    struct weir_error err;
    enum weir_rc rc = send_rows(state, rows, &refusals, &err);
    for (size_t i = 0; rc == WEIR_OK && i < refusals.len; i++) {
        weir_rows_refuse(rows, refusals.items[i].row, &refusals.items[i].why);
    }
    weir_free(refusals.items);
    weir_rows_done(rows, rc, WEIR_ROW_UNKNOWN, rc == WEIR_OK ? NULL : &err);
}

const struct weir_writer_vtable weir__cassandra_writer = {
    .client = {.system = "cassandra", .state_bytes = sizeof(struct writer), .configure = weir__cql_configure,
               .open = open_writer, .close = weir__cql_close},
    .write = write_rows,
};
