#include "taskmanager/connectors/jdbc/table/jdbc_table.h"

#include "common/catalog/catalog_hooks.h"
#include "common/catalog/table_edit.h"
#include "common/catalog/table_hooks.h"
#include "common/data/datetime.h"
#include "common/data/number.h"
#include "taskmanager/connectors/jdbc/table/jdbc_url.h"

static enum weir_rc read_bound(const struct weir_table_spec *table, const char *option, bool is_time,
                               struct weir_jdbc_bound *bound, struct weir_error *err)
{
    const char *value = weir_table_option(table, option);
    bound->is_given = value != NULL;
    if (value == NULL) {
        return WEIR_OK;
    }
    struct weir_slice text = weir_slice_str(value);
    if ((is_time ? weir_timestamp_read_loose(text, &bound->value) : weir_i64_read(text, &bound->value)) != WEIR_OK) {
        return weir_error_set(err, WEIR_INVALID, "option \"%s\": \"%s\" is not %s", option, value,
                              is_time ? "a date or timestamp such as 2026-11-21 07:11:52" : "a whole number");
    }
    return WEIR_OK;
}

enum weir_rc weir_jdbc_partitions_read(const struct weir_table_spec *table, struct weir_jdbc_partitions *out_partitions,
                                       struct weir_error *err)
{
    const struct weir_schema *schema = weir_table_physical(table);
    struct weir_jdbc_partitions read = {.column = weir_table_option(table, "scan.partition.column")};
    int32_t declared = read.column == NULL ? WEIR_NO_COLUMN : weir_schema_find(schema, weir_slice_str(read.column));
    read.is_time = declared != WEIR_NO_COLUMN && weir_type_is_time(weir_schema_field(schema, (uint32_t)declared)->type.id);
    read.is_instant = read.is_time && weir_schema_field(schema, (uint32_t)declared)->type.id == WEIR_TYPE_TIMESTAMP_LTZ;
    if (weir_connector_number(table, "scan.partition.num", &read.count, err) != WEIR_OK ||
        read_bound(table, "scan.partition.lower-bound", read.is_time, &read.lower, err) != WEIR_OK ||
        read_bound(table, "scan.partition.upper-bound", read.is_time, &read.upper, err) != WEIR_OK) {
        return err->rc;
    }
    if (read.column != NULL ? read.count == 0 : read.count > 0 || read.lower.is_given || read.upper.is_given) {
        return weir_error_set(err, WEIR_INVALID, "a scan in partitions needs both \"scan.partition.column\" and \"scan.partition.num\"");
    }
    if (read.lower.is_given && read.upper.is_given && read.lower.value > read.upper.value) {
        return weir_error_set(err, WEIR_INVALID, "\"scan.partition.lower-bound\" is above \"scan.partition.upper-bound\"");
    }
    read.count = read.column != NULL ? read.count : 1;
    *out_partitions = read;
    return WEIR_OK;
}

static enum weir_rc check_types(const struct weir_schema *schema, enum weir_jdbc_system system, struct weir_error *err)
{
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        const struct weir_field *field = weir_schema_field(schema, i);
        struct weir_type type = field->type;
        while (type.id == WEIR_TYPE_ARRAY && system != WEIR_JDBC_MYSQL && system != WEIR_JDBC_MARIADB) {
            type = type.parts->fields[0].type;
        }
        if (weir_type_is_nested(type.id) || type.id == WEIR_TYPE_INTERVAL_YEAR || type.id == WEIR_TYPE_INTERVAL_DAY) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is %s, which a %s table does not support; declare it as "
                                  "STRING, and convert it in the query", field->name, weir_type_text(field->type).text,
                                  weir_jdbc_system_name(system));
        }
    }
    return WEIR_OK;
}

static enum weir_rc check_driver(const char *driver, enum weir_jdbc_system system, struct weir_error *err)
{
    if (driver == NULL || system == WEIR_JDBC_UNKNOWN || (strcasestr(driver, "postgresql") != NULL) == (system == WEIR_JDBC_POSTGRESQL)) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_INVALID, "option \"driver\": %s is not for a %s URL; remove the option", driver,
                          weir_jdbc_system_name(system));
}

