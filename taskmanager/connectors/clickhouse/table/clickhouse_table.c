#include "taskmanager/connectors/clickhouse/table/clickhouse_table.h"

#include "common/catalog/catalog_hooks.h"
#include "common/catalog/groups/http_table.h"
#include "common/catalog/table_hooks.h"

enum { HTTP_PORT = 8123, HTTPS_PORT = 8443 };

/* Flink's connector and the JDBC driver have schemes of their own for the same port. */
static const struct weir_url_scheme schemes[] = {
    {"http", HTTP_PORT, false},          {"https", HTTPS_PORT, true},
    {"clickhouse", HTTP_PORT, false},    {"jdbc:clickhouse", HTTP_PORT, false},
    {"jdbc:ch", HTTP_PORT, false},       {"jdbc:clickhouse:https", HTTPS_PORT, true},
    {"jdbc:ch:https", HTTPS_PORT, true}, {0},
};

enum weir_rc weir_clickhouse_url(const struct weir_table_spec *table, struct weir_server_url *out_url, struct weir_error *err)
{
    struct weir_server_url url;
    if (weir_server_url_parse(weir_connector_option(table, "url"), schemes, &url, err) != WEIR_OK) {
        return err->rc;
    }
    if (strpbrk(url.path, "/?#%") != NULL || strpbrk(url.host, "#\\") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "option \"url\": only the name of a database may follow the host and port");
    }
    const char *database = weir_table_option(table, "database-name");
    url.path = database != NULL ? database : url.path[0] != '\0' ? url.path : "default";
    *out_url = url;
    return WEIR_OK;
}

static enum weir_rc check_server(const struct weir_table_spec *table, struct weir_error *err)
{
    struct weir_server_url url;
    if (weir_table_option(table, "url") == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the option \"url\" is missing; expected one like http://localhost:8123");
    }
    if (weir_clickhouse_url(table, &url, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_http_headers_check(table, "http.header.", err);
}

static enum weir_rc check_table(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    return check_server(table, err);
}

static uint32_t put_place(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options)
{
    out_options[0] = (struct weir_option){.key = "database-name", .value = weir_arena_strdup(arena, place.database)};
    if (place.table == NULL) {
        return 1;
    }
    out_options[1] = (struct weir_option){.key = "table-name", .value = weir_arena_strdup(arena, place.table)};
    return 2;
}

static const struct weir_catalog_hooks catalog = {
    .put_place = put_place, .default_database = "default", .check = check_server, .makes_tables = true};

WEIR_TABLE_HOOKS(CLICKHOUSE) = {.check = check_table, .catalog = &catalog};
