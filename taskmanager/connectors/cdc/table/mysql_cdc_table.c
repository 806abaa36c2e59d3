#include "taskmanager/connectors/cdc/table/mysql_cdc_table.h"

#include "common/catalog/secret.h"
#include "common/expr/scan.h"
#include "common/expr/zone.h"
#include "taskmanager/connectors/cdc/table/cdc_catalog_hooks.h"
#include "taskmanager/connectors/cdc/table/cdc_table.h"

uint32_t weir_mysql_cdc_server_id(const struct weir_table_spec *table)
{
    const char *option = weir_table_option(table, "server-id");
    struct weir_slice text = weir_slice_str(option != NULL ? option : "");
    int64_t first = weir__scan_number(&text, 10);
    int64_t last = weir__scan_word(&text, "-") ? weir__scan_number(&text, 10) : first;
    return text.len == 0 && first > 0 && first <= last && last <= UINT32_MAX ? (uint32_t)first : 0;
}

static void put_escaped(struct weir_buf *url, const char *text)
{
    for (; *text != '\0'; text++) {
        if (isalnum((uint8_t)*text)) {
            weir_buf_put_u8(url, (uint8_t)*text);
        } else {
            weir_buf_put_fmt(url, "%%%02X", (uint8_t)*text);
        }
    }
}

enum weir_rc weir_mysql_cdc_properties(const struct weir_table_spec *table, const struct weir_jdbc_secrets *secrets,
                                       struct weir_arena *arena, struct weir_jdbc_url *out_url, struct weir_error *err)
{
    static const char prefix[] = "jdbc.properties.", of_url[] = "option \"url\": ";
    struct weir_buf url = {0};
    weir_buf_put_str(&url, "jdbc:mysql://localhost/?");
    for (const struct weir_option *option = table->options; option < table->options + table->noptions; option++) {
        if (strncmp(option->key, prefix, strlen(prefix)) == 0) {
            put_escaped(&url, option->key + strlen(prefix));
            weir_buf_put_u8(&url, '=');
            (weir_secret_whole(option->value) ? weir_buf_put_str : put_escaped)(&url, option->value);
            weir_buf_put_u8(&url, '&');
        }
    }
    weir_buf_put_u8(&url, 0);
    struct weir_error why;
    enum weir_rc rc = weir_jdbc_url_parse((const char *)url.data, secrets, arena, out_url, &why);
    weir_buf_fini(&url);
    if (rc != WEIR_OK) {
        return weir_error_set(err, rc, "options \"%s*\": %s", prefix,
                              why.text + (strncmp(why.text, of_url, strlen(of_url)) == 0 ? strlen(of_url) : 0));
    }
    const char *zone = weir_table_option(table, "server-time-zone");
    out_url->time_zone = zone != NULL ? zone : out_url->time_zone;
    return WEIR_OK;
}

static enum weir_rc check_connection(const struct weir_table_spec *table, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *name = weir_table_option(table, "server-time-zone");
    const struct weir_zone *zone = NULL;
    struct weir_jdbc_url url;
    enum weir_rc rc = weir_mysql_cdc_properties(table, NULL, arena, &url, err);
    if (rc == WEIR_OK && name != NULL && weir_zone_load(weir_slice_str(name), arena, &zone, err) != WEIR_OK) {
        rc = weir_error_prefix(err, "option \"server-time-zone\"");
    }
    weir_arena_destroy(arena);
    return rc;
}

static enum weir_rc mysql_cdc_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    if (weir_table_option(table, "server-id") != NULL && weir_mysql_cdc_server_id(table) == 0) {
        return weir_error_set(err, WEIR_INVALID, "option \"server-id\": expected a number above 0, or a range such as 5400-5404");
    }
    bool has_file = weir_table_option(table, WEIR_MYSQL_CDC_FILE) != NULL;
    int places = has_file + (weir_table_option(table, WEIR_MYSQL_CDC_GTID_SET) != NULL);
    if (places != weir_connector_option_is(table, "scan.startup.mode", "specific-offset") ||
        (!has_file && weir_table_option(table, WEIR_MYSQL_CDC_POS) != NULL)) {
        return weir_error_set(err, WEIR_INVALID,
                              "'scan.startup.mode' = 'specific-offset' and a place need each other; give either the option "
                              "\"" WEIR_MYSQL_CDC_GTID_SET "\", or \"" WEIR_MYSQL_CDC_FILE "\" and \"" WEIR_MYSQL_CDC_POS "\"");
    }
    if (weir_connector_option_is(table, "scan.startup.mode", "timestamp") != (weir_table_option(table, WEIR_MYSQL_CDC_TIME) != NULL)) {
        return weir_error_set(err, WEIR_INVALID,
                              "'scan.startup.mode' = 'timestamp' and the option \"" WEIR_MYSQL_CDC_TIME "\" need each other");
    }
    return check_connection(table, err) == WEIR_OK ? weir_cdc_table_check(table, false, err) : err->rc;
}

static struct weir_table_facts mysql_cdc_facts(const struct weir_table_spec *table)
{
    return weir_cdc_table_facts(table, (struct weir_table_facts){.log_options = WEIR_CDC_LOG_OPTIONS
                                                                 ";server-time-zone;" WEIR_MYSQL_CDC_GTID_SET ";" WEIR_MYSQL_CDC_FILE
                                                                 ";" WEIR_MYSQL_CDC_POS ";" WEIR_MYSQL_CDC_TIME,
                                                                 .member_options = WEIR_CDC_MEMBER_OPTIONS ";scan.on-cascade",
                                                                 .exclusive_option = "server-id"});
}

WEIR_TABLE_HOOKS(MYSQL_CDC) = {.check = mysql_cdc_check,
                               .facts = mysql_cdc_facts,
                               .metadata = weir_cdc_metadata_keys,
                               .why_unused = weir_cdc_why_unused,
                               .catalog = &weir_cdc_mysql_catalog};
