#include "taskmanager/connectors/jdbc/jdbc_mapping.h"

#include "common/base/config.h"
#include "common/base/hash.h"
#include "common/base/vec.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/shadow_name.h"
#include "common/data/number.h"
#include "taskmanager/connectors/jdbc/jdbc_mysql_text.h"
#include "taskmanager/io/client/client_warning.h"

#include <ctype.h>
#include <strings.h>

enum { CATALOG_BYTES_MAX = 16 << 20, SHOWN_BYTES_MAX = 60, COLUMN_CELLS = 8, KEY_CELLS = 3 };

/* (JDBC-7) The pause between two checks is a hundred times what one takes, within these bounds. */
enum { CHECK_PAUSE_FACTOR = 100, CHECK_PAUSE_MIN_MS = 100, CHECK_PAUSE_MAX_MS = 1000 };

static enum weir_rc next_in_catalog(struct weir_jdbc_session *session, uint32_t width, struct weir_error *err)
{
    if (weir_arena_used_bytes(session->arena) > CATALOG_BYTES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "the database describes the table in more than %d bytes", CATALOG_BYTES_MAX);
    }
    return weir__jdbc_next(session, width, err);
}

static const char *text_of(struct weir_jdbc_session *session, uint32_t cell)
{
    struct weir_slice text = session->link->cells[cell];
    return weir_arena_strndup(session->arena, text.data != NULL ? (const char *)text.data : "", text.len);
}

static bool flag_of(const struct weir_jdbc_session *session, uint32_t cell)
{
    return weir_slice_eq_str(session->link->cells[cell], "1");
}

static int64_t number_of(const struct weir_jdbc_session *session, uint32_t cell, int64_t otherwise)
{
    int64_t number = 0;
    struct weir_slice text = session->link->cells[cell];
    return text.data != NULL && weir_i64_read(text, &number) == WEIR_OK ? number : otherwise;
}

static uint64_t hash_row(const struct weir_jdbc_session *session, uint64_t hash)
{
    for (uint32_t i = 0; i < session->link->ncolumns; i++) {
        struct weir_slice cell = session->link->cells[i];
        hash = cell.data == NULL ? weir_hash_u64(i, hash) : weir_hash_slice(cell, hash);
    }
    return hash;
}

