/* ClickHouse as an outside catalog: it lists, describes, creates and widens tables for the sink. */
#include "common/catalog/copy_marks.h"
#include "common/catalog/shadow_name.h"
#include "taskmanager/connectors/clickhouse/ch_link.h"
#include "taskmanager/connectors/clickhouse/ch_shadow.h"
#include "taskmanager/connectors/clickhouse/clickhouse.h"
#include "taskmanager/io/outside_catalog.h"

static enum weir_rc add_names(struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    if (weir__ch_link_ask(call->state, 1, call->inference.arena, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < answer.nrows; i++) {
        weir_catalog_add_name(call, answer.cells[i]);
    }
    return WEIR_OK;
}

static enum weir_rc list_databases(struct weir_catalog_call *call, struct weir_error *err)
{
    weir__ch_link_put(call->state, "SELECT name FROM system.databases WHERE lower(name) NOT IN ('system', 'information_schema')");
    return add_names(call, err);
}

static enum weir_rc find_database(struct weir_catalog_call *call, bool *out_exists, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    weir__ch_link_put(call->state, "SELECT name FROM system.databases WHERE name = ?", call->place.database);
    enum weir_rc rc = weir__ch_link_ask(call->state, 1, call->inference.arena, &answer, err);
    *out_exists = answer.nrows > 0;
    return rc;
}

static enum weir_rc list_tables(struct weir_catalog_call *call, struct weir_error *err)
{
    bool exists = false;
    if (find_database(call, &exists, err) != WEIR_OK) {
        return err->rc;
    }
    call->is_absent = !exists;
    weir__ch_link_put(call->state, "SELECT name FROM system.tables WHERE database = ? AND NOT startsWith(name, '.inner')",
                      call->place.database);
    return add_names(call, err);
}

static enum weir_rc find_table(struct weir_catalog_call *call, struct weir_ch_target *out_target, struct weir_error *err)
{
    return weir__ch_link_describe(call->state, call->place.database, call->place.table, call->inference.arena, out_target, err);
}

static enum weir_rc describe(struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_ch_target target = {0};
    if (find_table(call, &target, err) != WEIR_OK) {
        return err->rc;
    }
    call->is_absent = target.ncolumns == 0;
    bool is_keyed = target.deleted != NULL && target.has_plain_key;
    for (uint32_t i = 0; i < target.ncolumns; i++) {
        const struct weir_ch_column *column = &target.columns[i];
        struct weir_field field = {.name = column->name};
        if (column->is_computed || (is_keyed && (column == target.version || column == target.deleted))) {
            continue;
        }
        if (!weir__ch_type_as_ours(&column->type, &field.type)) {
            return weir_error_set(err, WEIR_UNSUPPORTED,
                                  "column \"%s\" of %s is %.200s, which Weir cannot write; declare the table by hand, "
                                  "without that column",
                                  column->name, target.name, column->type_text);
        }
        field.type.not_null = is_keyed && column->is_in_key;
        weir_inference_add_column(&call->inference, field);
        if (field.type.not_null) {
            weir_catalog_add_key(call, column->name);
        }
    }
    return WEIR_OK;
}

/* Even with IF NOT EXISTS, the statement would need a right that the user may lack. */
static enum weir_rc make_database(struct weir_catalog_call *call, struct weir_error *err)
{
    bool exists = false;
    enum weir_rc rc = find_database(call, &exists, err);
    if (rc != WEIR_OK || exists) {
        return rc;
    }
    weir__ch_link_put(call->state, "CREATE DATABASE IF NOT EXISTS #", call->place.database);
    return weir__ch_link_run(call->state, err);
}

static bool is_key(const struct weir_table_spec *table, uint32_t column)
{
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        if (table->primary_key[i] == column) {
            return true;
        }
    }
    return false;
}

/* Only the key is not nullable, so that a column which a later job no longer writes is NULL and not 0. */
static void put_column(struct weir_ch_link *link, const struct weir_table_spec *table, uint32_t column, struct weir_type type)
{
    weir__ch_link_put(link, "# ", weir_schema_field(table->schema, column)->name);
    weir__ch_type_put(&link->sql, type, !is_key(table, column), &link->server);
}

static const char *unused_name(const struct weir_schema *schema, const char *name, struct weir_arena *arena)
{
    while (weir_schema_find(schema, weir_slice_str(name)) != WEIR_NO_COLUMN) {
        name = weir_arena_fmt(arena, "_%s", name);
    }
    return name;
}

