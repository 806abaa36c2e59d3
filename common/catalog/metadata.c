#include "common/catalog/metadata.h"

static const struct {
    const char *connector, *key, *type;
    uint32_t roles;
} known[] = {
#define X(id, connector, key, type, roles) {connector, key, type, WEIR_ROLE_##roles},
#include "common/catalog/metadata.def"
#undef X
};

static bool belongs_to(uint32_t i, const char *connector)
{
    return strcmp(known[i].connector, strcmp(connector, "upsert-kafka") == 0 ? "kafka" : connector) == 0;
}

bool weir_metadata_is_of_format(enum weir_metadata metadata)
{
    return metadata != WEIR_METADATA_NONE && belongs_to(metadata, "debezium-json");
}

enum weir_metadata weir_metadata_find(const char *connector, const char *key)
{
    if (strcmp(connector, "kafka") == 0 && strncmp(key, "value.", strlen("value.")) == 0) {
        connector = "debezium-json";
    }
    uint32_t i = 0;
    while (i < WEIR_METADATA_NONE && !(belongs_to(i, connector) && strcmp(known[i].key, key) == 0)) {
        i++;
    }
    return (enum weir_metadata)i;
}

int32_t weir_metadata_column(const struct weir_table_spec *table, const char *key)
{
    for (uint32_t i = 0; i < weir_schema_count(weir_table_stored(table)); i++) {
        const char *metadata = weir_table_origin(table, i).metadata;
        if (metadata != NULL && strcmp(metadata, key) == 0) {
            return (int32_t)i;
        }
    }
    return WEIR_NO_COLUMN;
}

static enum weir_rc unknown_key(const char *connector, const char *key, struct weir_error *err)
{
    struct weir_buf keys = {0};
    for (uint32_t i = 0; i < WEIR_METADATA_NONE; i++) {
        if (belongs_to(i, connector)) {
            weir_buf_put_fmt(&keys, "%s%s", keys.len == 0 ? "" : ", ", known[i].key);
        }
    }
    weir_buf_put_str(&keys, keys.len == 0 ? "none" : "");
    enum weir_rc rc = weir_error_set(err, WEIR_INVALID, "connector \"%s\" has no metadata '%.80s'; it has: %.*s", connector,
                                     key, WEIR_SLICE_ARG(weir_buf_slice(&keys)));
    weir_buf_fini(&keys);
    return rc;
}

enum weir_rc weir_metadata_type(const char *connector, const char *key, enum weir_table_role role,
                                struct weir_type *out_type, struct weir_error *err)
{
    enum weir_metadata found = weir_metadata_find(connector, key);
    if (found == WEIR_METADATA_NONE) {
        return unknown_key(connector, key, err);
    }
    if ((known[found].roles & role) == 0) {
        return weir_error_set(err, WEIR_INVALID, "connector \"%s\" cannot write the metadata '%s'; declare the column VIRTUAL",
                              connector, key);
    }
    return weir_type_parse(weir_slice_str(known[found].type), out_type, err);
}