static enum weir_rc jdbc_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    const char *url_text = weir_table_option(table, "url");
    const char *name_text = weir_table_option(table, WEIR_JDBC_OPTION_DATABASE) == NULL ? weir_table_option(table, "table-name") : NULL;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jdbc_url url = {0};
    struct weir_jdbc_name name;
    struct weir_jdbc_partitions partitions;
    bool is_valid = (url_text == NULL || weir_jdbc_url_parse(url_text, NULL, arena, &url, err) == WEIR_OK) &&
                    (name_text == NULL || weir_jdbc_name_parse(name_text, arena, &name, err) == WEIR_OK) &&
                    check_driver(weir_table_option(table, "driver"), url.system, err) == WEIR_OK &&
                    check_types(weir_table_physical(table), url.system, err) == WEIR_OK &&
                    ((roles & WEIR_ROLE_SOURCE) == 0 || weir_jdbc_partitions_read(table, &partitions, err) == WEIR_OK);
    weir_arena_destroy(arena);
    return is_valid ? WEIR_OK : err->rc;
}

static struct weir_table_facts jdbc_facts(const struct weir_table_spec *table)
{
    static const char postgres[] = "jdbc:postgresql:", mysql[] = "jdbc:mysql:", mariadb[] = "jdbc:mariadb:";
    const char *url = weir_table_option(table, "url");
    url = url != NULL ? url : "";
    return (struct weir_table_facts){.has_end = true, .can_read_again = true, .answers_queries = true, .upserts_partially = true,
                                     .checks_constraints = true, .can_be_rewound = true, .can_be_rewritten = table->nprimary_key > 0,
                                     .refuses_nul = strncmp(url, postgres, strlen(postgres)) == 0,
                                     .refuses_nan = strncmp(url, mysql, strlen(mysql)) == 0 || strncmp(url, mariadb, strlen(mariadb)) == 0};
}

static uint32_t put_place(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options)
{
    (void)arena;
    out_options[0] = (struct weir_option){.key = WEIR_JDBC_OPTION_DATABASE, .value = place.database};
    out_options[1] = (struct weir_option){.key = "table-name", .value = place.table};
    return place.table != NULL ? 2 : 1;
}

static enum weir_rc check_catalog(const struct weir_table_spec *catalog, struct weir_error *err)
{
    const char *text = weir_table_option(catalog, "url");
    if (text == NULL) {
        return weir_error_set(err, WEIR_INVALID, "it needs the option 'base-url', such as jdbc:postgresql://db1:5432");
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jdbc_url url;
    bool is_valid = weir_jdbc_url_parse(text, NULL, arena, &url, err) == WEIR_OK &&
                    check_driver(weir_table_option(catalog, "driver"), url.system, err) == WEIR_OK;
    weir_arena_destroy(arena);
    return is_valid ? WEIR_OK : err->rc;
}

static const struct weir_catalog_hooks jdbc_catalog = {
    .put_place = put_place, .catalog_key = "base-url", .table_key = "url", .check = check_catalog, .makes_tables = true};

static bool lacks_dialect(const struct weir_sql_options *given)
{
    static const char *const known[] = {"jdbc:postgresql:", "jdbc:mysql:", "jdbc:mariadb:"};
    const struct weir_sql_option *url = weir_table_edit_option(*given, "url");
    bool is_lacked = url != NULL && strncmp(url->value.text, "jdbc:", strlen("jdbc:")) == 0;
    for (size_t i = 0; is_lacked && i < sizeof(known) / sizeof(known[0]); i++) {
        is_lacked = strncmp(url->value.text, known[i], strlen(known[i])) != 0;
    }
    return is_lacked;
}

WEIR_TABLE_HOOKS(JDBC) = {.lacks_system = lacks_dialect, .check = jdbc_table_check, .facts = jdbc_facts, .catalog = &jdbc_catalog};
