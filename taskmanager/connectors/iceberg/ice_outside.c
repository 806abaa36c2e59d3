/* Answers the planner's questions about a catalog and its tables, and makes and drops tables for it (outside_catalog.h). */
#include "taskmanager/connectors/iceberg/iceberg.h"

#include "common/catalog/copy_marks.h"
#include "taskmanager/connectors/iceberg/ice_create.h"
#include "taskmanager/connectors/iceberg/ice_inspect.h"
#include "taskmanager/connectors/iceberg/ice_position.h"
#include "taskmanager/io/client/client_adapter.h"

enum { WIDEN_TRIES = 20 };

/* --- describing --- */

/* NULL if the field is no column, but lies within one. */
static const char *column_with_id(const struct ice_schema *schema, int32_t id)
{
    for (uint32_t i = 0; i < schema->count; i++) {
        if (schema->fields[i].id == id) {
            return schema->fields[i].name;
        }
    }
    return NULL;
}

static void add_name(struct weir_inference *inference, struct weir_sql_names *names, const char *name)
{
    const struct weir_sql_name copy = {.text = weir_arena_strdup(inference->arena, name)};
    WEIR_SQL_ADD(inference->arena, *names, copy);
}

/* SQL has a key and partitions only of whole columns, and shows neither if a part is anything else. */
static enum weir_rc describe_table(const struct ice_table *table, const struct ice_schema *schema, struct weir_inference *inference,
                                   struct weir_error *err)
{
    for (const struct ice_field *field = schema->fields; field < schema->fields + schema->count; field++) {
        struct weir_field column = {.name = field->name};
        if (weir__ice_field_type(field, &column.type, err) != WEIR_OK) {
            return weir_error_prefix(err, "column \"%s\"", field->name);
        }
        column.type.not_null = field->is_required;
        weir_inference_add_column(inference, column);
    }
    bool has_key = true, has_partitions = true;
    for (uint32_t i = 0; i < schema->nkeys; i++) {
        has_key = has_key && column_with_id(schema, schema->key_ids[i]) != NULL;
    }
    for (uint32_t i = 0; has_key && i < schema->nkeys; i++) {
        add_name(inference, &inference->found.key.columns, column_with_id(schema, schema->key_ids[i]));
    }
    for (uint32_t i = 0; i < table->spec->count; i++) {
        const struct ice_part *part = &table->spec->parts[i];
        has_partitions = has_partitions && part->transform == ICE_IDENTITY && column_with_id(schema, part->source_id) != NULL;
    }
    for (uint32_t i = 0; has_partitions && i < table->spec->count; i++) {
        add_name(inference, &inference->found.partitioned_by, column_with_id(schema, table->spec->parts[i].source_id));
    }
    return WEIR_OK;
}

/* Loads the table of that name, or else the one that a name such as t$snapshots is about. *out_kind
 * is then the metadata table, and otherwise NULL. Some catalogs reject a name with a dollar sign. */
static enum weir_rc load_named(struct ice_link *link, struct ice_name name, struct ice_table **out_table, const char **out_kind,
                               struct weir_error *err)
{
    *out_kind = weir_table_option(weir_client_table(link->client), "metadata-table");
    if (*out_kind == NULL) {
        enum weir_rc rc = weir__ice_load(link, name, out_table, err);
        *out_kind = rc == WEIR_NOT_FOUND || rc == WEIR_INVALID || rc == WEIR_REFUSED ? weir__ice_inspect_kind(name.table) : NULL;
        if (*out_kind == NULL) {
            return rc;
        }
    }
    return weir__ice_load_subject(link, name, *out_kind, out_table, err);
}

/* A branch that a sink is about to make has the current schema too, so a wrong choice is left to the source. */
static enum weir_rc describe_chosen(void *state, struct weir_client *client, void *inference, struct weir_error *err)
{
    struct ice_link *link = state;
    struct ice_table *table = NULL;
    struct ice_split split;
    struct weir_error ignored;
    const char *kind = NULL;
    if (load_named(link, link->name, &table, &kind, err) != WEIR_OK) {
        return err->rc;
    }
    if (kind != NULL) {
        weir__ice_table_destroy(table);
        return weir__ice_inspect_describe(kind, inference, err);
    }
    bool is_chosen = weir__ice_split_choose(weir_client_table(client), table, &split, &ignored) == WEIR_OK;
    enum weir_rc rc = describe_table(table, is_chosen ? weir__ice_table_schema(table, split.schema_id) : table->schema, inference, err);
    weir__ice_table_destroy(table);
    return rc;
}

