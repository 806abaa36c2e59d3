#include "taskmanager/connectors/iceberg/table/iceberg_catalog_type.h"

#include "common/base/buf.h"
#include "common/catalog/secret.h"

#include <strings.h>

#define JDBC_PREFIX "jdbc."

static const struct {
    const char *name, *class_name;
} types[ICE_CATALOG_NONE] = {
    [ICE_CATALOG_REST] = {"rest", "org.apache.iceberg.rest.RESTCatalog"},
    [ICE_CATALOG_FOLDER] = {"hadoop", "org.apache.iceberg.hadoop.HadoopCatalog"},
    [ICE_CATALOG_JDBC] = {"jdbc", "org.apache.iceberg.jdbc.JdbcCatalog"},
    [ICE_CATALOG_GLUE] = {"glue", "org.apache.iceberg.aws.glue.GlueCatalog"},
    [ICE_CATALOG_NESSIE] = {"nessie", "org.apache.iceberg.nessie.NessieCatalog"},
};

enum ice_catalog_type weir_iceberg_catalog_type_named(const char *text)
{
    for (int i = 0; text != NULL && i < ICE_CATALOG_NONE; i++) {
        if (strcasecmp(text, types[i].name) == 0 || strcmp(text, types[i].class_name) == 0) {
            return (enum ice_catalog_type)i;
        }
    }
    return ICE_CATALOG_NONE;
}

enum ice_catalog_type weir_iceberg_catalog_type(const struct weir_table_spec *table)
{
    const char *name = weir_table_option(table, "catalog-type");
    return weir_iceberg_catalog_type_named(name != NULL ? name : weir_table_option(table, "catalog-impl"));
}

enum weir_rc weir_iceberg_catalog_type_check(struct weir_option *option, struct weir_error *err)
{
    enum ice_catalog_type type = weir_iceberg_catalog_type_named(option->value);
    if (type != ICE_CATALOG_NONE) {
        option->value = strcmp(option->key, "catalog-type") == 0 ? types[type].name : option->value;
        return WEIR_OK;
    }
    if (strcasecmp(option->value, "hive") == 0 || strcmp(option->value, "org.apache.iceberg.hive.HiveCatalog") == 0) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"%s\": Hive Metastore is not supported. Use the catalog-type rest with an Iceberg REST server in "
                              "front of the metastore, such as Apache Gravitino, or register the tables in a jdbc catalog",
                              option->key);
    }
    if (strcasestr(option->value, "s3tables") != NULL) {
        return weir_error_set(
            err, WEIR_INVALID,
            "option \"%s\": for S3 Tables, set catalog-type to rest, uri to https://s3tables.REGION.amazonaws.com/iceberg, "
            "rest.auth.type to sigv4, rest.signing-name to s3tables, and rest.signing-region",
            option->key);
    }
    return weir_error_set(
        err, WEIR_INVALID,
        "option \"%s\": \"%.100s\" is not supported; expected rest, hadoop, jdbc, glue or nessie, or Iceberg's class for one of them",
        option->key, option->value);
}

/* --- addresses --- */

const char *weir_iceberg_signing_region(const struct weir_table_spec *table)
{
    const char *region = weir_table_option(table, "rest.signing-region");
    return region == NULL && weir_iceberg_catalog_type(table) == ICE_CATALOG_GLUE ? weir_table_option(table, "s3.region") : region;
}

static struct weir_slice without_ending(struct weir_slice text, const char *ending)
{
    size_t len = strlen(ending);
    return text.len >= len && memcmp(text.data + text.len - len, ending, len) == 0 ? weir_slice(text.data, text.len - len) : text;
}

const char *weir_iceberg_rest_uri(enum ice_catalog_type type, const char *address, const char *region, const char *ref,
                                  struct weir_arena *arena)
{
    if (type == ICE_CATALOG_GLUE && address == NULL) {
        return weir_arena_fmt(arena, "https://glue.%s.amazonaws.com%s/iceberg", region,
                              strncmp(region, "cn-", strlen("cn-")) == 0 ? ".cn" : "");
    }
    struct weir_slice uri = without_ending(weir_slice_str(address), "/");
    if (type == ICE_CATALOG_REST) {
        return weir_arena_strndup(arena, uri.data, uri.len);
    }
    uri = without_ending(without_ending(without_ending(uri, "/api/v1"), "/api/v2"), "/iceberg");
    return weir_arena_fmt(arena, "%.*s/iceberg%s%s", WEIR_SLICE_ARG(uri), ref != NULL ? "/" : "", ref != NULL ? ref : "");
}

/* The URL's parser decodes a value unless it has a reference to a secret. */
static void put_parameter(const struct weir_option *option, struct weir_buf *url)
{
    bool has_list = memchr(url->data, '?', url->len) != NULL, is_literal = !weir_secret_has(option->value);
    weir_buf_put_fmt(url, "%c%s=", has_list ? '&' : '?', option->key + strlen(JDBC_PREFIX));
    for (const char *at = option->value; *at != '\0'; at++) {
        if (is_literal && strchr("%+&", *at) != NULL) {
            weir_buf_put_fmt(url, "%%%02X", (unsigned)*at);
        } else {
            weir_buf_put_u8(url, (uint8_t)*at);
        }
    }
}

enum weir_rc weir_iceberg_jdbc_url(const struct weir_table_spec *table, const struct weir_jdbc_secrets *secrets, struct weir_arena *arena,
                                   struct weir_jdbc_url *out_url, struct weir_error *err)
{
    static const char named[] = "option \"url\": ";
    const char *uri = weir_table_option(table, "uri");
    if (uri == NULL || uri[0] == '\0') {
        return weir_error_set(err, WEIR_INVALID, "the catalog-type jdbc needs the option \"uri\", such as jdbc:postgresql://db1:5432/lake");
    }
    struct weir_buf text = {0};
    weir_buf_put_str(&text, uri);
    for (uint32_t i = 0; i < table->noptions; i++) {
        if (strncmp(table->options[i].key, JDBC_PREFIX, strlen(JDBC_PREFIX)) == 0) {
            put_parameter(&table->options[i], &text);
        }
    }
    weir_buf_put_u8(&text, 0);
    struct weir_error why;
    enum weir_rc rc = weir_jdbc_url_parse((const char *)text.data, secrets, arena, out_url, &why);
    weir_buf_fini(&text);
    if (rc == WEIR_OK) {
        return WEIR_OK;
    }
    return weir_error_set(err, rc, "options \"uri\" and \"jdbc.*\": %s",
                          why.text + (strncmp(why.text, named, strlen(named)) == 0 ? strlen(named) : 0));
}
