/*
 * Reads a sink's table back, to verify it. Each page is a SELECT with FINAL in the order of the sorting
 * key, and begins after the last key of the page before. The position has that key's texts.
 */
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/clickhouse/ch_link.h"
#include "taskmanager/connectors/clickhouse/ch_shadow.h"
#include "taskmanager/connectors/clickhouse/ch_text.h"
#include "taskmanager/connectors/clickhouse/clickhouse.h"
#include "taskmanager/connectors/clickhouse/row_binary_read.h"
#include "taskmanager/io/client/fetcher.h"

enum { PAGE_ROWS_MAX = 16 * WEIR_BATCH_ROWS_MAX };

struct reader {
    struct weir_ch_link link;
    struct weir_ch_target target;
    const char *name;                  /* of that table, within its database */
    const struct weir_ch_column **key; /* in the order of the sorting key */
    uint32_t nkey;
    uint32_t page_rows; /* halved while an answer is too long; 0: the maximum */

    struct weir_reader page; /* its rest; the link has the bytes */
    uint32_t rows_left;      /* of the page's limit */
    struct weir_arena *arena;
};

static enum weir_rc open_reader(void *state, struct weir_client *client, struct weir_error *err)
{
    struct reader *reader = state;
    struct weir_ch_link *link = &reader->link;
    const struct weir_table_spec *table = weir_client_table(client);
    reader->arena = weir_arena_create(0);
    if (weir__ch_link_open(link, client, err) != WEIR_OK ||
        weir__ch_shadow_describe_own(link, link->arena, &reader->target, &reader->name, err) != WEIR_OK) {
        return err->rc;
    }
    if (reader->target.ncolumns == 0) {
        return weir_error_set(err, WEIR_NOT_FOUND, "the server has no table %s that this user can see", reader->target.name);
    }
    if (weir__ch_target_bind(&reader->target, table, link->arena, err) != WEIR_OK) {
        return err->rc;
    }
    reader->key = weir_arena_alloc(link->arena, table->nprimary_key * sizeof(const struct weir_ch_column *));
    for (struct weir_slice rest = weir_slice_str(reader->target.sorting_key); reader->nkey < table->nprimary_key; reader->nkey++) {
        struct weir_slice item = weir__ch_take_until(&rest, ","), name = weir__ch_take_name(&item, link->arena);
        reader->key[reader->nkey] =
            name.data == NULL ? NULL : weir__ch_target_column(&reader->target, weir_arena_strndup(link->arena, name.data, name.len));
        if (reader->key[reader->nkey] == NULL) {
            return weir_error_set(err, WEIR_INVALID, "the sorting key of %s must have only the columns of the PRIMARY KEY",
                                  reader->target.name);
        }
    }
    return WEIR_OK;
}

static void close_reader(void *state)
{
    struct reader *reader = state;
    weir__ch_link_close(&reader->link);
    weir_arena_destroy(reader->arena);
    *reader = (struct reader){.page_rows = reader->page_rows};
}

static bool is_bytes(const struct weir_ch_column *column)
{
    return column->type.kind == WEIR_CH_STRING || column->type.kind == WEIR_CH_FIXED_STRING;
}

/* The server converts a text to the column's type. Bytes go as hexadecimal digits, and instants in UTC, which has no repeated hour. */
static void put_comparison(struct weir_ch_link *link, const struct weir_ch_column *column, const char *comparison, const char *text)
{
    weir__ch_link_put(link, "#", column->name);
    weir_buf_put_fmt(&link->sql, " %s ", comparison);
    weir__ch_link_put(link, is_bytes(column) ? "unhex(?)" : column->type.kind == WEIR_CH_INSTANT ? "toDateTime64(?" : "?", text);
    if (column->type.kind == WEIR_CH_INSTANT) {
        weir_buf_put_fmt(&link->sql, ", %u, 'UTC')", column->type.scale);
    }
}

/* Appends: a >= 1 AND (a > 1 OR b >= 2 AND (b > 2 OR c > 3)), whose first part the primary index can use. */
static void put_after(struct reader *reader, struct weir_slice position)
{
    struct weir_ch_link *link = &reader->link;
    struct weir_reader texts = weir_reader(position);
    for (uint32_t i = 0; i < reader->nkey; i++) {
        struct weir_slice text = weir_read_bytes(&texts);
        const char *last = weir_arena_strndup(reader->arena, text.data, text.len);
        if (i + 1 < reader->nkey) {
            put_comparison(link, reader->key[i], ">=", last);
            weir_buf_put_str(&link->sql, " AND (");
        }
        put_comparison(link, reader->key[i], ">", last);
        weir_buf_put_str(&link->sql, i + 1 < reader->nkey ? " OR " : "");
    }
    for (uint32_t i = 1; i < reader->nkey; i++) {
        weir_buf_put_u8(&link->sql, ')');
    }
}

