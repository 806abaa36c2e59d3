#include "common/catalog/jar_connector.h"

#include "common/base/level.h"
#include "common/catalog/catalog_hooks.h"
#include "common/catalog/table_hooks.h"

static struct weir_table_facts jar_facts(const struct weir_table_spec *table)
{
    return (struct weir_table_facts){.has_end = weir_table_option(table, WEIR_JAR_MARK_ENDS) != NULL,
                                     .gives_changes = weir_table_option(table, WEIR_JAR_MARK_CHANGES) != NULL,
                                     .skips_by_ranges = true,
                                     .replaces_partitions = true,
                                     .keeps_partition_columns = true};
}

static uint32_t put_place(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options)
{
    (void)arena;
    out_options[0] = (struct weir_option){.key = WEIR_JAR_OPTION_DATABASE, .value = place.database};
    out_options[1] = (struct weir_option){.key = WEIR_JAR_OPTION_TABLE, .value = place.table};
    return place.table != NULL ? 2 : 1;
}

static const struct weir_catalog_hooks jar_catalog = {
    .put_place = put_place, .default_database = "default", .makes_tables = true, .drops_tables = true};
static const struct weir_table_hooks jar_hooks = {.facts = jar_facts, .catalog = &jar_catalog};

const struct weir_connector_desc weir_jar_connector = {
    .name = WEIR_JAR_CONNECTOR,
    .roles = WEIR_ROLE_BOTH | WEIR_ROLE_LOOKUP,
    .changes = WEIR_SINK_RETRACTS,
    .level = WEIR_LEVEL_0_16,
    .hooks = &jar_hooks,
};
