/*
 * The sink for ClickHouse. Each request is one INSERT. Rows with a key carry their version, and other
 * rows a token by which the server drops a request that is repeated (CH-1 and CH-2 in ch_target.h).
 */
#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/clickhouse/ch_link.h"
#include "taskmanager/connectors/clickhouse/clickhouse.h"
#include "taskmanager/io/client/client_warning.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    DESCRIBE_EVERY_MS = 10000,
    REPEATED_CHECKPOINTS = 3, /* a restart repeats the requests of about so many checkpoints at most */
    TOKEN_BYTES = 96,
};

struct writer {
    struct weir_ch_link link;
    struct weir_arena *arena; /* has the target */
    struct weir_ch_target target;
    int64_t described_ms;
    int64_t counted_since_ms, requests; /* for watch_window */
};

static enum weir_rc describe(struct writer *writer, struct weir_error *err)
{
    struct weir_ch_link *link = &writer->link;
    const struct weir_table_spec *table = weir_client_table(link->client);
    weir_arena_reset(writer->arena);
    if (weir__ch_link_describe(link, link->database, weir_connector_option(table, "table-name"), writer->arena, &writer->target, err) !=
        WEIR_OK) {
        return err->rc;
    }
    if (writer->target.ncolumns == 0) {
        return weir_error_set(err, WEIR_NOT_FOUND,
                              "the server has no table %s that this user can see; create it, or correct the options "
                              "\"database-name\" and \"table-name\"",
                              writer->target.name);
    }
    if (weir__ch_target_bind(&writer->target, table, writer->arena, err) != WEIR_OK) {
        return err->rc;
    }
    writer->described_ms = weir_client_now_ms(link->client);
    return WEIR_OK;
}

static enum weir_rc open_writer(void *state, struct weir_client *client, struct weir_error *err)
{
    struct writer *writer = state;
    writer->arena = weir_arena_create(0);
    return weir__ch_link_open(&writer->link, client, err) == WEIR_OK ? describe(writer, err) : err->rc;
}

static void close_writer(void *state)
{
    struct writer *writer = state;
    weir__ch_link_close(&writer->link);
    weir_arena_destroy(writer->arena);
    writer->arena = NULL;
}

static enum weir_rc limit(const struct weir_table_spec *table, struct weir_writer_limits *limits, struct weir_error *err)
{
    return weir_connector_number(table, "sink.flush-interval", &limits->gather_ms, err);
}

/* A request without a name needs a token too. A replicated table would otherwise drop it if an earlier
 * one had equal rows. */
static void make_token(const struct weir_conn_ctx *ctx, const struct weir_rows *rows, struct weir_slice body, char token[TOKEN_BYTES])
{
    uint64_t hash = 0;
    for (uint32_t row = 0; row < rows->count; row++) {
        hash = weir_hash_u64(weir_rows_position(rows, row), hash);
    }
    if (rows->name == NULL) {
        const uint64_t numbers[] = {hash, ctx->attempt_start_us, ctx->subtask, rows->version};
        hash = weir_hash_slice(weir_slice_str(ctx->job_id), weir_hash_bytes(numbers, sizeof(numbers), 0));
        hash = weir_hash_slice(body, weir_hash_slice(weir_slice_str(ctx->uid), hash));
    }
    (void)snprintf(token, TOKEN_BYTES, "weir-%s-%" PRIu64 "-%016" PRIx64, rows->name != NULL ? rows->name : "", weir_rows_position(rows, 0),
                   hash);
}

/* The other subtasks are taken to send as many requests as this one. */
static void watch_window(struct writer *writer)
{
    struct weir_client *client = writer->link.client;
    const struct weir_conn_ctx *ctx = weir_client_ctx(client);
    if (weir_client_now_ms(client) - writer->counted_since_ms > REPEATED_CHECKPOINTS * ctx->settings->checkpoint_interval_ms) {
        writer->counted_since_ms = weir_client_now_ms(client);
        writer->requests = 0;
    }
    if (++writer->requests == writer->target.window / ctx->parallelism + 1) {
        weir_client_warn(client,
                         "%s remembers its last %" PRId64 " inserts, but the job makes more than that within %d checkpoints, so a restart "
                         "could write rows twice; raise the table's %sreplicated_deduplication_window, or take checkpoints more often",
                         writer->target.name, writer->target.window, REPEATED_CHECKPOINTS, writer->target.is_replicated ? "" : "non_");
    }
}

static void warn_of_changes(struct writer *writer)
{
    struct weir_ch_target *target = &writer->target;
    for (uint32_t i = 0; i < weir_schema_count(target->table->schema); i++) {
        const struct weir_field *field = weir_schema_field(target->table->schema, i);
        if (target->changes[i] != NULL) {
            weir_client_warn(writer->link.client, "column \"%s\" is declared as %s, but is %.100s in %s, which %s", field->name,
                             weir_type_text(field->type).text, target->bound[i]->type_text, target->name, target->changes[i]);
            target->changes[i] = NULL;
        }
    }
}

/* The table may have been altered, so a row is only bad by a description that was just read. */
static enum weir_rc encode(struct writer *writer, const struct weir_rows *rows, struct weir_buf *body, int32_t *bad_row,
                           struct weir_error *err)
{
    bool is_recent = weir_client_now_ms(writer->link.client) - writer->described_ms < DESCRIBE_EVERY_MS;
    if (is_recent && weir__ch_target_put_rows(&writer->target, rows, body, bad_row, err) == WEIR_OK) {
        return WEIR_OK;
    }
    weir_buf_clear(body);
    *bad_row = WEIR_ROW_UNKNOWN;
    return describe(writer, err) == WEIR_OK ? weir__ch_target_put_rows(&writer->target, rows, body, bad_row, err) : err->rc;
}

/* A bad row ends the whole request before it is sent. If the others went without it, a repeat of that
 * request would have other positions, and so another token. */
static void write_rows(void *state, struct weir_rows *rows)
{
    struct writer *writer = state;
    struct weir_ch_link *link = &writer->link;
    const struct weir_table_spec *table = weir_client_table(link->client);
    struct weir_buf body = {0};
    struct weir_error err = {0};
    int32_t bad_row = WEIR_ROW_UNKNOWN;
    enum weir_rc rc = encode(writer, rows, &body, &bad_row, &err);
    if (rc == WEIR_OK) {
        char token[TOKEN_BYTES];
        make_token(weir_client_ctx(link->client), rows, weir_buf_slice(&body), token);
        warn_of_changes(writer);
        weir__ch_link_put(link, "INSERT INTO #.# ", link->database, weir_connector_option(table, "table-name"));
        weir__ch_target_put_columns(&writer->target, &link->sql);
        weir__ch_link_put(link, " FORMAT RowBinaryWithNamesAndTypes");
        rc = weir__ch_link_insert(link, table->nprimary_key == 0 ? token : NULL, &body, &err);
    }
    if (rc == WEIR_OK && table->nprimary_key == 0 && rows->name != NULL) {
        watch_window(writer);
    }
    weir_buf_fini(&body);
    weir_rows_done(rows, rc, bad_row, &err);
}

const struct weir_writer_vtable weir__clickhouse_writer = {
    .client = {.system = "clickhouse",
               .state_bytes = sizeof(struct writer),
               .configure = weir__ch_link_configure,
               .open = open_writer,
               .close = close_writer},
    .rows_max = WEIR_BATCH_ROWS_MAX,
    .limit = limit,
    .write = write_rows,
    .names = true,
};