static void put_page(struct reader *reader, struct weir_slice position)
{
    struct weir_ch_link *link = &reader->link;
    const struct weir_table_spec *table = reader->target.table;
    for (uint32_t i = 0; i < weir_schema_count(table->schema); i++) {
        weir_buf_put_str(&link->sql, i == 0 ? "SELECT " : ", ");
        weir__ch_link_put(link, reader->target.bound[i]->type.kind == WEIR_CH_JSON ? "toString(#)" : "#", reader->target.bound[i]->name);
    }
    for (uint32_t i = 0; i < reader->nkey; i++) {
        const struct weir_ch_column *column = reader->key[i];
        weir__ch_link_put(link, ", assumeNotNull(");
        weir__ch_link_put(link,
                          is_bytes(column)                       ? "hex(#))"
                          : column->type.kind == WEIR_CH_INSTANT ? "toString(#, 'UTC'))"
                                                                 : "toString(#))",
                          column->name);
    }
    weir__ch_link_put(link, " FROM #.# FINAL", link->database, reader->name);
    if (position.len > 0) {
        weir_buf_put_str(&link->sql, " WHERE ");
        put_after(reader, position);
    }
    weir_buf_put_fmt(&link->sql, " ORDER BY %s LIMIT %u", reader->target.sorting_key, reader->page_rows);
}

static enum weir_rc ask_page(struct reader *reader, struct weir_slice position, struct weir_error *err)
{
    struct weir_slice body = {0};
    enum weir_rc rc = WEIR_LIMIT;
    for (reader->page_rows = reader->page_rows == 0 ? PAGE_ROWS_MAX : reader->page_rows;; reader->page_rows /= 2) {
        put_page(reader, position);
        rc = weir__ch_link_select(&reader->link, &body, err);
        if (rc != WEIR_LIMIT || reader->page_rows == 1) {
            break;
        }
    }
    reader->page = weir_reader(body);
    reader->rows_left = rc == WEIR_OK ? reader->page_rows : 0;
    return rc;
}

static enum weir_rc take_row(struct reader *reader, struct weir_fetch *fetch, struct weir_error *err)
{
    struct weir_batch_builder *builder = fetch->builder;
    for (uint32_t i = 0; i < builder->ncols; i++) {
        struct weir_value value = {.type = weir_schema_field(builder->schema, i)->type};
        const char *problem = weir__row_binary_read(&reader->page, &reader->target.bound[i]->type, reader->arena, &value);
        if (problem != NULL) {
            return weir_error_set(err, WEIR_DATA, "column \"%s\" of %s: %s", reader->target.bound[i]->name, reader->target.name, problem);
        }
        weir_value_put(&value, &builder->cols[i], builder->nrows);
    }
    builder->nrows++;
    weir_buf_clear(fetch->position);
    for (uint32_t i = 0; i < reader->nkey; i++) {
        weir_buf_put_bytes(fetch->position, weir_read_raw(&reader->page, weir_read_varint(&reader->page)));
    }
    return reader->page.failed ? weir_error_set(err, WEIR_EXTERNAL, "the answer ends within a row") : WEIR_OK;
}

static enum weir_rc fetch_rows(void *state, struct weir_fetch *fetch, struct weir_error *err)
{
    struct reader *reader = state;
    weir_arena_reset(reader->arena);
    if (reader->rows_left == 0 && ask_page(reader, weir_buf_slice(fetch->position), err) != WEIR_OK) {
        return err->rc;
    }
    size_t before = reader->page.rest.len;
    while (reader->page.rest.len > 0 && reader->rows_left > 0 && fetch->builder->nrows < WEIR_BATCH_ROWS_MAX &&
           before - reader->page.rest.len < WEIR_BATCH_BYTES_MAX) {
        reader->rows_left--;
        if (take_row(reader, fetch, err) != WEIR_OK) {
            return err->rc;
        }
    }
    fetch->finished = reader->page.rest.len == 0 && reader->rows_left > 0;
    return WEIR_OK;
}

static enum weir_rc enumerate(const struct weir_table_spec *table, void (*add)(void *add_ctx, struct weir_split split), void *add_ctx,
                              struct weir_error *err)
{
    (void)table, (void)err;
    add(add_ctx, (struct weir_split){.id = weir_slice_str("all")});
    return WEIR_OK;
}

const struct weir_fetcher_vtable weir__clickhouse_read_back = {
    .client = {.system = "clickhouse",
               .state_bytes = sizeof(struct reader),
               .configure = weir__ch_link_configure,
               .open = open_reader,
               .close = close_reader},
    .enumerate = enumerate,
    .fetch = fetch_rows,
};
