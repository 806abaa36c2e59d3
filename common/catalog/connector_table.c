/* What the descriptors say of a whole table: whether it is valid, bounded, and needs a newer level. */
#include "common/catalog/connector_desc.h"

#include "common/base/config.h"
#include "common/base/level.h"
#include "common/catalog/changelog_table.h"
#include "common/catalog/formats/format_options.h"
#include "common/catalog/groups/partition_commit.h"
#include "common/catalog/metadata.h"
#include "common/catalog/table_hooks.h"
#include "common/data/type_parts.h"
#include "common/plan/jobgraph.h"
#include "common/plan/spec_call.h"

#include <stdio.h>

enum { NAME_BYTES_MAX = 80 };

static const struct weir_connector_desc *connector_of(const struct weir_table_spec *table)
{
    return weir_connector_desc_find(weir_slice_str(table->connector));
}

static const struct weir_format_desc *format_named(const char *name)
{
    return name == NULL ? NULL : weir_format_desc_find(weir_slice_str(name));
}

bool weir_format_is_bulk(const char *name)
{
    const struct weir_format_desc *format = format_named(name);
    return format != NULL && format->is_bulk;
}

bool weir_format_has_changes(const char *name)
{
    const struct weir_format_desc *format = format_named(name);
    return format != NULL && format->row_format != NULL;
}

bool weir_format_makes_files(const struct weir_table_spec *table)
{
    const struct weir_format_desc *format = format_named(table->format);
    if (format == NULL || format->files_level == 0) {
        return format != NULL && format->is_bulk;
    }
    const struct weir_connector_desc *connector = table->connector == NULL ? NULL : connector_of(table);
    return connector != NULL && !connector->has_messages;
}

static enum weir_rc check_bulk(const struct weir_table_spec *table, struct weir_error *err)
{
    const char *format = weir_format_is_bulk(table->format) ? table->format : weir_table_option(table, "key.format");
    if (weir_format_is_bulk(format) && !weir_table_facts(table).holds_files) {
        return weir_error_set(err, WEIR_INVALID, "format \"%s\" makes whole files, so only the connector \"filesystem\" takes it",
                              format);
    }
    return WEIR_OK;
}

static const char *role_name(uint32_t roles)
{
    return (roles & WEIR_ROLE_SOURCE) != 0 ? "source" : (roles & WEIR_ROLE_SINK) != 0 ? "sink" : "lookup table";
}

