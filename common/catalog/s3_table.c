#include "common/catalog/s3_table.h"

#include "common/catalog/connector_desc.h"
#include "common/catalog/secret.h"

#include <stdio.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

enum { HOST_BYTES = 256, REGION_BYTES = 63 };

static bool begins_with(const char *text, const char *front)
{
    return strncmp(text, front, strlen(front)) == 0;
}

bool weir_s3_names_path(const char *path)
{
    return begins_with(path, "s3://") || begins_with(path, "s3a://") || begins_with(path, "s3p://");
}

bool weir_s3_holds_table(const struct weir_table_spec *table)
{
    const char *path = weir_table_option(table, "path");
    return strcmp(table->connector, "filesystem") == 0 && path != NULL && weir_s3_names_path(path);
}

static enum weir_rc read_path(const char *path, struct weir_s3_place *place, struct weir_error *err)
{
    const char *bucket = path + strcspn(path, ":") + strlen("://");
    size_t len = strcspn(bucket, "/");
    const char *key = bucket + len + (bucket[len] == '/');
    if (len == 0 || len > WEIR_S3_BUCKET_MAX || strspn(bucket, NAME_CHARACTERS) != len || bucket[0] == '.') {
        return weir_error_set(err, WEIR_INVALID, "option \"path\": expected s3://BUCKET/FOLDER; a server belongs into "
                              "s3.endpoint, and a login into s3.access-key and s3.secret-key");
    }
    char folder[WEIR_S3_KEY_MAX + 2];
    int needed = snprintf(folder, sizeof(folder), "/%s%s", key, *key == '\0' || key[strlen(key) - 1] == '/' ? "" : "/");
    if (needed >= (int)sizeof(folder) || strstr(folder, "//") != NULL || strstr(folder, "/./") != NULL ||
        strstr(folder, "/../") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "option \"path\": expected fewer than %d bytes behind the bucket, and no "
                              "folder that is called \"\", \".\" or \"..\"", WEIR_S3_KEY_MAX);
    }
    (void)snprintf(place->bucket, sizeof(place->bucket), "%.*s", (int)len, bucket);
    memcpy(place->prefix, folder + 1, (size_t)needed);
    return WEIR_OK;
}

static enum weir_rc read_url(const struct weir_table_spec *table, struct weir_s3_place *place, struct weir_error *err)
{
    const char *endpoint = weir_table_option(table, "s3.endpoint");
    const char *scheme = endpoint != NULL && begins_with(endpoint, "http://") ? "http://" : "https://";
    char host[HOST_BYTES];
    if (endpoint == NULL) {
        (void)snprintf(host, sizeof(host), "s3.%s.amazonaws.com", place->region);
    } else {
        const char *given = endpoint + (begins_with(endpoint, scheme) ? strlen(scheme) : 0);
        size_t len = strspn(given, NAME_CHARACTERS ":[]");
        if (len == 0 || len >= sizeof(host) || (given[len] != '\0' && strcmp(given + len, "/") != 0)) {
            return weir_error_set(err, WEIR_INVALID, "option \"s3.endpoint\": expected http://HOST:PORT or https://HOST, "
                                  "without a login or a bucket");
        }
        (void)snprintf(host, sizeof(host), "%.*s", (int)len, given);
    }
    /* Amazon's certificates do not cover the host name of a bucket with a dot. */
    bool by_path = weir_table_option(table, "s3.path.style.access") != NULL
                       ? weir_connector_flag(table, "s3.path.style.access")
                       : endpoint != NULL || strchr(place->bucket, '.') != NULL;
    if (by_path) {
        (void)snprintf(place->url, sizeof(place->url), "%s%s/%s", scheme, host, place->bucket);
    } else {
        (void)snprintf(place->url, sizeof(place->url), "%s%s.%s", scheme, place->bucket, host);
    }
    return WEIR_OK;
}

enum weir_rc weir_s3_place_read(const struct weir_table_spec *table, struct weir_s3_place *out_place, struct weir_error *err)
{
    const char *region = weir_table_option(table, "s3.region");
    struct weir_s3_place place = {.region = region != NULL ? region : "us-east-1"};
    if (region == NULL && weir_table_option(table, "s3.endpoint") == NULL) {
        return weir_error_set(err, WEIR_INVALID, "option \"path\" begins with s3:, so the table needs s3.region for a bucket "
                              "at Amazon, or s3.endpoint for another server");
    }
    if (place.region[strspn(place.region, NAME_CHARACTERS)] != '\0' || strlen(place.region) > REGION_BYTES) {
        return weir_error_set(err, WEIR_INVALID, "option \"s3.region\": expected a name such as eu-west-1");
    }
    if (read_path(weir_table_option(table, "path"), &place, err) != WEIR_OK || read_url(table, &place, err) != WEIR_OK) {
        return err->rc;
    }
    *out_place = place;
    return WEIR_OK;
}

enum weir_rc weir__s3_table_check(const struct weir_table_spec *table, struct weir_error *err)
{
    for (uint32_t i = 0; !weir_s3_holds_table(table) && i < table->noptions; i++) {
        if (begins_with(table->options[i].key, "s3.") || begins_with(table->options[i].key, "http.")) {
            return weir_error_set(err, WEIR_INVALID, "option \"%s\" needs a path that begins with s3://", table->options[i].key);
        }
    }
    const char *access_key = weir_table_option(table, "s3.access-key");
    bool has_secret = weir_table_option(table, "s3.secret-key") != NULL;
    if ((access_key != NULL) != has_secret || (!has_secret && weir_table_option(table, "s3.session-token") != NULL)) {
        return weir_error_set(err, WEIR_INVALID, "a login needs both s3.access-key and s3.secret-key");
    }
    if (access_key != NULL && weir_secret_check(access_key, err) != WEIR_OK) {
        return weir_error_prefix(err, "option \"s3.access-key\"");
    }
    struct weir_s3_place place;
    return weir_s3_holds_table(table) ? weir_s3_place_read(table, &place, err) : WEIR_OK;
}
