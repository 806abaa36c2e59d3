#include "taskmanager/connectors/redis/table/redis_table.h"

#include "common/catalog/table_hooks.h"
#include "taskmanager/connectors/redis/table/redis_flink.h"

static bool is_key(const struct weir_table_spec *table, uint32_t column)
{
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        if (table->primary_key[i] == column) {
            return true;
        }
    }
    return false;
}

static enum weir_rc read_columns(const struct weir_table_spec *table, struct weir_redis_options *options, struct weir_error *err)
{
    uint32_t count = weir_schema_count(table->schema);
    if (table->nprimary_key == 0) {
        return weir_error_set(err, WEIR_INVALID, "connector \"redis\" needs a PRIMARY KEY, whose values make the keys");
    }
    if (options->value == WEIR_REDIS_COLUMN && count != table->nprimary_key + 1) {
        return weir_error_set(err, WEIR_INVALID, "value.type \"string\" without a format holds one column, but the table has %u "
                              "beside its PRIMARY KEY; set a format, such as json", count - table->nprimary_key);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_field *field = weir_schema_field(table->schema, i);
        if (weir_type_is_nested(field->type.id) && (options->value != WEIR_REDIS_RECORD || is_key(table, i))) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is %s, which needs a format such as json, and cannot be part "
                                  "of the PRIMARY KEY", field->name, weir_type_text(field->type).text);
        }
        options->column = is_key(table, i) ? options->column : i;
    }
    return WEIR_OK;
}

enum weir_rc weir_redis_options_read(const struct weir_table_spec *table, struct weir_redis_options *out_options,
                                     struct weir_error *err)
{
    static const struct weir_url_scheme schemes[] = {{"redis", 6379, false}, {"rediss", 6379, true}, {0}};
    *out_options = (struct weir_redis_options){.prefix = weir_connector_option(table, "key.prefix")};
    if (weir_server_url_parse(weir_connector_option(table, "url"), schemes, &out_options->url, err) != WEIR_OK ||
        weir_connector_number(table, "ttl", &out_options->ttl_ms, err) != WEIR_OK) {
        return err->rc;
    }
    if (out_options->url.path[strspn(out_options->url.path, "0123456789")] != '\0') {
        return weir_error_set(err, WEIR_INVALID, "option \"url\": only a database's number may follow the host, as in redis://cache/2");
    }
    if (table->format != NULL && weir_connector_option_is(table, "value.type", "hash")) {
        return weir_error_set(err, WEIR_INVALID, "value.type \"hash\" takes no format; remove one of the two options");
    }
    out_options->value = table->format != NULL                                     ? WEIR_REDIS_RECORD
                         : weir_connector_option_is(table, "value.type", "string") ? WEIR_REDIS_COLUMN
                                                                                   : WEIR_REDIS_HASH;
    return read_columns(table, out_options, err);
}

static enum weir_rc redis_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    struct weir_redis_options options;
    enum weir_rc rc = weir_redis_options_read(table, &options, err);
    bool has_certificates = weir_table_option(table, "ssl.truststore.location") != NULL ||
                            weir_table_option(table, "ssl.keystore.location") != NULL;
    if (rc == WEIR_OK && has_certificates && !options.url.tls) {
        return weir_error_set(err, WEIR_INVALID, "the options \"ssl.*\" need a url that begins with rediss://");
    }
    return rc;
}

static struct weir_table_facts redis_facts(const struct weir_table_spec *table)
{
    int64_t ttl_ms = 0;
    struct weir_error err;
    return (struct weir_table_facts){.expiry_ms = weir_connector_number(table, "ttl", &ttl_ms, &err) == WEIR_OK ? ttl_ms : 0};
}

WEIR_TABLE_HOOKS(REDIS) = {.check = redis_table_check, .facts = redis_facts,
                           .keys_by_first_column = weir__redis_keys_by_first_column, .translate = weir__redis_translate};