enum weir_rc weir__jdbc_find_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                   struct weir_jdbc_table *table, struct weir_error *err)
{
    weir__jdbc_put(session, session->dialect->find_table, schema, name);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = next_in_catalog(session, 5, err)) == WEIR_OK) {
        table->schema = text_of(session, 0);
        table->name = text_of(session, 1);
        table->is_view = flag_of(session, 2);
        table->has_transactions = flag_of(session, 3);
        table->has_heirs = flag_of(session, 4);
        table->quoted = weir_arena_fmt(session->arena, "%s.%s", weir__jdbc_quote(session, table->schema),
                                       weir__jdbc_quote(session, table->name));
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static const char *fold(struct weir_jdbc_session *session, struct weir_jdbc_identifier identifier)
{
    if (identifier.text == NULL || identifier.quoted || !session->dialect->folds_names) {
        return identifier.text;
    }
    char *folded = weir_arena_strdup(session->arena, identifier.text);
    for (char *at = folded; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return folded;
}

/* No row is to blame if the server refuses a question about its catalog. */
static enum weir_rc blame_server(enum weir_rc rc, struct weir_error *err)
{
    if (rc == WEIR_DATA || rc == WEIR_LIMIT || rc == WEIR_UNKNOWN) {
        err->rc = rc = WEIR_EXTERNAL;
    }
    return rc;
}

/* The table's name is NULL if it is missing. */
static enum weir_rc note_target(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_error *err)
{
    int64_t identity = WEIR_TARGET_NONE;
    if (table->name != NULL) {
        weir__jdbc_put(session, session->dialect->identify, table->schema, table->name);
        if (weir__jdbc_run(session, &identity, err) != WEIR_OK) {
            return blame_server(err->rc, err);
        }
    }
    bool is_time = identity > WEIR_TARGET_WITHOUT_ID && session->url.system != WEIR_JDBC_POSTGRESQL;
    weir_client_note_target(session->client, (uint64_t)identity | (is_time ? WEIR_TARGET_ALTERABLE : 0));
    return WEIR_OK;
}

/* The name means what it would in the database's SQL. If that finds nothing, it is taken as written.
 * (COPY-13) During a rebuild it means the shadow table, if that exists. */
static enum weir_rc find_named_table(struct weir_jdbc_session *session, enum weir_jdbc_use use, struct weir_jdbc_table *table, struct weir_error *err)
{
    const char *text = weir_table_option(weir_client_table(session->client), "table-name");
    const char *database = weir_table_option(weir_client_table(session->client), WEIR_JDBC_OPTION_DATABASE);
    struct weir_jdbc_name name = weir_jdbc_name_in_catalog(session->url.system, database, text != NULL ? text : "", session->arena);
    if ((database == NULL && weir_jdbc_name_parse(text != NULL ? text : "", session->arena, &name, err) != WEIR_OK) ||
        weir__jdbc_find_table(session, fold(session, name.schema), fold(session, name.table), table, err) != WEIR_OK ||
        (table->name == NULL && weir__jdbc_find_table(session, name.schema.text, name.table.text, table, err) != WEIR_OK)) {
        return err->rc;
    }
    bool may_have_shadow = table->name != NULL && weir_copy_rebuild_of(weir_client_table(session->client)) == WEIR_REBUILD_FILL;
    if (may_have_shadow &&
        weir__jdbc_find_table(session, table->schema, weir_shadow_name(table->name, session->arena), table, err) != WEIR_OK) {
        return err->rc;
    }
    if (use == WEIR_JDBC_WRITES && note_target(session, table, err) != WEIR_OK) {
        return err->rc;
    }
    if (table->name == NULL) {
        return weir_error_set(err, WEIR_NOT_FOUND, "the database has no table %s that this user can see; create it, or "
                              "correct the option \"table-name\"", text);
    }
    return WEIR_OK;
}

static enum weir_rc list_columns(struct weir_jdbc_session *session, struct weir_jdbc_mapping *mapping, struct weir_error *err)
{
    struct weir_jdbc_table *table = &mapping->table;
    struct weir_jdbc_column *columns = NULL;
    size_t cap = 0;
    weir__jdbc_put(session, session->dialect->list_columns, table->schema, table->name);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = next_in_catalog(session, COLUMN_CELLS, err)) == WEIR_OK) {
        struct weir_jdbc_column column = {.name = text_of(session, 0), .type = text_of(session, 1),
                                          .is_nullable = flag_of(session, 2), .is_required = flag_of(session, 3),
                                          .full_type = text_of(session, 4),
                                          .scale = (int32_t)number_of(session, 5, WEIR_JDBC_ANY_SCALE),
                                          .length = (uint32_t)number_of(session, 6, 0), .collation = text_of(session, 7),
                                          .times = session->times.zone != NULL ? &session->times : NULL};
        mapping->catalog_hash = hash_row(session, mapping->catalog_hash);
        if (session->link->ncolumns > COLUMN_CELLS) { /* only a database with arrays has this cell */
            column.delimiter = (uint8_t)number_of(session, COLUMN_CELLS, 0);
        }
        column.quoted = weir__jdbc_quote(session, column.name);
        session->dialect->classify(&column);
        columns = weir_vec_grow(columns, &cap, sizeof(column), table->ncolumns + 1);
        columns[table->ncolumns++] = column;
    }
    if (columns != NULL) {
        size_t bytes = table->ncolumns * sizeof(*columns);
        table->columns = memcpy(weir_arena_alloc(session->arena, bytes), columns, bytes);
    }
    weir_free(columns);
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc list_keys(struct weir_jdbc_session *session, struct weir_jdbc_mapping *mapping, struct weir_error *err)
{
    struct weir_jdbc_key *key = NULL, **end = &mapping->keys;
    const char *index = NULL;
    weir__jdbc_put(session, session->dialect->list_keys, mapping->table.schema, mapping->table.name);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = next_in_catalog(session, KEY_CELLS, err)) == WEIR_OK) {
        mapping->catalog_hash = hash_row(session, mapping->catalog_hash);
        if (key == NULL || !weir_slice_eq_str(session->link->cells[0], index)) {
            index = text_of(session, 0);
            key = *end = weir_arena_zalloc(session->arena, sizeof(*key));
            end = &key->next;
        }
        struct weir_error ignored;
        const struct weir_jdbc_column *column = weir__jdbc_find_column(&mapping->table, text_of(session, 1), &ignored);
        key->is_odd |= column == NULL || key->count == WEIR_JDBC_KEY_COLUMNS_MAX;
        key->has_prefix |= flag_of(session, 2);
        if (!key->is_odd) {
            key->columns[key->count++] = column;
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__jdbc_map_table(struct weir_jdbc_session *session, const char *schema, const char *name,
                                   struct weir_jdbc_mapping *out_mapping, struct weir_error *err)
{
    struct weir_jdbc_mapping mapping = {0};
    if (weir__jdbc_find_table(session, schema, name, &mapping.table, err) != WEIR_OK ||
        (mapping.table.name != NULL && (list_columns(session, &mapping, err) != WEIR_OK || list_keys(session, &mapping, err) != WEIR_OK))) {
        return err->rc;
    }
    *out_mapping = mapping;
    return WEIR_OK;
}

const struct weir_jdbc_column *weir__jdbc_find_column(const struct weir_jdbc_table *table, const char *name,
                                                      struct weir_error *err)
{
    const struct weir_jdbc_column *similar = NULL;
    uint32_t nsimilar = 0;
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        if (strcmp(table->columns[i].name, name) == 0) {
            return &table->columns[i];
        }
        if (strcasecmp(table->columns[i].name, name) == 0) {
            similar = &table->columns[i];
            nsimilar++;
        }
    }
    if (nsimilar == 1) {
        return similar;
    }
    const char **names = weir_calloc(table->ncolumns + 1, sizeof(*names));
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        names[i] = table->columns[i].name;
    }
    const char *nearest = weir_nearest_name(weir_slice_str(name), names, table->ncolumns);
    weir_free(names);
    (void)weir_error_set(err, WEIR_NOT_FOUND, "%s.%s has no column \"%s\"; %s%s%s", table->schema, table->name, name,
                         nearest != NULL ? "did you mean \"" : "add it there, or do not declare it",
                         nearest != NULL ? nearest : "", nearest != NULL ? "\"?" : "");
    return NULL;
}

