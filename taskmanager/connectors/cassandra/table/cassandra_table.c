#include "taskmanager/connectors/cassandra/table/cassandra_table.h"

#include "common/base/mem.h"
#include "common/catalog/table_hooks.h"

static bool parse_host(struct weir_slice text, struct weir_server_url *out_host)
{
    static const struct weir_url_scheme schemes[] = {{"cql", 9042, false}, {0}};
    struct weir_error ignored;
    char *url = weir_strfmt("cql://%.*s", WEIR_SLICE_ARG(text));
    bool is_valid = weir_server_url_parse(url, schemes, out_host, &ignored) == WEIR_OK && out_host->path[0] == '\0';
    out_host->path = "";
    weir_free(url);
    return is_valid;
}

enum weir_rc weir_cassandra_host(const struct weir_table_spec *table, uint32_t turn, struct weir_server_url *out_host,
                                 struct weir_error *err)
{
    struct weir_slice all = weir_slice_str(weir_connector_option(table, "hosts")), host;
    uint32_t count = 0;
    bool is_valid = true;
    for (struct weir_slice rest = all; weir_option_next_column(&rest, &host); count++) {
        is_valid &= parse_host(host, out_host);
    }
    if (!is_valid || count == 0) {
        return weir_error_set(err, WEIR_INVALID, "option \"hosts\": expected hosts with \";\" between them, like a:9042;b:9042");
    }
    for (uint32_t i = 0; i <= turn % count && weir_option_next_column(&all, &host); i++) {
        (void)parse_host(host, out_host);
    }
    out_host->tls = weir_connector_flag(table, "ssl");
    return WEIR_OK;
}

static enum weir_rc cassandra_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    struct weir_server_url host = {0};
    if (weir_cassandra_host(table, 0, &host, err) != WEIR_OK) {
        return err->rc;
    }
    if ((roles & WEIR_ROLE_SINK) != 0 && table->nprimary_key == 0) {
        return weir_error_set(err, WEIR_INVALID, "connector \"cassandra\" needs a PRIMARY KEY: the partition key and the "
                              "clustering columns of the server's table");
    }
    if ((weir_table_option(table, "username") == NULL) != (weir_table_option(table, "password") == NULL)) {
        return weir_error_set(err, WEIR_INVALID, "set both \"username\" and \"password\", or neither");
    }
    if (!host.tls && (weir_table_option(table, "ssl.truststore.location") != NULL ||
                      weir_table_option(table, "ssl.keystore.location") != NULL)) {
        return weir_error_set(err, WEIR_INVALID, "the options \"ssl.*\" need 'ssl' = 'true'");
    }
    return WEIR_OK;
}

static struct weir_table_facts cassandra_facts(const struct weir_table_spec *table)
{
    (void)table;
    return (struct weir_table_facts){.upserts_partially = true, .expiry_ms = INT64_MAX /* default_time_to_live */};
}

WEIR_TABLE_HOOKS(CASSANDRA) = {.check = cassandra_table_check, .facts = cassandra_facts};