/* An option of a sink says nothing on a table that is only read. */
static enum weir_rc check_roles(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    const struct weir_connector_desc *connector = connector_of(table);
    for (uint32_t i = 0; connector != NULL && i < table->noptions; i++) {
        const struct weir_option_desc *option = weir_connector_find_option(connector, NULL, table->options[i].key);
        if (option != NULL && (option->roles & roles) == 0) {
            return weir_error_set(err, WEIR_INVALID, "option \"%s\" is for %ss, and the table is only used as a %s",
                                  table->options[i].key, role_name(option->roles), role_name(roles));
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_connector_check_partitions(const struct weir_table_spec *table, struct weir_error *err)
{
    if (table->npartition_keys == 0 || weir_table_facts(table).keeps_partition_columns) {
        return WEIR_OK;
    }
    if (!weir_table_facts(table).holds_files) {
        return weir_error_set(err, WEIR_INVALID, "connector \"%s\" does not support PARTITIONED BY; only \"filesystem\" does",
                              table->connector);
    }
    if (table->npartition_keys >= weir_schema_count(weir_table_physical(table))) {
        return weir_error_set(err, WEIR_INVALID, "PARTITIONED BY names every column; at least one must be left for the files");
    }
    for (uint32_t i = 0; i < table->npartition_keys; i++) {
        const struct weir_field *field = weir_schema_field(weir_table_physical(table), table->partition_keys[i]);
        if (weir_type_is_nested(field->type.id) || field->type.id == WEIR_TYPE_VARBINARY) {
            return weir_error_set(err, WEIR_INVALID, "PARTITIONED BY: \"%s\" is %s, which cannot name a folder", field->name,
                                  weir_type_text(field->type).text);
        }
        if (field->name[0] == '.' || field->name[0] == '_') {
            return weir_error_set(err, WEIR_INVALID, "PARTITIONED BY: the folders of \"%s\" would be hidden; use a name that "
                                  "begins with a letter", field->name);
        }
    }
    return weir_partition_commit_check(table, err);
}

static enum weir_rc check_required(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    const struct weir_option_desc *option;
    for (uint32_t i = 0; (option = weir_option_desc_at(i)) != NULL; i++) {
        if (option->required && (option->roles & roles) != 0 && strcmp(option->owner, table->connector) == 0 &&
            weir_table_option(table, option->name) == NULL) {
            return weir_error_set(err, WEIR_INVALID, "connector \"%s\" needs the option \"%s\" (%s)", table->connector,
                                  option->name, option->help);
        }
    }
    return WEIR_OK;
}

/* The server may refuse a row after the job's last checkpoint, when no other table takes rows any more. */
static enum weir_rc check_error_table(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    const struct weir_connector_desc *connector = connector_of(table);
    bool has_bad_rows = (roles & WEIR_ROLE_SINK) != 0 && connector != NULL && connector->level >= WEIR_LEVEL_0_3;
    if (has_bad_rows && table->on_error == WEIR_ON_ERROR_TABLE && weir_connector_needs_checkpoints(table)) {
        return weir_error_set(err, WEIR_INVALID, "an exactly-once sink cannot have an error table; set on-error to skip, "
                              "which counts and logs the rows that the server refuses");
    }
    return WEIR_OK;
}

static bool has_json_rows(const char *name)
{
    const struct weir_format_desc *format = format_named(name);
    return format != NULL && strcmp(format->row_format != NULL ? format->row_format : format->name, "json") == 0;
}

/* Most formats and servers have no form for a ROW without fields. */
static enum weir_rc check_empty_rows(const struct weir_table_spec *table, struct weir_error *err)
{
    const char *key_format = weir_table_option(table, "key.format");
    const struct weir_schema *physical = weir_table_physical(table);
    bool takes_them = (has_json_rows(table->format) && (key_format == NULL || has_json_rows(key_format))) ||
                      weir_table_hooks_of(table->connector)->takes_empty_rows || weir_table_facts(table).discards_rows;
    for (uint32_t i = 0; !takes_them && i < weir_schema_count(physical); i++) {
        const struct weir_field *field = weir_schema_field(physical, i);
        if (weir_type_has_empty_row(field->type)) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "column \"%s\" has a ROW without fields, which only JSON formats support; remove it",
                                  field->name);
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_connector_check_table(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    const struct weir_table_hooks *hooks = weir_table_hooks_of(table->connector);
    const struct weir_format_desc *format = format_named(table->format);
    enum weir_rc rc = check_required(table, roles, err);
    rc = rc == WEIR_OK ? check_bulk(table, err) : rc;
    rc = rc == WEIR_OK ? check_empty_rows(table, err) : rc;
    rc = rc == WEIR_OK ? check_roles(table, roles, err) : rc;
    rc = rc == WEIR_OK ? check_error_table(table, roles, err) : rc;
    rc = rc == WEIR_OK ? weir_connector_check_partitions(table, err) : rc;
    rc = rc == WEIR_OK && hooks->check != NULL ? hooks->check(table, roles, err) : rc;
    rc = rc == WEIR_OK && format != NULL && format->check != NULL ? format->check(table, roles, err) : rc;
    return rc == WEIR_OK ? weir__format_options_check(table, err) : rc;
}

static uint32_t higher(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static uint32_t table_level(const struct weir_table_spec *table)
{
    const struct weir_connector_desc *connector = connector_of(table);
    if (connector == NULL) {
        return 0;
    }
    const struct weir_format_desc *format = format_named(table->format);
    const struct weir_format_desc *key_format = format_named(weir_table_option(table, "key.format"));
    uint32_t level = higher(format == NULL ? 0 : format->level, key_format == NULL ? 0 : key_format->level);
    if (format != NULL && weir_format_makes_files(table)) {
        level = higher(level, format->files_level);
    }
    for (uint32_t i = 0; i < table->noptions; i++) {
        const char *key = table->options[i].key;
        const struct weir_option_desc *option = weir_connector_find_option(connector, format, key);
        if (option == NULL && key_format != NULL && strncmp(key, "key.", strlen("key.")) == 0) {
            option = weir_connector_find_option(connector, key_format, key + strlen("key."));
        }
        level = higher(level, option == NULL ? 0 : option->level);
    }
    return higher(level, higher(connector->level, weir_table_facts(table).level));
}

/* What release 0.2.0 cannot do with Kafka although it knows all of the table's options. */
static bool uses_kafka_in_a_new_way(const struct weir_opspec *op)
{
    if (op->tag == WEIR_OP_SOURCE) {
        return weir_changelog_is_read(op->u.io.table) || weir_table_facts(op->u.io.table).subtask_of_split != NULL;
    }
    return op->tag == WEIR_OP_SINK && weir_metadata_column(op->u.io.table, "headers") != WEIR_NO_COLUMN;
}

uint32_t weir_connector_job_level(const struct weir_jobgraph *graph)
{
    uint32_t level = weir_jobgraph_level(graph);
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            const struct weir_opspec *op = graph->vertices[v].ops[i];
            if (op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK) {
                level = higher(level, table_level(op->u.io.table));
            }
            if (weir_call_table(op) != NULL) {
                level = higher(level, table_level(weir_call_table(op)));
            }
            if (uses_kafka_in_a_new_way(op)) {
                level = higher(level, WEIR_LEVEL_0_3);
            }
        }
    }
    return level;
}

bool weir_connector_bounded(const struct weir_table_spec *table)
{
    const struct weir_connector_desc *connector = connector_of(table);
    if (connector == NULL || connector->bounded_by == NULL) {
        return weir_table_facts(table).has_end;
    }
    for (const char *name = connector->bounded_by; name != NULL;) {
        const char *bar = strchr(name, '|');
        char one[NAME_BYTES_MAX];
        (void)snprintf(one, sizeof(one), "%.*s", bar == NULL ? NAME_BYTES_MAX - 1 : (int)(bar - name), name);
        char *unless = strstr(one, "!=");
        if (unless != NULL) {
            *unless = '\0';
            unless += 2;
        }
        for (uint32_t i = 0; i < table->noptions; i++) {
            if (weir_option_name_matches(one, table->options[i].key) &&
                (unless == NULL || strcmp(table->options[i].value, unless) != 0)) {
                return true;
            }
        }
        name = bar == NULL ? NULL : bar + 1;
    }
    return false;
}

bool weir_connector_writes_by_key(const struct weir_table_spec *table)
{
    const struct weir_connector_desc *connector = connector_of(table);
    return connector != NULL && connector->changes == WEIR_SINK_UPSERTS && !weir_table_facts(table).discards_rows;
}

bool weir_connector_overwrites(const struct weir_table_spec *table)
{
    return table->nprimary_key > 0 && weir_connector_writes_by_key(table) && !weir_connector_sink_drains(table);
}

bool weir_connector_job_overwrites(const struct weir_jobgraph *graph)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *last = graph->vertices[v].ops[graph->vertices[v].nops - 1];
        if (last->tag == WEIR_OP_SINK && weir_connector_overwrites(last->u.io.table)) {
            return true;
        }
    }
    return false;
}

bool weir_connector_deletes_by_values(const struct weir_table_spec *table)
{
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(table->connector));
    const char *place = connector == NULL || connector->placed_by == NULL ? NULL : weir_table_option(table, connector->placed_by);
    return place != NULL && strchr(place, '{') != NULL;
}

int64_t weir_connector_idle_timeout_ms(const struct weir_table_spec *table, int64_t of_job_ms)
{
    const char *text = weir_table_option(table, "scan.watermark.idle-timeout");
    int64_t own_ms = 0;
    struct weir_error err;
    return text != NULL && weir_config_parse_duration(weir_slice_str(text), &own_ms, &err) == WEIR_OK ? own_ms : of_job_ms;
}

bool weir_connector_needs_checkpoints(const struct weir_table_spec *table)
{
    const char *guarantee = weir_connector_option(table, "sink.delivery-guarantee");
    return guarantee != NULL && strcmp(guarantee, "exactly-once") == 0;
}

bool weir_connector_sink_drains(const struct weir_table_spec *table)
{
    return weir_table_facts(table).publishes_at_commit || weir_connector_needs_checkpoints(table);
}

const char *weir_connector_source_group(const struct weir_table_spec *table)
{
    return weir_table_facts(table).group;
}
