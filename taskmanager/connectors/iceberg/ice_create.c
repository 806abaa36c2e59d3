#include "taskmanager/connectors/iceberg/ice_create.h"

#include "taskmanager/connectors/iceberg/ice_upkeep.h"
#include "taskmanager/connectors/iceberg/table/iceberg_sink_table.h"
#include "taskmanager/io/client/client_warning.h"

#include <fnmatch.h>
#include <strings.h>

/* The partition keys are indices of the declaration's columns, which a table that exists may have in
 * another order. INVALID. */
static enum weir_rc make_partitions(const struct ice_schema *schema, const struct weir_table_spec *spec, struct weir_arena *arena,
                                    struct ice_spec *out_partitions, struct weir_error *err)
{
    uint32_t *columns = weir_arena_alloc(arena, (spec->npartition_keys + 1) * sizeof(*columns));
    for (uint32_t i = 0; i < spec->npartition_keys; i++) {
        const char *name = weir_schema_field(weir_table_physical(spec), spec->partition_keys[i])->name;
        const struct ice_field *field = weir__ice_schema_column(schema, name);
        if (field == NULL) {
            return weir_error_set(err, WEIR_INVALID, "the table has no column \"%s\"", name);
        }
        columns[i] = (uint32_t)(field - schema->fields);
    }
    if (weir__ice_spec_make(schema, columns, spec->npartition_keys, weir_table_option(spec, "partitioning"), arena, out_partitions, err) !=
        WEIR_OK) {
        return weir_error_prefix(err, "its partitions");
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_create_for(struct ice_link *link, struct ice_name name, const struct weir_table_spec *spec, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_pair *properties = weir_arena_alloc(arena, (spec->noptions + 1) * sizeof(*properties));
    struct ice_schema schema = {0};
    struct ice_spec partitions = {0};
    struct ice_new_table table = {
        .schema = &schema, .spec = &partitions, .properties.items = properties, .location = weir_table_option(spec, "location")};
    properties[table.properties.count++] = (struct ice_pair){ICE_MAINTENANCE, link->vendor == ICE_VENDOR_S3_TABLES ? "off" : "on"};
    for (uint32_t i = 0; i < spec->noptions; i++) {
        const char *property = weir_iceberg_property_of(spec->options[i].key);
        if (property != NULL) {
            properties[table.properties.count++] = (struct ice_pair){property, weir_iceberg_property_value(spec, property)};
        }
    }
    enum weir_rc rc = weir__ice_schema_make(spec->schema, spec->primary_key, spec->nprimary_key, arena, &schema, err);
    if (rc == WEIR_OK) {
        rc = make_partitions(&schema, spec, arena, &partitions, err);
    }
    if (rc == WEIR_OK) {
        rc = weir__ice_create_table(link, name, &table, err);
    }
    weir_arena_destroy(arena);
    return rc;
}

static bool has_part(const struct ice_spec *spec, const struct ice_part *wanted)
{
    for (uint32_t i = 0; i < spec->count; i++) {
        if (spec->parts[i].source_id == wanted->source_id && strcmp(spec->parts[i].transform_name, wanted->transform_name) == 0) {
            return true;
        }
    }
    return false;
}

/* The properties that the sink reads, or whose listed values describe what it does anyway. */
static const struct known_property {
    const char *pattern;
    const char *values[5]; /* ended by NULL; none: any value */
    const char *instead;   /* what the sink does with another value */
    bool needs_key;        /* the property does not concern appends */
} known_properties[] = {
    {"write.delete.mode", {"merge-on-read"}, "always uses merge-on-read", true},
    {"write.update.mode", {"merge-on-read"}, "always uses merge-on-read", true},
    {"write.merge.mode", {"merge-on-read"}, "always uses merge-on-read", true},
    {WEIR_ICEBERG_UPSERTS, {"true"}, "upserts, because the table has a PRIMARY KEY", true},
    {"write.delete.format.default", {"parquet"}, "always writes Parquet", true},
    {"write.format.default", {"parquet"}, "always writes Parquet", false},
    {"write.parquet.compression-codec", {"zstd", "snappy", "gzip", "uncompressed"}, "uses zstd instead", false},
    {.pattern = "write.parquet.compression-level"},
    {.pattern = "write.parquet.row-group-size-bytes"},
    {.pattern = "write.target-file-size-bytes"},
    {.pattern = "write.data.path"},
    {.pattern = "write.metadata.path"},
    {.pattern = "write.metadata.metrics.default"},
    {.pattern = "write.metadata.metrics.column.*"},
    {.pattern = "write.metadata.delete-after-commit.enabled"},
    {.pattern = "write.metadata.previous-versions-max"},
    {.pattern = "history.expire.max-snapshot-age-ms"},
    {.pattern = "history.expire.min-snapshots-to-keep"},
    {.pattern = "commit.manifest-merge.enabled"},
    {.pattern = "gc.enabled"},
};
enum { KNOWN_PROPERTIES = sizeof(known_properties) / sizeof(known_properties[0]) };

static bool is_known_property(const char *key)
{
    for (size_t i = 0; i < KNOWN_PROPERTIES; i++) {
        if (fnmatch(known_properties[i].pattern, key, 0) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_supported(const struct known_property *property, const char *value)
{
    for (const char *const *supported = property->values; *supported != NULL; supported++) {
        if (strcasecmp(value, *supported) == 0) {
            return true;
        }
    }
    return property->values[0] == NULL;
}

static void warn_of_unsupported_values(struct ice_link *link, const struct ice_table *table, const struct weir_table_spec *spec)
{
    for (size_t i = 0; i < KNOWN_PROPERTIES; i++) {
        const struct known_property *property = &known_properties[i];
        const char *value = weir_iceberg_property_value(spec, property->pattern);
        if (value == NULL) {
            value = weir__ice_pairs_get(table->properties, property->pattern);
        }
        if (value != NULL && (!property->needs_key || spec->nprimary_key > 0) && !is_supported(property, value)) {
            weir_client_warn(link->client, WEIR_WARN_OPTION_IGNORED, "%s = %.40s has no effect on this sink, which %s", property->pattern,
                             value, property->instead);
        }
    }
}

static void warn_of_options(struct ice_link *link, const struct ice_table *table, const struct weir_table_spec *spec)
{
    for (uint32_t i = 0; i < spec->noptions; i++) {
        struct weir_option option = spec->options[i];
        const char *property = weir_iceberg_property_of(option.key);
        if (property == NULL || strcmp(property, WEIR_ICEBERG_UPSERTS) == 0 || strcmp(property, "format-version") == 0) {
            continue;
        }
        const char *value = weir__ice_pairs_get(table->properties, property);
        bool is_meant_for_others = property != option.key; /* property.NAME asks for no more than to be stored */
        if (value == NULL || strcmp(value, weir_iceberg_property_value(spec, property)) != 0) {
            weir_client_warn(link->client, WEIR_WARN_OPTION_IGNORED,
                             "the option %s applies only to a new table; this one exists, and keeps its own properties", option.key);
        } else if (!is_meant_for_others && !is_known_property(property)) {
            weir_client_warn(link->client, WEIR_WARN_OPTION_IGNORED,
                             "%s has no effect on this sink; it is only stored as a table property for other engines", option.key);
        }
    }
    const char *location = weir_table_option(spec, "location");
    const char *wanted = location != NULL ? weir__ice_place_of(location) : NULL, *place = weir__ice_place_of(table->location);
    if (wanted != NULL &&
        (strncmp(wanted, place, strlen(place)) != 0 || wanted[strlen(place) + strspn(wanted + strlen(place), "/")] != '\0')) {
        weir_client_warn(link->client, WEIR_WARN_OPTION_IGNORED, "the option location applies only to a new table; this one is in %.200s",
                         table->location);
    }
}

static void warn_of_retention(struct ice_link *link, const struct ice_table *table)
{
    static const char *const keys[] = {"history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"};
    for (size_t i = 0; link->vendor == ICE_VENDOR_S3_TABLES && i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (weir__ice_pairs_get(table->properties, keys[i]) != NULL) {
            weir_client_warn(link->client, WEIR_WARN_TABLE_DEFINITION,
                             "S3 Tables expires no snapshot of a table with the property %s; remove it, and set the retention in S3 Tables",
                             keys[i]);
        }
    }
}

void weir__ice_warn_of_differences(struct ice_link *link, const struct ice_table *table, const struct weir_table_spec *spec)
{
    warn_of_options(link, table, spec);
    warn_of_unsupported_values(link, table, spec);
    warn_of_retention(link, table);
    struct ice_spec wanted = {0};
    struct weir_error err;
    bool is_same = make_partitions(table->schema, spec, table->arena, &wanted, &err) == WEIR_OK;
    for (uint32_t i = 0; is_same && i < wanted.count; i++) {
        is_same = has_part(table->spec, &wanted.parts[i]);
    }
    if (!is_same) {
        weir_client_warn(link->client, WEIR_WARN_OPTION_IGNORED,
                         "the Iceberg table exists with other partitions than those declared, and keeps its own");
    }
}