enum weir_rc weir__ice_describe(struct weir_inference *inference, struct weir_error *err)
{
    return weir_client_visit(inference->table, &weir__ice_link_client, WEIR_INFERENCE_MS_MAX, describe_chosen, inference, err);
}

/* --- the catalog --- */

static struct ice_name name_of(const struct weir_catalog_call *call)
{
    return (struct ice_name){.database = call->place.database, .table = call->place.table};
}

static enum weir_rc note_absence(struct weir_catalog_call *call, enum weir_rc rc)
{
    call->is_absent = rc == WEIR_NOT_FOUND;
    return call->is_absent ? WEIR_OK : rc;
}

static void list_on_name(void *call, const char *name)
{
    weir_catalog_add_name(call, name);
}

static enum weir_rc list_databases(struct weir_catalog_call *call, struct weir_error *err)
{
    return weir__ice_names(call->state, NULL, list_on_name, call, err);
}

static enum weir_rc list_tables(struct weir_catalog_call *call, struct weir_error *err)
{
    return note_absence(call, weir__ice_names(call->state, call->place.database, list_on_name, call, err));
}

static enum weir_rc describe(struct weir_catalog_call *call, struct weir_error *err)
{
    struct ice_table *table = NULL;
    const char *kind = NULL;
    enum weir_rc rc = load_named(call->state, name_of(call), &table, &kind, err);
    if (rc != WEIR_OK) {
        return note_absence(call, rc);
    }
    rc = kind != NULL ? weir__ice_inspect_describe(kind, &call->inference, err)
                      : describe_table(table, table->schema, &call->inference, err);
    weir__ice_table_destroy(table);
    return rc;
}

static enum weir_rc identify_table(struct weir_catalog_call *call, struct weir_error *err)
{
    struct ice_table *table = NULL;
    const char *kind = NULL;
    enum weir_rc rc = load_named(call->state, name_of(call), &table, &kind, err);
    if (rc != WEIR_OK) {
        return note_absence(call, rc);
    }
    call->identity = weir_arena_strdup(call->inference.arena, table->uuid);
    weir__ice_table_destroy(table);
    return kind == NULL ? WEIR_OK
                        : weir_error_set(err, WEIR_INVALID, "a metadata table cannot be dropped; drop the table that it describes");
}

static enum weir_rc drop_table(struct weir_catalog_call *call, struct weir_error *err)
{
    return weir__ice_drop_table(call->state, name_of(call), call->identity, err);
}

static enum weir_rc make_database(struct weir_catalog_call *call, struct weir_error *err)
{
    return weir__ice_create_namespace(call->state, call->place.database, err);
}

static enum weir_rc check_key(const struct ice_schema *schema, const struct weir_table_spec *spec, struct weir_error *err)
{
    bool is_same = schema->nkeys == spec->nprimary_key;
    for (uint32_t i = 0; is_same && i < spec->nprimary_key; i++) {
        const struct ice_field *field = weir__ice_schema_column(schema, weir_schema_field(spec->schema, spec->primary_key[i])->name);
        is_same = false;
        for (uint32_t k = 0; field != NULL && k < schema->nkeys; k++) {
            is_same = is_same || schema->key_ids[k] == field->id;
        }
    }
    return is_same ? WEIR_OK
                   : weir_error_set(err, WEIR_INVALID,
                                    "the Iceberg table exists with another primary key; declare its key, or choose another name");
}

/* (COPY-13) Iceberg cannot convert a column, but the job writes all rows again. Earlier snapshots keep the old column.
 * Returns the greatest id of a field afterwards. */