static enum weir_rc create_table(struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_ch_link *link = call->state;
    const struct weir_table_spec *table = call->inference.table;
    if (make_database(call, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ch_link_put(link, "CREATE TABLE IF NOT EXISTS #.# (", call->place.database, call->place.table);
    for (uint32_t i = 0; i < weir_schema_count(table->schema); i++) {
        weir__ch_link_put(link, i == 0 ? "" : ", ");
        put_column(link, table, i, weir_schema_field(table->schema, i)->type);
    }
    if (table->nprimary_key == 0) {
        weir_buf_put_fmt(&link->sql, ") ENGINE = MergeTree ORDER BY tuple() SETTINGS non_replicated_deduplication_window = %d",
                         WEIR_CH_WINDOW_ADVISED);
        return weir__ch_link_run(link, err);
    }
    const char *version = unused_name(table->schema, "_version", call->inference.arena);
    const char *deleted = unused_name(table->schema, "_deleted", call->inference.arena);
    weir__ch_link_put(link, ", # UInt64, # UInt8) ENGINE = ReplacingMergeTree(#, #) ORDER BY ", version, deleted, version, deleted);
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        weir__ch_link_put(link, i == 0 ? "(#" : ", #", weir_schema_field(table->schema, table->primary_key[i])->name);
    }
    weir__ch_link_put(link, ")");
    return weir__ch_link_run(link, err);
}

static bool converts(const struct weir_table_spec *table, const struct weir_ch_column *column, struct weir_type wanted)
{
    struct weir_type has = {0};
    return weir_copy_has_mark(table, WEIR_MARK_CONVERTS) && !weir__ch_type_takes(&column->type, wanted) &&
           weir__ch_type_as_ours(&column->type, &has) && weir_copy_converts(has, wanted);
}

static enum weir_rc refuse_column(struct weir_catalog_call *call, const struct weir_ch_target *target, const struct weir_ch_column *column,
                                  struct weir_type wanted, bool is_for_key, struct weir_error *err)
{
    struct weir_ch_link *link = call->state;
    const struct weir_catalog_place place = call->place;
    weir__ch_link_put(link, "RENAME TABLE #.# TO #.#", place.database, place.table, place.database,
                      weir_arena_fmt(call->inference.arena, "%s_old", place.table));
    (void)weir_error_set(err, WEIR_INVALID, "column \"%s\" of %s is %.100s, which cannot be widened to %s%s; drop the table, or run: %.*s;",
                         column->name, target->name, column->type_text, weir_type_text(wanted).text, is_for_key ? " within a key" : "",
                         WEIR_SLICE_ARG(weir_buf_slice(&link->sql)));
    weir_buf_clear(&link->sql);
    return err->rc;
}

/* A column of another family, such as UUID for a STRING, is its owner's choice, and stays. */
static bool must_widen(struct weir_catalog_call *call, const struct weir_ch_column *column, struct weir_type declared)
{
    struct weir_ch_link *link = call->state;
    weir__ch_type_put(&link->sql, weir__ch_type_join(declared, &column->type), false, &link->server);
    struct weir_ch_type wanted = weir__ch_type_parse(weir_buf_slice(&link->sql), &link->server, call->inference.arena);
    weir_buf_clear(&link->sql);
    return (!weir__ch_type_covers(&column->type, &wanted) && weir__ch_type_covers(&wanted, &column->type)) ||
           converts(call->inference.table, column, declared);
}

/* With `is_rebuilt`, the key's columns may change too. */
static enum weir_rc fit_column(struct weir_catalog_call *call, const struct weir_ch_target *target, uint32_t i, bool is_rebuilt,
                               struct weir_error *err)
{
    struct weir_ch_link *link = call->state;
    const struct weir_table_spec *table = call->inference.table;
    const struct weir_field *field = weir_schema_field(table->schema, i);
    const struct weir_ch_column *column = weir__ch_target_column(target, field->name);
    struct weir_type type = column != NULL ? weir__ch_type_join(field->type, &column->type) : field->type;
    if (column != NULL && (column->is_computed || (table->nprimary_key > 0 && (column == target->version || column == target->deleted)))) {
        return weir_error_set(err, WEIR_INVALID, "%s uses the name \"%s\" for a column of its own; drop or rename the table", target->name,
                              field->name);
    }
    if (column != NULL) {
        bool widens = must_widen(call, column, field->type);
        if (!widens && weir__ch_type_takes(&column->type, field->type)) {
            return WEIR_OK;
        }
        if (!widens || (column->is_in_key && !is_rebuilt) || column->is_in_partition) {
            return refuse_column(call, target, column, field->type, widens, err);
        }
    }
    if (call->only_tries) {
        return WEIR_OK;
    }
    weir__ch_link_put(link, column == NULL ? "ALTER TABLE #.# ADD COLUMN IF NOT EXISTS " : "ALTER TABLE #.# MODIFY COLUMN ",
                      call->place.database, call->place.table);
    put_column(link, table, i, type);
    return weir__ch_link_run(link, err);
}

static enum weir_rc fit_columns(struct weir_catalog_call *call, const struct weir_ch_target *target, bool is_rebuilt,
                                struct weir_error *err)
{
    const struct weir_table_spec *table = call->inference.table;
    enum weir_rc rc = weir__ch_target_check_engine(target, table, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < weir_schema_count(table->schema); i++) {
        rc = fit_column(call, target, i, is_rebuilt, err);
    }
    return rc;
}

static enum weir_rc fit_table(struct weir_catalog_call *call, struct weir_error *err)
{
    struct weir_ch_target target = {0};
    if (find_table(call, &target, err) != WEIR_OK) {
        return err->rc;
    }
    if (target.ncolumns == 0 && call->only_tries) {
        return WEIR_OK;
    }
    if (target.ncolumns == 0 && (create_table(call, err) != WEIR_OK || find_table(call, &target, err) != WEIR_OK)) {
        return err->rc;
    }
    if (target.ncolumns == 0) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server does not show the table %s, which it has just created", target.name);
    }
    return fit_columns(call, &target, false, err);
}