static enum weir_rc map_columns(struct weir_jdbc_mapping *mapping, bool writing, struct weir_error *err)
{
    for (uint32_t i = 0; i < mapping->count; i++) {
        const struct weir_field *field = weir_schema_field(mapping->schema, i);
        const struct weir_jdbc_column *column = weir__jdbc_find_column(&mapping->table, field->name, err);
        if (column == NULL) {
            return err->rc;
        }
        if (!weir__jdbc_type_fits(field->type, column, writing)) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is declared as %s, but is %s in %s.%s; declare it as %s%s%s",
                                  field->name, weir_type_text(field->type).text, column->type, mapping->table.schema,
                                  mapping->table.name, column->is_array ? "ARRAY<" : "", weir__jdbc_type_advice(column),
                                  column->is_array ? ">" : "");
        }
        mapping->columns[i] = column;
    }
    return WEIR_OK;
}

enum weir_rc weir__jdbc_open_mapped(struct weir_jdbc_session *session, struct weir_client *client, enum weir_jdbc_use use,
                                    struct weir_jdbc_mapping *out_mapping, struct weir_error *err)
{
    struct weir_jdbc_mapping mapping = {.schema = weir_table_stored(weir_client_table(client)), .is_written = use == WEIR_JDBC_WRITES};
    if (weir__jdbc_open(session, client, use, err) != WEIR_OK) {
        return err->rc;
    }
    mapping.count = weir_schema_count(mapping.schema);
    mapping.columns = weir_arena_zalloc(session->arena, (mapping.count + 1) * sizeof(struct weir_jdbc_column *));
    mapping.watches = weir_arena_zalloc(session->arena, (mapping.count + 1) * sizeof(*mapping.watches));
    mapping.check_at_ms = weir_client_now_ms(client) + CHECK_PAUSE_MIN_MS;
    if (find_named_table(session, use, &mapping.table, err) != WEIR_OK || list_columns(session, &mapping, err) != WEIR_OK ||
        list_keys(session, &mapping, err) != WEIR_OK || map_columns(&mapping, use == WEIR_JDBC_WRITES, err) != WEIR_OK) {
        return err->rc;
    }
    *out_mapping = mapping;
    return WEIR_OK;
}

