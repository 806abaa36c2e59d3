#include "taskmanager/connectors/cdc/cdc_link.h"

#include "common/base/bitmap.h"
#include "common/catalog/catalog_hooks.h"
#include "common/catalog/copy_marks.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_facts.h"
#include "taskmanager/connectors/cdc/cdc_scan.h"
#include "taskmanager/connectors/cdc/table/cdc_table.h"
#include "taskmanager/connectors/jdbc/jdbc_rounding.h"
#include "taskmanager/connectors/jdbc/jdbc_warnings.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/conn_registry.h"

#include <ctype.h>
#include <stdio.h>

enum { STATEMENT_TIMEOUT_MS = 60000, MEMBER_BLOCK_BYTES = 2048, KEY_BYTES_SHOWN = 40 };

const struct weir_cdc_database *weir__cdc_database_of(const struct weir_table_spec *table)
{
    return ((const struct weir_cdc_connector *)(const void *)weir_conn_find(table->connector)->client)->database;
}

/* --- the session -------------------------------------------------------------------------------- */

enum weir_rc weir__cdc_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    const char *host = weir_table_option(table, "hostname"), *database = weir_table_option(table, "database-name");
    settings->system = weir_jdbc_system_name(weir__cdc_database_of(table)->system);
    settings->request_timeout_ms = STATEMENT_TIMEOUT_MS;
    (void)snprintf(settings->server, sizeof(settings->server), "%s:%s%s%s", host != NULL ? host : "", weir_connector_option(table, "port"),
                   database != NULL ? "/" : "", database != NULL ? database : "");
    return weir_connector_number(table, "connect.timeout", &settings->connect_timeout_ms, err);
}

enum weir_rc weir__cdc_session_open(struct weir_jdbc_session *session, struct weir_client *client, const struct weir_cdc_database *database,
                                    struct weir_error *err)
{
    *session = (struct weir_jdbc_session){.client = client, .arena = weir_arena_create(0)};
    struct weir_jdbc_url *url = &session->url;
    int64_t port = 0;
    *url = (struct weir_jdbc_url){
        .system = database->system, .nhosts = 1, .server = weir_client_settings(client)->server, .tls = WEIR_JDBC_TLS_PREFER};
    if (weir_client_option(client, "hostname", &url->hosts[0].name, err) != WEIR_OK ||
        weir_connector_number(weir_client_table(client), "port", &port, err) != WEIR_OK ||
        weir_client_option(client, "database-name", &url->database, err) != WEIR_OK ||
        weir_client_option(client, "username", &url->user, err) != WEIR_OK ||
        weir_client_option(client, "password", &url->password, err) != WEIR_OK) {
        return err->rc;
    }
    url->hosts[0].port = (uint16_t)port;
    if (database->complete_url != NULL && database->complete_url(client, session->arena, url, err) != WEIR_OK) {
        return err->rc;
    }
    return weir__jdbc_open_at(session, err);
}

static void note_targets(struct weir_cdc_link *link)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(link->client);
    if (!weir_merge_may_verify(ctx->graph)) {
        return;
    }
    struct weir_arena *arena = weir_arena_create(0);
    for (uint32_t i = 0; i < link->nmembers && link->members[i].follows; i++) {
        const struct weir_opspec *sink = weir_merge_find_target(ctx->graph, ctx->vertex, i, arena).sink;
        link->members[i].may_pause = ctx->table->on_error == WEIR_ON_ERROR_FAIL;
        link->members[i].is_rebuilt = sink != NULL && weir_copy_rebuild_of(sink->u.io.table) == WEIR_REBUILD_FILL;
        link->members[i].refuses_nul = sink != NULL && weir_table_facts(sink->u.io.table).refuses_nul;
        link->members[i].refuses_nan = sink != NULL && weir_table_facts(sink->u.io.table).refuses_nan;
    }
    weir_arena_destroy(arena);
}

