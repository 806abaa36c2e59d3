#include "taskmanager/connectors/cdc/table/cdc_catalog_hooks.h"

#include "common/catalog/copy_marks.h"
#include "taskmanager/connectors/jdbc/table/jdbc_url.h"

static uint32_t put_place(const char *database_key, struct weir_catalog_place place, struct weir_option *out_options)
{
    out_options[0] = (struct weir_option){.key = database_key, .value = place.database};
    out_options[1] = (struct weir_option){.key = "table-name", .value = place.table};
    return place.table != NULL ? 2 : 1;
}

struct weir_catalog_place weir_cdc_postgres_place(struct weir_catalog_place place, struct weir_arena *arena)
{
    if (place.table == NULL || strcmp(place.database, WEIR_ALL_SCHEMAS) != 0) {
        return place;
    }
    struct weir_jdbc_name name = weir_jdbc_name_in_catalog(WEIR_JDBC_POSTGRESQL, NULL, place.table, arena);
    return (struct weir_catalog_place){name.schema.text, name.table.text};
}

static uint32_t put_postgres_place(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options)
{
    return put_place("schema-name", weir_cdc_postgres_place(place, arena), out_options);
}

static uint32_t put_mysql_place(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options)
{
    (void)arena;
    return put_place("database-name", place, out_options);
}

static enum weir_rc check(const struct weir_table_spec *catalog, struct weir_error *err)
{
    static const char *const required[] = {"hostname", "username", "database-name"};
    for (size_t i = 0; i < sizeof(required) / sizeof(required[0]); i++) {
        if (weir_table_option(catalog, required[i]) == NULL) {
            return weir_error_set(err, WEIR_INVALID, "it needs the option '%s'", required[i]);
        }
    }
    return WEIR_OK;
}

const struct weir_catalog_hooks weir_cdc_postgres_catalog = {.put_place = put_postgres_place,
                                                             .default_database = "public",
                                                             .database_metadata = "schema_name",
                                                             .table_metadata = "table_name",
                                                             .check = check,
                                                             .is_followed = true};

const struct weir_catalog_hooks weir_cdc_mysql_catalog = {.put_place = put_mysql_place,
                                                          .database_metadata = "database_name",
                                                          .table_metadata = "table_name",
                                                          .check = check,
                                                          .is_followed = true};