static enum weir_rc hash_answer(struct weir_jdbc_session *session, const char *question, const struct weir_jdbc_table *table,
                                uint64_t *hash, struct weir_error *err)
{
    weir__jdbc_put(session, question, table->schema, table->name);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 0, err)) == WEIR_OK) {
        *hash = hash_row(session, *hash);
    }
    return rc == WEIR_END ? WEIR_OK : blame_server(rc, err);
}

enum weir_rc weir__jdbc_check_mapping(struct weir_jdbc_session *session, struct weir_jdbc_mapping *mapping, bool at_once,
                                      struct weir_error *err)
{
    int64_t began_ms = weir_client_now_ms(session->client);
    uint64_t hash = 0;
    if (!at_once && began_ms < mapping->check_at_ms) {
        return WEIR_OK;
    }
    if (hash_answer(session, session->dialect->list_columns, &mapping->table, &hash, err) != WEIR_OK ||
        hash_answer(session, session->dialect->list_keys, &mapping->table, &hash, err) != WEIR_OK ||
        (mapping->is_written && note_target(session, &mapping->table, err) != WEIR_OK)) {
        return err->rc;
    }
    if (hash != mapping->catalog_hash) {
        return weir_error_set(err, WEIR_EXTERNAL, "%s.%s was altered or dropped, so its columns are compared again",
                              mapping->table.schema, mapping->table.name);
    }
    int64_t now_ms = weir_client_now_ms(session->client);
    int64_t pause_ms = CHECK_PAUSE_MIN_MS + (now_ms - began_ms) * CHECK_PAUSE_FACTOR;
    mapping->check_at_ms = now_ms + (pause_ms < CHECK_PAUSE_MAX_MS ? pause_ms : CHECK_PAUSE_MAX_MS);
    return WEIR_OK;
}

static uint32_t row_bytes_max(const struct weir_jdbc_session *session)
{
    return (uint32_t)weir_client_ctx(session->client)->settings->record_bytes_max;
}

void weir__jdbc_put_select(struct weir_jdbc_session *session, const struct weir_jdbc_mapping *mapping,
                           const struct weir_jdbc_key *also)
{
    struct weir_buf *sql = &session->statement.sql;
    uint32_t count = mapping->count + (also != NULL ? also->count : 0);
    weir_buf_put_str(sql, count == 0 ? "SELECT 1" : "SELECT ");
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_str(sql, i == 0 ? "" : ", ");
        if (i < mapping->count) {
            session->dialect->put_selected(sql, mapping->columns[i], row_bytes_max(session) + 1);
        } else {
            session->dialect->put_selected(sql, also->columns[i - mapping->count], 0);
        }
    }
    weir_buf_put_fmt(sql, " FROM %s", mapping->table.quoted);
}