enum weir_rc weir__cdc_link_open(void *state, struct weir_client *client, struct weir_error *err)
{
    struct weir_cdc_link *link = state;
    const struct weir_table_spec *table = weir_client_table(client);
    *link = (struct weir_cdc_link){.client = client, .database = weir__cdc_database_of(table), .nmembers = table->nmembers};
    link->members = weir_calloc(table->nmembers + 1, sizeof(*link->members));
    for (uint32_t i = 0; i < table->nmembers; i++) {
        const struct weir_table_spec *spec = table->members[i];
        link->members[i] = (struct weir_cdc_member){.spec = spec,
                                                    .schema = weir_connector_option(spec, link->database->schema_option),
                                                    .name = weir_table_option(spec, "table-name"),
                                                    .follows = weir_copy_follows(spec)};
        link->members[i].is_keyless = link->members[i].follows && weir_merge_has_row_key(spec);
        if (link->members[i].schema == NULL || link->members[i].name == NULL) {
            return weir_error_set(err, WEIR_INVALID, "table %s lacks the option \"%s\" or \"table-name\"", spec->name,
                                  link->database->schema_option);
        }
    }
    note_targets(link);
    if (weir__cdc_session_open(&link->session, client, link->database, err) != WEIR_OK) {
        return err->rc;
    }
    return link->database->choose_publication != NULL ? link->database->choose_publication(link, err) : WEIR_OK;
}

void weir__cdc_link_close(void *state)
{
    struct weir_cdc_link *link = state;
    weir__cdc_scan_close(link);
    weir__jdbc_close(&link->session);
    for (uint32_t i = 0; i < link->nmembers; i++) {
        weir_arena_destroy(link->members[i].arena);
    }
    weir_free(link->members);
    *link = (struct weir_cdc_link){0};
}