/* --- a table that is rebuilt (COPY-13) --- */

/* The new type of each column of the key that needs one, else NULL. The result is NULL if none does. */
static const char **find_key_types(struct weir_catalog_call *call, const struct weir_ch_target *target)
{
    struct weir_ch_link *link = call->state;
    const struct weir_table_spec *table = call->inference.table;
    const char **types = (const char **)weir_arena_zalloc(call->inference.arena, target->ncolumns * sizeof(*types));
    bool has_any = false;
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        const struct weir_field *field = weir_schema_field(table->schema, table->primary_key[i]);
        const struct weir_ch_column *column = weir__ch_target_column(target, field->name);
        if (column != NULL && must_widen(call, column, field->type)) {
            if (column->is_in_partition) { /* the partition's expression may not suit the new type */
                return NULL;
            }
            weir__ch_type_put(&link->sql, weir__ch_type_join(field->type, &column->type), false, &link->server);
            types[column - target->columns] = weir_arena_strndup(call->inference.arena, link->sql.data, link->sql.len);
            weir_buf_clear(&link->sql);
            has_any = true;
        }
    }
    return has_any ? types : NULL;
}

static enum weir_rc try_shadow(struct weir_catalog_call *call, const struct weir_ch_target *target, const char *const *types,
                               struct weir_error *err)
{
    struct weir_arena *arena = call->inference.arena;
    struct weir_error why;
    if (weir__ch_shadow_check(call->state, call->place, target, call->inference.table->schema, arena, &why) == WEIR_OK &&
        weir__ch_shadow_create(call->state, call->place, target, types, true, arena, &why) == WEIR_OK) {
        return fit_columns(call, target, true, err);
    }
    if (why.rc != WEIR_INVALID || fit_columns(call, target, false, err) == WEIR_OK) {
        *err = why;
        return err->rc;
    }
    return weir_error_prefix(err, "Weir cannot rebuild it, since %.120s", why.text);
}

static enum weir_rc make_table(struct weir_catalog_call *call, struct weir_error *err)
{
    enum weir_copy_rebuild rebuild = weir_copy_rebuild_of(call->inference.table);
    if (rebuild == WEIR_REBUILD_NONE) {
        return fit_table(call, err);
    }
    struct weir_arena *arena = call->inference.arena;
    struct weir_catalog_call of_shadow = *call;
    struct weir_ch_target target = {0}, shadow = {0};
    of_shadow.place.table = weir_shadow_name(call->place.table, arena);
    if (find_table(call, &target, err) != WEIR_OK || find_table(&of_shadow, &shadow, err) != WEIR_OK) {
        return err->rc;
    }
    if (rebuild == WEIR_REBUILD_SWAP && shadow.ncolumns > 0) {
        enum weir_rc rc = call->only_tries
                              ? weir__ch_shadow_check(call->state, call->place, &target, call->inference.table->schema, arena, err)
                              : weir__ch_shadow_swap(call->state, call->place, target.ncolumns > 0, arena, err);
        return rc != WEIR_OK ? rc : fit_table(call->only_tries ? &of_shadow : call, err);
    }
    if (shadow.ncolumns > 0) {
        return fit_table(&of_shadow, err);
    }
    const char **types = target.ncolumns > 0 ? find_key_types(call, &target) : NULL;
    if (types == NULL) {
        return fit_table(call, err);
    }
    if (rebuild == WEIR_REBUILD_SWAP) {
        return weir_error_set(err, WEIR_INVALID, WEIR_SHADOW_GONE);
    }
    if (call->only_tries) {
        return try_shadow(call, &target, types, err);
    }
    return weir__ch_shadow_create(call->state, call->place, &target, types, false, arena, err) != WEIR_OK ? err->rc
                                                                                                          : fit_table(&of_shadow, err);
}

const struct weir_catalog_vtable weir__clickhouse_catalog = {
    .client = {.system = "clickhouse",
               .state_bytes = sizeof(struct weir_ch_link),
               .configure = weir__ch_link_configure,
               .open = weir__ch_link_open,
               .close = weir__ch_link_close},
    .list_databases = list_databases,
    .list_tables = list_tables,
    .describe = describe,
    .make_database = make_database,
    .make_table = make_table,
};