/* A bare name in ORDER BY could mean a column of the answer. */
void weir__jdbc_put_key_columns(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const struct weir_jdbc_key *key)
{
    for (uint32_t i = 0; i < key->count; i++) {
        weir_buf_put_fmt(&session->statement.sql, "%s%s.%s", i == 0 ? "" : ", ", table->quoted, key->columns[i]->quoted);
    }
}

/* Appends "(a, b) > (1, 2)", or else "(a > 1 OR a = 1 AND b > 2)". */
void weir__jdbc_put_behind(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const struct weir_jdbc_key *key,
                           const struct weir_slice *texts)
{
    const struct weir_jdbc_dialect *dialect = session->dialect;
    struct weir_buf *sql = &session->statement.sql;
    weir_buf_put_u8(sql, '(');
    if (dialect->compares_rows) {
        weir__jdbc_put_key_columns(session, table, key);
        for (uint32_t i = 0; i < key->count; i++) {
            weir_buf_put_str(sql, i == 0 ? ") > (" : ", ");
            dialect->put_literal(sql, texts[i], key->columns[i]->kind);
        }
    }
    for (uint32_t last = 0; !dialect->compares_rows && last < key->count; last++) {
        for (uint32_t i = 0; i <= last; i++) {
            weir_buf_put_str(sql, i > 0 ? " AND " : last > 0 ? " OR " : "");
            if (key->columns[i]->members != NULL) {
                weir__jdbc_mysql_put_member_condition(sql, key->columns[i], texts[i], i == last);
                continue;
            }
            weir_buf_put_fmt(sql, "%s %c ", key->columns[i]->quoted, i == last ? '>' : '=');
            dialect->put_literal(sql, texts[i], key->columns[i]->kind);
        }
    }
    weir_buf_put_u8(sql, ')');
}

static enum weir_rc refuse_cell(const struct weir_field *field, struct weir_slice text, const char *expected,
                                struct weir_error *err)
{
    size_t shown = 0;
    text = text.data != NULL ? text : weir_slice_str("NULL");
    while (shown < text.len && shown < SHOWN_BYTES_MAX && isprint(text.data[shown])) {
        shown++;
    }
    return weir_error_set(err, WEIR_DATA, "column \"%s\" is %s: expected %s, found %.*s%s", field->name,
                          weir_type_text(field->type).text, expected, (int)shown, text.data, shown < text.len ? "..." : "");
}

enum weir_rc weir__jdbc_read_row(const struct weir_jdbc_session *session, const struct weir_jdbc_mapping *mapping,
                                 struct weir_batch_builder *builder, struct weir_buf *scratch, struct weir_error *err)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < mapping->count; i++) {
        bytes += session->link->cells[i].len / (mapping->columns[i]->kind == WEIR_JDBC_BYTEA ? 2 : 1);
    }
    if (bytes > row_bytes_max(session)) {
        return weir_error_set(err, WEIR_DATA, "the row is longer than record.bytes.max, which is %u", row_bytes_max(session));
    }
    for (uint32_t i = 0; i < mapping->count; i++) {
        struct weir_slice text = session->link->cells[i];
        enum weir_jdbc_kind kind = mapping->columns[i]->kind;
        struct weir_value value = {.type = builder->cols[i].type, .is_null = text.data == NULL};
        if (session->url.zero_dates_are_null && (kind == WEIR_JDBC_DATE || kind == WEIR_JDBC_TIMESTAMP)) {
            value.is_null |= text.len >= 10 && memcmp(text.data, "0000-00-00", 10) == 0;
        }
        const char *expected = !value.is_null        ? weir__jdbc_value_read(text, mapping->columns[i], scratch, &value)
                               : value.type.not_null ? "a value"
                                                     : NULL;
        if (expected != NULL) {
            weir_batch_builder_undo_row(builder, builder->nrows);
            return refuse_cell(weir_schema_field(mapping->schema, i), text, expected, err);
        }
        weir_value_put(&value, &builder->cols[i], builder->nrows);
    }
    builder->nrows++;
    return WEIR_OK;
}
