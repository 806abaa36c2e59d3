/* For tests and the fuzzer: tables that are made in memory. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_TEST_KIT_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_TEST_KIT_H

#include "common/base/assert.h"
#include "taskmanager/connectors/iceberg/ice_change.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

/* The columns of a text such as "a INT, b STRING". The caller unrefs them. */
static inline struct weir_schema *ice_kit_columns(const char *text)
{
    char *row = weir_strfmt("ROW<%s>", text);
    struct weir_type type = {0};
    struct weir_schema *columns = NULL;
    struct weir_error err;
    bool is_valid = weir_type_parse(weir_slice_str(row), &type, &err) == WEIR_OK &&
                    weir_schema_create(type.parts->fields, type.parts->count, WEIR_NO_COLUMN, &columns, &err) == WEIR_OK;
    weir_assert(is_valid);
    weir_free(row);
    return columns;
}

/* The metadata of a new table whose first column is its key, or NULL with the reason in err. */
static inline json_t *ice_kit_metadata(const char *text, const char *partitioning, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_schema *columns = ice_kit_columns(text);
    struct ice_schema schema;
    struct ice_spec spec;
    bool is_valid = weir__ice_schema_make(columns, (const uint32_t[]){0}, 1, arena, &schema, err) == WEIR_OK &&
                    weir__ice_spec_make(&schema, NULL, 0, partitioning, arena, &spec, err) == WEIR_OK;
    json_t *metadata =
        is_valid ? weir__ice_new_table_metadata(&(struct ice_new_table){.schema = &schema, .spec = &spec}, "u", "/t", 1) : NULL;
    weir_schema_unref(columns);
    weir_arena_destroy(arena);
    return metadata;
}

static inline struct ice_table *ice_kit_parse(const json_t *metadata)
{
    struct ice_table *table = NULL;
    struct weir_error err;
    enum weir_rc rc = weir__ice_table_parse(metadata, "/t/v.json", &table, &err);
    weir_assert(rc == WEIR_OK);
    return table;
}

static inline struct ice_table *ice_kit_table(const char *text, const char *partitioning)
{
    struct weir_error err;
    json_t *metadata = ice_kit_metadata(text, partitioning, &err);
    struct ice_table *table = ice_kit_parse(metadata);
    json_decref(metadata);
    return table;
}

#endif
