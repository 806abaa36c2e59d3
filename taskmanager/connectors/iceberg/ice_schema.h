/*
 * The schemas of Iceberg's tables, and how they relate to the types of SQL. Pure.
 *
 * Each column and each part of a nested type is a *field* with an id. Files know a field only by its
 * id, so it can be renamed, and a new field of an old name is another one. All results lie in the
 * arena that is given.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SCHEMA_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SCHEMA_H

#include "common/base/arena.h"
#include "common/data/schema.h"

struct json_t;

enum ice_kind {
    ICE_BOOLEAN,
    ICE_INT,
    ICE_LONG,
    ICE_FLOAT,
    ICE_DOUBLE,
    ICE_DATE,
    ICE_TIME,
    ICE_TIMESTAMP,
    ICE_TIMESTAMPTZ,
    ICE_TIMESTAMP_NS,
    ICE_TIMESTAMPTZ_NS,
    ICE_STRING,
    ICE_UUID,
    ICE_BINARY,
    ICE_FIXED,
    ICE_DECIMAL,
    ICE_STRUCT,
    ICE_LIST,
    ICE_MAP,
    ICE_OTHER, /* such as variant; a job can use the table's other columns */
};

struct ice_field {
    int32_t id;
    const char *name; /* of a list's or a map's parts: "element", "key" and "value" */
    bool is_required;
    enum ice_kind kind;
    uint8_t precision, scale;
    uint32_t length;       /* of FIXED */
    const char *type_name; /* as "decimal(9, 2)" or "list" */
    struct ice_field *parts;
    uint32_t nparts;
    const char *doc;             /* may be NULL */
    const char *initial_default; /* as JSON, the value in files that lack the field; may be NULL */
    bool has_write_default;
};

struct ice_schema {
    int32_t id;
    struct ice_field *fields;
    uint32_t count;
    int32_t *key_ids; /* its identifier fields */
    uint32_t nkeys;
};

/* CORRUPT. */
enum weir_rc weir__ice_schema_parse(const struct json_t *json, struct weir_arena *arena, struct ice_schema *out_schema,
                                    struct weir_error *err) WEIR_CHECKED;

/* The caller owns the result. */
struct json_t *weir__ice_schema_json(const struct ice_schema *schema);

/* The column of that name, and the field with that id on any level. NULL: there is none. */
const struct ice_field *weir__ice_schema_column(const struct ice_schema *schema, const char *name);
const struct ice_field *weir__ice_schema_field(const struct ice_schema *schema, int32_t id);

int32_t weir__ice_schema_last_id(const struct ice_schema *schema);

/* True if a scalar field can hold the values of that type. A uuid and a FIXED hold only some strings. */
bool weir__ice_field_holds(const struct ice_field *field, struct weir_type type);

/* The kind of a new field for that type. OTHER: there is none. */
enum ice_kind weir__ice_kind_for(enum weir_type_id id);

/* The type that holds all values of the field; a uuid is a STRING. A nested one needs a scope of
 * types (type_parts.h). UNSUPPORTED, LIMIT. */
enum weir_rc weir__ice_field_type(const struct ice_field *field, struct weir_type *out_type, struct weir_error *err) WEIR_CHECKED;

/* All columns with those types. It needs no scope, and the caller unrefs the result. */
enum weir_rc weir__ice_schema_columns(const struct ice_schema *schema, struct weir_schema **out_columns, struct weir_error *err)
    WEIR_CHECKED;

/* The schema of a new table. A column is required if it is NOT NULL or in the key, which lists
 * indices of columns. UNSUPPORTED: a type. */
enum weir_rc weir__ice_schema_make(const struct weir_schema *columns, const uint32_t *key, uint32_t nkey, struct weir_arena *arena,
                                   struct ice_schema *out_schema, struct weir_error *err) WEIR_CHECKED;

/* A copy of the schema that can take all rows of these columns: it gains what it lacks as optional
 * fields with ids above `last_id`, types grow as Iceberg allows, and a required column that is
 * missing or nullable becomes optional unless it is in the key. The copy keeps the schema's id.
 * INVALID: a type cannot grow so. UNSUPPORTED. */
enum weir_rc weir__ice_schema_widen(const struct ice_schema *schema, int32_t last_id, const struct weir_schema *columns,
                                    struct weir_arena *arena, struct ice_schema *out_schema, bool *out_is_changed, struct weir_error *err)
    WEIR_CHECKED;

bool weir__ice_schema_is_key(const struct ice_schema *schema, const struct ice_field *field);

/* True if the column is a scalar, and can neither hold that type nor be widened to it. */
bool weir__ice_field_cannot_widen(const struct ice_field *column, struct weir_type type);

/* A copy of the schema in which that column is replaced by an optional one with the same name, place and doc. The new column has
 * the type and the id, so it is NULL in all existing files. */
struct ice_schema weir__ice_schema_replace(const struct ice_schema *schema, const struct ice_field *column, struct weir_type type,
                                           int32_t id, struct weir_arena *arena);

#endif