static int32_t replace_columns(const struct ice_table *table, const struct weir_schema *wanted, struct ice_schema *schema)
{
    int32_t last_id = table->last_column_id;
    for (uint32_t i = 0; i < weir_schema_count(wanted) && last_id < INT32_MAX; i++) {
        const struct weir_field *field = weir_schema_field(wanted, i);
        const struct ice_field *column = weir__ice_schema_column(schema, field->name);
        struct weir_type has;
        struct weir_error ignored;
        if (column != NULL && weir__ice_field_cannot_widen(column, field->type) && !weir__ice_schema_is_key(schema, column) &&
            !weir__ice_table_needs_field(table, column->id) && weir__ice_field_type(column, &has, &ignored) == WEIR_OK &&
            (weir_copy_converts(has, field->type) || (weir_type_is_numeric(has.id) && weir_type_is_numeric(field->type.id)))) {
            *schema = weir__ice_schema_replace(schema, column, field->type, ++last_id, table->arena);
        }
    }
    return last_id;
}

/* (COPY-13) Tells why a column that Iceberg cannot widen was not replaced either. */
static enum weir_rc check_replaced(const struct ice_table *table, const struct ice_schema *schema, const struct weir_schema *wanted,
                                   struct weir_error *err)
{
    for (uint32_t i = 0; i < weir_schema_count(wanted); i++) {
        const struct weir_field *field = weir_schema_field(wanted, i);
        const struct ice_field *column = weir__ice_schema_column(schema, field->name);
        if (column == NULL || !weir__ice_field_cannot_widen(column, field->type)) {
            continue;
        }
        const char *why = weir__ice_schema_is_key(schema, column) ? "the column is in the key"
                          : weir__ice_table_needs_field(table, column->id)
                              ? "a current or earlier partition spec or sort order uses the column"
                              : "such a change may merge or lose values";
        return weir_error_set(err, WEIR_INVALID,
                              "column \"%s\": Iceberg cannot widen its type %.60s to %s, and Weir does not replace it, since %s",
                              field->name, column->type_name, weir_type_text(field->type).text, why);
    }
    return WEIR_OK;
}

/* *out_is_done: the table was wide enough already. Only a further load shows that a commit has widened it. */
static enum weir_rc widen(struct weir_catalog_call *call, const struct ice_table *table, bool *out_is_done, struct weir_error *err)
{
    const struct weir_table_spec *spec = call->inference.table;
    struct ice_schema widened = *table->schema;
    bool is_changed = false, is_conflict = false, replaces = weir_copy_rebuild_of(spec) == WEIR_REBUILD_FILL;
    int32_t last_id = replaces ? replace_columns(table, weir_table_physical(spec), &widened) : table->last_column_id;
    if (check_key(table->schema, spec, err) != WEIR_OK ||
        (replaces && check_replaced(table, &widened, weir_table_physical(spec), err) != WEIR_OK) ||
        weir__ice_schema_widen(&widened, last_id, weir_table_physical(spec), table->arena, &widened, &is_changed, err) != WEIR_OK) {
        return err->rc;
    }
    *out_is_done = (!is_changed && last_id == table->last_column_id) || call->only_tries;
    return *out_is_done ? WEIR_OK
                        : weir__ice_commit(call->state, name_of(call), table, &(struct ice_change){.schema = &widened}, &is_conflict, err);
}

static enum weir_rc make_table(struct weir_catalog_call *call, struct weir_error *err)
{
    bool is_done = false;
    enum weir_rc rc = WEIR_OK;
    for (int tries = 0; rc == WEIR_OK && !is_done && tries < WIDEN_TRIES; tries++) {
        struct ice_table *table = NULL;
        rc = weir__ice_load(call->state, name_of(call), &table, err);
        if (rc == WEIR_OK) {
            rc = widen(call, table, &is_done, err);
        } else if (rc == WEIR_NOT_FOUND && call->only_tries) {
            return WEIR_OK;
        } else if (rc == WEIR_NOT_FOUND && tries == 0) {
            rc = weir__ice_create_for(call->state, name_of(call), call->inference.table, err);
        }
        weir__ice_table_destroy(table);
    }
    return rc != WEIR_OK || is_done ? rc
                                    : weir_error_set(err, WEIR_EXTERNAL, "other commits keep overtaking the change of the table's columns");
}

const struct weir_catalog_vtable weir__ice_outside_catalog = {
    .client = {.system = "iceberg",
               .state_bytes = sizeof(struct ice_link),
               .configure = weir__ice_link_configure,
               .open = weir__ice_link_open,
               .close = weir__ice_link_close},
    .list_databases = list_databases,
    .list_tables = list_tables,
    .describe = describe,
    .make_database = make_database,
    .make_table = make_table,
    .identify_table = identify_table,
    .drop_table = drop_table,
};
