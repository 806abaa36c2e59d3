#include "common/plan/table_spec.h"

#include "common/base/level.h"
#include "common/plan/table_facts.h"

const char *weir_table_option(const struct weir_table_spec *table, const char *key)
{
    for (uint32_t i = 0; i < table->noptions; i++) {
        if (strcmp(table->options[i].key, key) == 0) {
            return table->options[i].value;
        }
    }
    return NULL;
}

bool weir_table_is_partition_key(const struct weir_table_spec *table, uint32_t physical_column)
{
    for (uint32_t i = 0; i < table->npartition_keys; i++) {
        if (table->partition_keys[i] == physical_column) {
            return !weir_table_facts(table).keeps_partition_columns;
        }
    }
    return false;
}

static bool is_json_or_none(const char *format)
{
    return format == NULL || strcmp(format, "json") == 0;
}

static bool has_only_json(const struct weir_table_spec *table)
{
    return is_json_or_none(table->format) && is_json_or_none(weir_table_option(table, "key.format"));
}

bool weir_table_reads_fields(const struct weir_table_spec *table)
{
    return (table->format != NULL && has_only_json(table)) || weir_table_facts(table).reads_single_fields;
}

uint32_t weir_table_level(const struct weir_table_spec *table)
{
    /* Release 0.1.0 would ignore these. */
    static const char *const new_options[] = {
        "clock", "standard-error", "value.fields-include", "key.fields-prefix", "sink.rolling-policy.check-interval",
        "print-form", "json.encode.ignore-null-fields", "key.json.encode.ignore-null-fields", "scan.watermark.idle-timeout",
        "sink.parallelism",
    };
    bool is_new = table->physical != NULL || table->stored != NULL || table->npartition_keys > 0 || !has_only_json(table) ||
                  strcmp(table->connector, "nexmark") == 0 || strcmp(table->connector, WEIR_VALUES_CONNECTOR) == 0;
    for (size_t i = 0; i < sizeof(new_options) / sizeof(new_options[0]); i++) {
        is_new = is_new || weir_table_option(table, new_options[i]) != NULL;
    }
    for (uint32_t i = 0; i < table->noptions; i++) {
        const char *last = strrchr(table->options[i].key, '.');
        is_new = is_new || (last != NULL && strcmp(last, ".var-len") == 0);
    }
    return is_new ? WEIR_LEVEL_0_2 : WEIR_LEVEL_0_1;
}

static bool leads_to(const struct weir_schema *physical, struct weir_column_origin origin, struct weir_type stored)
{
    if (origin.column >= weir_schema_count(physical)) {
        return false;
    }
    struct weir_type type = weir_schema_field(physical, origin.column)->type;
    for (uint32_t i = 0; i < origin.nfields; i++) {
        if (type.id != WEIR_TYPE_ROW || origin.fields[i] >= type.parts->count) {
            return false;
        }
        type = type.parts->fields[origin.fields[i]].type;
    }
    return weir_type_same(type, stored);
}

/* Whether a ends before b begins in a record. Metadata comes behind the record. */
static bool comes_before(struct weir_column_origin a, struct weir_column_origin b)
{
    if (a.metadata != NULL || a.column != b.column) {
        return a.metadata == NULL && a.column < b.column;
    }
    for (uint32_t i = 0; i < a.nfields && i < b.nfields; i++) {
        if (a.fields[i] != b.fields[i]) {
            return a.fields[i] < b.fields[i];
        }
    }
    return false;
}

static bool origins_agree(const struct weir_table_spec *table, bool sink)
{
    const struct weir_schema *stored = weir_table_stored(table);
    uint32_t written = 0;
    for (uint32_t i = 0; i < weir_schema_count(stored); i++) {
        struct weir_column_origin origin = table->origins[i];
        if (origin.metadata != NULL && (table->format != NULL || weir_table_facts(table).log_options != NULL)) {
            continue; /* the connector checks key and type */
        }
        bool in_order = sink ? origin.column == written++ : i == 0 || comes_before(table->origins[i - 1], origin);
        if (origin.metadata != NULL || !in_order || (origin.nfields > 0 && (sink || !weir_table_reads_fields(table))) ||
            !leads_to(table->physical, origin, weir_schema_field(stored, i)->type)) {
            return false;
        }
    }
    return !sink || written == weir_schema_count(table->physical);
}

/* Whether the expressions are `nrows` rows of the schema's types. */
static bool have_types(const struct weir_expr *const *exprs, uint32_t nrows, const struct weir_schema *schema)
{
    uint32_t width = weir_schema_count(schema);
    for (size_t i = 0; i < (size_t)nrows * width; i++) {
        struct weir_type type = weir_schema_field(schema, (uint32_t)(i % width))->type;
        bool both_text = type.id == WEIR_TYPE_VARCHAR && exprs[i]->type.id == WEIR_TYPE_VARCHAR;
        if (!both_text && !weir_type_same(exprs[i]->type, type)) {
            return false;
        }
    }
    return true;
}

bool weir_table_columns_agree(const struct weir_table_spec *table, bool sink)
{
    for (uint32_t i = 0; i < table->npartition_keys; i++) {
        if (table->partition_keys[i] >= weir_schema_count(weir_table_physical(table))) {
            return false;
        }
    }
    if (table->stored != NULL && (sink || !have_types(table->computed, 1, table->schema))) {
        return false;
    }
    return (table->physical == NULL || origins_agree(table, sink)) &&
           have_types(table->cells, table->nrows, weir_table_physical(table));
}