enum weir_rc weir__cdc_link_look(void *state, struct weir_client *client, struct weir_error *err)
{
    struct weir_cdc_link *link = state;
    if (weir__cdc_link_open(link, client, err) != WEIR_OK || link->database->check_server(link, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < link->nmembers; i++) {
        enum weir_rc rc = weir__cdc_link_map(link, &link->members[i], err);
        if (rc != WEIR_OK && !(rc == WEIR_NOT_FOUND && link->members[i].follows)) {
            return rc;
        }
    }
    return WEIR_OK;
}

/* --- mapping a member --------------------------------------------------------------------------- */

bool weir__cdc_member_is_shard(const struct weir_cdc_member *member)
{
    return weir_table_option(member->spec, WEIR_MARK_DATABASES) != NULL || weir_table_option(member->spec, WEIR_MARK_TABLES) != NULL;
}

static enum weir_rc map_column(struct weir_cdc_member *member, uint32_t idx, struct weir_cdc_origin *out_origin, struct weir_error *err)
{
    const struct weir_field *field = weir_schema_field(member->spec->schema, idx);
    const char *metadata = weir_table_origin(member->spec, idx).metadata;
    if (metadata != NULL) {
        *out_origin = (struct weir_cdc_origin){.metadata = weir_metadata_find(member->spec->connector, metadata)};
        return out_origin->metadata != WEIR_METADATA_NONE ? WEIR_OK
                                                          : weir_error_set(err, WEIR_INVALID, "there is no metadata '%s'", metadata);
    }
    if (member->is_keyless && idx == member->spec->primary_key[0]) {
        *out_origin = (struct weir_cdc_origin){.metadata = WEIR_METADATA_NONE};
        return WEIR_OK;
    }
    const struct weir_jdbc_column *column = weir__jdbc_find_column(&member->mapping.table, field->name, err);
    if (column == NULL) {
        return err->rc = WEIR_INVALID;
    }
    if (!weir__jdbc_type_fits(field->type, column, false)) {
        return weir_error_set(err, WEIR_INVALID, "column \"%s\" is declared as %s, but is %s in %s.%s; declare it as %s%s%s", field->name,
                              weir_type_text(field->type).text, column->type, member->schema, member->name,
                              column->is_array ? "ARRAY<" : "", weir__jdbc_type_advice(column), column->is_array ? ">" : "");
    }
    member->mapping.columns[idx] = column;
    *out_origin = (struct weir_cdc_origin){.column = column, .cell = idx, .metadata = WEIR_METADATA_NONE};
    return WEIR_OK;
}

static bool is_declared_key(const struct weir_cdc_member *member, const struct weir_jdbc_key *key)
{
    bool fits = !key->is_odd && key->count == member->spec->nprimary_key;
    for (uint32_t i = 0; fits && i < key->count; i++) {
        fits = weir__cdc_link_key_column(&(struct weir_cdc_member){.spec = member->spec, .mapping = member->mapping, .key = key}, i) !=
                   UINT32_MAX &&
               !key->columns[i]->is_nullable;
    }
    return fits;
}

uint32_t weir__cdc_link_key_column(const struct weir_cdc_member *member, uint32_t idx)
{
    for (uint32_t i = 0; i < member->spec->nprimary_key; i++) {
        if (member->mapping.columns[member->spec->primary_key[i]] == member->key->columns[idx]) {
            return member->spec->primary_key[i];
        }
    }
    return UINT32_MAX;
}

/* True if values that differ in the column also differ in the declared type. */
static bool keeps_apart(struct weir_type type, const struct weir_jdbc_column *column)
{
    bool is_whole = column->kind == WEIR_JDBC_INTEGER || column->kind == WEIR_JDBC_BITS;
    if (weir_type_is_nested(type.id)) {
        return false;
    }
    if (type.id == WEIR_TYPE_BOOLEAN) {
        return column->kind == WEIR_JDBC_BOOLEAN;
    }
    if (type.id == WEIR_TYPE_FLOAT || type.id == WEIR_TYPE_DOUBLE) {
        return column->kind == WEIR_JDBC_FLOAT || (column->kind == WEIR_JDBC_DOUBLE && type.id == WEIR_TYPE_DOUBLE);
    }
    if (weir_type_is_numeric(type.id)) {
        return is_whole || (column->kind == WEIR_JDBC_DECIMAL && column->scale <= type.scale);
    }
    if (weir_type_is_string(type.id)) { /* a zone may show one hour twice */
        return column->times == NULL || !column->is_instant;
    }
    bool changes_zone =
        column->times != NULL && column->kind == WEIR_JDBC_TIMESTAMP && (type.id == WEIR_TYPE_TIMESTAMP_LTZ) != column->is_instant;
    return !weir_type_is_time(type.id) || type.id == WEIR_TYPE_DATE || (column->scale <= type.precision && !changes_zone);
}

static enum weir_rc find_key(struct weir_cdc_member *member, struct weir_error *err)
{
    /* No index has this column, so only REPLICA IDENTITY FULL covers it. */
    static const struct weir_jdbc_column row_key_column = {.name = WEIR_MERGE_ROW_KEY};
    static const struct weir_jdbc_key row_key = {.columns = {&row_key_column}, .count = 1};
    if (member->is_keyless) {
        member->key = &row_key;
        return WEIR_OK;
    }
    member->key = member->mapping.keys;
    while (member->key != NULL && !is_declared_key(member, member->key)) {
        member->key = member->key->next;
    }
    if (member->key == NULL) {
        return weir_error_set(
            err, WEIR_INVALID,
            "%s.%s has no primary key, and no unique index on NOT NULL columns, with exactly the columns of the job's key, which "
            "is the declared PRIMARY KEY or else the key that was found at planning; declare the key that it has, or give it one",
            member->schema, member->name);
    }
    for (uint32_t i = 0; i < member->key->count; i++) {
        const struct weir_jdbc_column *column = member->key->columns[i];
        struct weir_type type = weir_schema_field(member->spec->schema, weir__cdc_link_key_column(member, i))->type;
        if (column->is_unordered && column->members == NULL) { /* check_table judges an ENUM or SET */
            return weir_error_set(
                err, WEIR_INVALID,
                "the key of %s.%s has \"%s\", and a snapshot cannot resume after a value of the type %s; declare another key",
                member->schema, member->name, column->name, column->type);
        }
        if (!keeps_apart(type, column)) {
            return weir_error_set(
                err, WEIR_INVALID,
                "column \"%s\" is %s in %s.%s, so the declared %s could make two keys equal; declare it as %s with all its digits%s",
                column->name, column->full_type, member->schema, member->name, weir_type_text(type).text,
                column->is_instant ? "TIMESTAMP_LTZ" : weir__jdbc_type_advice(column),
                keeps_apart(weir_type_of(WEIR_TYPE_VARCHAR), column) ? ", or as STRING" : "");
        }
    }
    return WEIR_OK;
}

static enum weir_rc map_member(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_jdbc_mapping *mapping = &member->mapping;
    if (weir__jdbc_map_table(&link->session, member->schema, member->name, mapping, err) != WEIR_OK) {
        return err->rc;
    }
    if (mapping->table.name == NULL && weir__cdc_member_is_shard(member)) {
        return weir_error_set(
            err, WEIR_NOT_FOUND,
            "the shard %s.%s is gone, or this user cannot see it. Create it again, empty, and the job takes its rows back", member->schema,
            member->name);
    }
    if (mapping->table.name == NULL) {
        return weir_error_set(
            err, WEIR_NOT_FOUND,
            "the database has no table %s.%s that this user can see; the options \"%s\" and \"table-name\" each take a name as the "
            "database spells it, or a pattern such as orders_[0-9]+",
            member->schema, member->name, link->database->schema_option);
    }
    if (mapping->table.is_view || (mapping->table.has_heirs && !member->follows)) { /* a copy reads each heir as a table of its own */
        return weir_error_set(
            err, WEIR_INVALID, "%s.%s %s, so the WAL or binlog does not have its changes; read the tables that have its rows",
            member->schema, member->name, mapping->table.is_view ? "is a view" : "shows the rows of tables that inherit from it");
    }
    member->from = mapping->table.quoted;
    mapping->schema = member->spec->schema;
    mapping->count = weir_schema_count(mapping->schema);
    mapping->columns = weir_arena_zalloc(member->arena, mapping->count * sizeof(struct weir_jdbc_column *));
    mapping->watches = weir_arena_zalloc(member->arena, mapping->count * sizeof(*mapping->watches));
    struct weir_cdc_origin *origins = weir_arena_alloc(member->arena, mapping->count * sizeof(*origins));
    uint8_t *widths = weir_arena_alloc(member->arena, mapping->count);
    for (uint32_t i = 0; i < mapping->count; i++) {
        widths[i] = weir_rowitems_width(weir_schema_field(mapping->schema, i)->type.id);
        if (map_column(member, i, &origins[i], err) != WEIR_OK) {
            return err->rc;
        }
        struct weir_jdbc_watch *watch = &mapping->watches[i];
        watch->declared = weir__jdbc_column_of(weir_schema_field(mapping->schema, i)->type);
        watch->rounding = mapping->columns[i] != NULL && weir__jdbc_may_round(mapping->columns[i], &watch->declared);
    }
    member->origins = origins;
    member->widths = widths;
    member->had_aliens = weir_arena_zalloc(member->arena, mapping->count * sizeof(*member->had_aliens));
    return find_key(member, err) != WEIR_OK ? err->rc : link->database->check_table(link, member, err);
}

/* The session puts what it reads of the catalog into the member's arena, so that it can be freed alone. */
enum weir_rc weir__cdc_link_map(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_arena *of_session = link->session.arena;
    weir_arena_destroy(member->arena);
    link->session.arena = member->arena = weir_arena_create(MEMBER_BLOCK_BYTES);
    member->mappings++;
    link->mappings++;
    member->may_leave_out = false;
    enum weir_rc rc = map_member(link, member, err);
    link->session.arena = of_session;
    if (rc != WEIR_OK) {
        weir_arena_destroy(member->arena);
        member->arena = NULL;
    }
    return rc;
}

/* --- reading rows ------------------------------------------------------------------------------- */

struct weir_cdc_binding weir__cdc_link_bind(const struct weir_cdc_link *link, const struct weir_cdc_member *member,
                                            const struct weir_cdc_origin *origins)
{
    const char *database = weir_table_option(member->spec, "database-name");
    return (struct weir_cdc_binding){.spec = member->spec,
                                     .origins = origins,
                                     .widths = member->widths,
                                     .database = database != NULL ? database : "",
                                     .schema = member->schema,
                                     .name = member->name,
                                     .is_keyless = member->is_keyless,
                                     .zero_dates_are_null = link->database->zero_dates_are_null,
                                     .alien_values_are_null =
                                         member->follows && weir_client_table(link->client)->on_error == WEIR_ON_ERROR_FAIL,
                                     .row_bytes_max = (size_t)weir_client_ctx(link->client)->settings->record_bytes_max};
}

static void warn_of_alien(const struct weir_cdc_link *link, const struct weir_cdc_member *member, uint32_t column)
{
    const struct weir_field *field = weir_schema_field(member->spec->schema, column);
    if (!member->had_aliens[column]) {
        weir_client_warn_of(
            link->client, WEIR_WARN_VALUES_REPLACED, member->spec->name, field->name,
            "column \"%s\" of %s.%s has values that %s cannot hold, such as infinity, NaN, a zero date or a time beyond one day, "
            "and the copy has NULL for them. To keep them, exclude the table, and copy it by a job that declares the column as STRING",
            field->name, member->schema, member->name, weir_type_text(field->type).text);
    }
    member->had_aliens[column] = true;
}

static void warn_of_rounding(const struct weir_cdc_link *link, const struct weir_cdc_member *member, uint32_t column,
                             struct weir_slice text)
{
    struct weir_jdbc_watch *watch = &member->mapping.watches[column];
    if (!member->follows) {
        weir__jdbc_warn_of_cell(link->client, &member->mapping, column, text);
    } else if (weir__jdbc_rounds(text, &watch->declared)) {
        watch->rounding = false;
        weir_client_warn_of(link->client, WEIR_WARN_COPY_TYPE_CHANGED, NULL, member->mapping.columns[column]->name,
                            "in this release the copy of %s.%s rounds or truncates some values of column \"%s\", whose type has changed",
                            member->schema, member->name, member->mapping.columns[column]->name);
    }
}

/* NULL if the cell arrives unchanged. */
static const char *find_misfit(const struct weir_cdc_member *member, uint32_t column, const struct weir_cdc_cell *cell)
{
    const struct weir_jdbc_watch *watch = &member->mapping.watches[column];
    char room[WEIR_NUMBER_TEXT_MAX];
    if (watch->rounding && (cell->form == WEIR_CDC_TEXT || cell->form == WEIR_CDC_INTEGER) &&
        weir__jdbc_rounds(weir__cdc_cell_text(cell, room), &watch->declared)) {
        return "its type has changed, and a value would be rounded";
    }
    if (cell->form != WEIR_CDC_TEXT || cell->text.len == 0 || !(member->refuses_nul || member->refuses_nan)) {
        return NULL;
    }
    enum weir_type_id id = weir_schema_field(member->spec->schema, column)->type.id;
    if (member->refuses_nul && id == WEIR_TYPE_VARCHAR && memchr(cell->text.data, 0, cell->text.len) != NULL) {
        return "a value has a NUL character, which the target cannot store";
    }
    bool is_real = id == WEIR_TYPE_FLOAT || id == WEIR_TYPE_DOUBLE;
    return member->refuses_nan && is_real && isalpha(cell->text.data[cell->text.len - 1])
               ? "a value is NaN or infinite, which the target cannot store"
               : NULL;
}

static void put_key(const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, struct weir_buf *out)
{
    for (uint32_t i = 0; i < binding->spec->nprimary_key; i++) {
        uint32_t column = binding->is_keyless ? 0 : binding->spec->primary_key[i];
        char room[WEIR_NUMBER_TEXT_MAX];
        struct weir_slice text = weir__cdc_cell_text(&cells[binding->origins[column].cell], room);
        text.len = text.len < KEY_BYTES_SHOWN ? text.len : KEY_BYTES_SHOWN;
        weir_buf_put_fmt(out, "%s%s=%.*s", i == 0 ? "" : ", ", weir_schema_field(binding->spec->schema, column)->name,
                         WEIR_SLICE_ARG(text));
    }
}

enum weir_rc weir__cdc_link_check_row(const struct weir_cdc_member *member, const struct weir_cdc_binding *binding,
                                      const struct weir_cdc_cell *cells, struct weir_error *err)
{
    for (uint32_t i = 0; member->may_pause && i < member->mapping.count && binding->origins[i].column != NULL; i++) {
        const char *misfit = find_misfit(member, i, &cells[binding->origins[i].cell]);
        if (misfit != NULL) {
            return weir_error_set(err, WEIR_DATA, "column \"%s\": %s", weir_schema_field(member->spec->schema, i)->name, misfit);
        }
    }
    return WEIR_OK;
}

void weir__cdc_link_name_row(const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, struct weir_error *err)
{
    struct weir_buf key = {0};
    put_key(binding, cells, &key);
    (void)weir_error_prefix(err, "the row with %.*s", WEIR_SLICE_ARG(key));
    weir_buf_fini(&key);
}

void weir__cdc_link_warn_of_row(const struct weir_cdc_link *link, const struct weir_cdc_member *member,
                                const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, const struct weir_cdc_row *row)
{
    for (uint32_t i = 0; i < member->mapping.count; i++) {
        if (row->aliens.len > 0 && weir_bitmap_get(row->aliens.data, i)) {
            warn_of_alien(link, member, i);
            continue;
        }
        if (member->mapping.watches[i].declared.is_array && cells[binding->origins[i].cell].form == WEIR_CDC_TEXT) {
            weir__jdbc_warn_of_bounds(link->client, member->spec->name, &member->mapping, i, cells[binding->origins[i].cell].text);
        }
        const struct weir_cdc_cell *cell = member->mapping.watches[i].rounding ? &cells[binding->origins[i].cell] : NULL;
        char room[WEIR_NUMBER_TEXT_MAX];
        if (cell != NULL && (cell->form == WEIR_CDC_TEXT || cell->form == WEIR_CDC_INTEGER)) {
            warn_of_rounding(link, member, i, weir__cdc_cell_text(cell, room));
        }
    }
}

/* The metadata are the last columns (TABLE-3), as is a generated key. */
static uint32_t count_physical(const struct weir_cdc_member *member)
{
    uint32_t count = member->mapping.count;
    while (member->origins[count - 1].column == NULL) {
        count--;
    }
    return count;
}

void weir__cdc_link_put_select(const struct weir_cdc_link *link, const struct weir_cdc_member *member, const char *last,
                               struct weir_buf *sql)
{
    for (uint32_t i = 0, count = count_physical(member); i < count; i++) {
        weir_buf_put_str(sql, i == 0 ? "SELECT " : ", ");
        if (link->database->put_selected != NULL) {
            link->database->put_selected(sql, member->mapping.columns[i]);
        } else {
            link->session.dialect->put_selected(sql, member->mapping.columns[i], 0);
        }
    }
    weir_buf_put_fmt(sql, "%s%s FROM %s", last != NULL ? ", " : "", last != NULL ? last : "", member->from);
}

bool weir__cdc_parts_have(const struct weir_buf *parts, uint64_t part)
{
    size_t low = 0, high = parts->len / sizeof(part);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        uint64_t there = weir_le_get_u64(parts->data + middle * sizeof(part));
        if (there == part) {
            return true;
        }
        low = there < part ? middle + 1 : low;
        high = there < part ? high : middle;
    }
    return false;
}

enum weir_rc weir__cdc_link_next(struct weir_jdbc_session *session, const struct weir_cdc_member *member, struct weir_cdc_cell *cells,
                                 struct weir_error *err)
{
    uint32_t count = count_physical(member);
    enum weir_rc rc = weir__jdbc_next(session, count, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < count; i++) {
        struct weir_slice text = session->link->cells[i];
        cells[i] = (struct weir_cdc_cell){.form = text.data != NULL ? WEIR_CDC_TEXT : WEIR_CDC_NULL, .text = text};
    }
    return rc == WEIR_DATA || rc == WEIR_LIMIT ? (err->rc = WEIR_EXTERNAL) : rc;
}
