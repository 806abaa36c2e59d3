#include "taskmanager/connectors/iceberg/ice_metadata.h"

#include "common/base/assert.h"
#include "common/data/number.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

#include <inttypes.h>
#include <stdlib.h>

enum { NEWEST_FORMAT = 3, WRITTEN_FORMAT = 2 };

/* --- looking up --- */

const char *weir__ice_pairs_get(struct ice_pairs pairs, const char *key)
{
    for (uint32_t i = 0; i < pairs.count; i++) {
        if (strcmp(pairs.items[i].key, key) == 0) {
            return pairs.items[i].value;
        }
    }
    return NULL;
}

const struct ice_schema *weir__ice_table_schema(const struct ice_table *table, int32_t id)
{
    for (uint32_t i = 0; i < table->nschemas; i++) {
        if (table->schemas[i].id == id) {
            return &table->schemas[i];
        }
    }
    return NULL;
}

const struct ice_spec *weir__ice_table_spec(const struct ice_table *table, int32_t id)
{
    for (uint32_t i = 0; i < table->nspecs; i++) {
        if (table->specs[i].id == id) {
            return &table->specs[i];
        }
    }
    return NULL;
}

static int compare_snapshots(const void *left, const void *right)
{
    const struct ice_snapshot *a = left, *b = right;
    return (a->id > b->id) - (a->id < b->id);
}

const struct ice_snapshot *weir__ice_table_snapshot(const struct ice_table *table, int64_t id)
{
    const struct ice_snapshot wanted = {.id = id};
    return table->nsnapshots == 0 ? NULL : bsearch(&wanted, table->snapshots, table->nsnapshots, sizeof(wanted), compare_snapshots);
}

const struct ice_ref *weir__ice_table_ref(const struct ice_table *table, const char *name)
{
    for (uint32_t i = 0; i < table->nrefs; i++) {
        if (strcmp(table->refs[i].name, name) == 0) {
            return &table->refs[i];
        }
    }
    return NULL;
}

const struct ice_snapshot *weir__ice_table_head(const struct ice_table *table, const char *ref_name)
{
    const struct ice_ref *ref = weir__ice_table_ref(table, ref_name);
    return ref == NULL ? NULL : weir__ice_table_snapshot(table, ref->snapshot_id);
}

const struct ice_field *weir__ice_table_field(const struct ice_table *table, int32_t id)
{
    const struct ice_field *field = weir__ice_schema_field(table->schema, id);
    for (uint32_t i = table->nschemas; field == NULL && i > 0; i--) {
        field = weir__ice_schema_field(&table->schemas[i - 1], id);
    }
    return field;
}

int64_t weir__ice_table_number(const struct ice_table *table, const char *key, int64_t otherwise)
{
    const char *text = weir__ice_pairs_get(table->properties, key);
    int64_t number = 0;
    return text != NULL && weir_i64_read(weir_slice_trim(weir_slice_str(text)), &number) == WEIR_OK ? number : otherwise;
}

static const char *without_slash(const char *path, struct weir_arena *arena)
{
    size_t len = strlen(path);
    while (len > 0 && path[len - 1] == '/') {
        len--;
    }
    return weir_arena_strndup(arena, path, len);
}

static const char *folder_of(const struct ice_table *table, const char *key, const char *usual, struct weir_arena *arena)
{
    const char *path = weir__ice_pairs_get(table->properties, key);
    return path != NULL ? without_slash(path, arena) : weir_arena_fmt(arena, "%s/%s", table->location, usual);
}

const char *weir__ice_table_data_folder(const struct ice_table *table, struct weir_arena *arena)
{
    return folder_of(table, "write.data.path", "data", arena);
}

const char *weir__ice_table_metadata_folder(const struct ice_table *table, struct weir_arena *arena)
{
    return folder_of(table, "write.metadata.path", "metadata", arena);
}

enum weir_rc weir__ice_table_check_writable(const struct ice_table *table, struct weir_error *err)
{
    if (table->format != WRITTEN_FORMAT) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the Iceberg table has format %" PRId32 ", and Weir writes only format 2; %s",
                              table->format,
                              table->format < WRITTEN_FORMAT ? "set its property format-version to 2" : "write to a new table");
    }
    if (table->is_copy) {
        return weir_error_set(err, WEIR_INVALID,
                              "the Iceberg table was copied or moved from %.200s, where a write would add and delete files; move it "
                              "back, or copy its rows with CREATE TABLE AS",
                              table->location);
    }
    if (table->is_encrypted || table->uuid[0] == '\0') {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the Iceberg table is encrypted or has no UUID, and Weir cannot write such a table");
    }
    for (const struct ice_part *part = table->spec->parts; part < table->spec->parts + table->spec->count; part++) {
        if (!weir__ice_part_is_known(part)) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "the Iceberg table is partitioned by \"%s\" (%.40s), which Weir cannot write",
                                  part->name, part->transform_name);
        }
    }
    return WEIR_OK;
}

/* --- parsing --- */

static enum weir_rc damaged(const char *what, struct weir_error *err)
{
    return weir_error_set(err, WEIR_CORRUPT, "the table's metadata is damaged: %s", what);
}

static void *array_for(struct ice_table *table, size_t count, size_t item_bytes)
{
    return weir_arena_zalloc(table->arena, (count + 1) * item_bytes);
}

struct ice_pairs weir__ice_pairs_parse(struct json_t *object, struct weir_arena *arena)
{
    struct ice_pair *items = weir_arena_alloc(arena, (json_object_size(object) + 1) * sizeof(*items));
    uint32_t count = 0;
    for (void *at = json_object_iter(object); at != NULL; at = json_object_iter_next(object, at)) {
        const char *value = json_string_value(json_object_iter_value(at));
        if (value != NULL) {
            items[count++] = (struct ice_pair){weir_arena_strdup(arena, json_object_iter_key(at)), weir_arena_strdup(arena, value)};
        }
    }
    return (struct ice_pairs){items, count};
}

/* Format 1 may have only the current schema. */
static enum weir_rc parse_schemas(const json_t *metadata, struct ice_table *table, struct weir_error *err)
{
    const json_t *listed = json_object_get(metadata, "schemas");
    bool is_listed = json_array_size(listed) > 0;
    table->nschemas = is_listed ? (uint32_t)json_array_size(listed) : 1;
    struct ice_schema *schemas = array_for(table, table->nschemas, sizeof(*schemas));
    table->schemas = schemas;
    for (uint32_t i = 0; i < table->nschemas; i++) {
        const json_t *json = is_listed ? json_array_get(listed, i) : json_object_get(metadata, "schema");
        if (weir__ice_schema_parse(json, table->arena, &schemas[i], err) != WEIR_OK) {
            return err->rc;
        }
        int32_t last_id = weir__ice_schema_last_id(&schemas[i]);
        table->last_column_id = last_id > table->last_column_id ? last_id : table->last_column_id;
    }
    table->schema = is_listed ? weir__ice_table_schema(table, ice_json_id(metadata, "current-schema-id")) : schemas;
    return table->schema != NULL ? WEIR_OK : damaged("it lacks its current schema", err);
}

/* Format 1 may have only the current spec. */
static enum weir_rc parse_specs(const json_t *metadata, struct ice_table *table, struct weir_error *err)
{
    const json_t *listed = json_object_get(metadata, "partition-specs");
    bool is_listed = json_array_size(listed) > 0;
    table->nspecs = is_listed ? (uint32_t)json_array_size(listed) : 1;
    struct ice_spec *specs = array_for(table, table->nspecs, sizeof(*specs));
    table->specs = specs;
    for (uint32_t i = 0; i < table->nspecs; i++) {
        const json_t *json = json_array_get(listed, i);
        const json_t *parts = is_listed ? json_object_get(json, "fields") : json_object_get(metadata, "partition-spec");
        if (weir__ice_spec_parse(parts, is_listed ? ice_json_id(json, "spec-id") : 0, table->arena, &specs[i], err) != WEIR_OK) {
            return err->rc;
        }
        for (uint32_t k = 0; k < specs[i].count; k++) {
            specs[i].parts[k].source = weir__ice_table_field(table, specs[i].parts[k].source_id);
        }
    }
    table->spec = is_listed ? weir__ice_table_spec(table, ice_json_id(metadata, "default-spec-id")) : specs;
    return table->spec != NULL ? WEIR_OK : damaged("it lacks its default partition spec", err);
}

static void parse_sort_orders(const json_t *metadata, struct ice_table *table)
{
    const json_t *orders = json_object_get(metadata, "sort-orders");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(orders); i++) {
        count += json_array_size(json_object_get(json_array_get(orders, i), "fields"));
    }
    int32_t *ids = array_for(table, count, sizeof(*ids));
    for (size_t i = 0; i < json_array_size(orders); i++) {
        const json_t *fields = json_object_get(json_array_get(orders, i), "fields");
        for (size_t k = 0; k < json_array_size(fields); k++) {
            ids[table->nsorted++] = ice_json_id(json_array_get(fields, k), "source-id");
        }
    }
    table->sorted_ids = ids;
}

static enum weir_rc parse_snapshots(const json_t *metadata, struct ice_table *table, struct weir_error *err)
{
    const json_t *listed = json_object_get(metadata, "snapshots");
    struct ice_snapshot *snapshots = array_for(table, json_array_size(listed), sizeof(*snapshots));
    table->snapshots = snapshots;
    for (; table->nsnapshots < json_array_size(listed); table->nsnapshots++) {
        const json_t *json = json_array_get(listed, table->nsnapshots);
        snapshots[table->nsnapshots] =
            (struct ice_snapshot){.id = ice_json_number(json, "snapshot-id", ICE_NO_SNAPSHOT),
                                  .parent_id = ice_json_number(json, "parent-snapshot-id", ICE_NO_SNAPSHOT),
                                  .sequence = ice_json_number(json, "sequence-number", 0),
                                  .timestamp_ms = ice_json_number(json, "timestamp-ms", 0),
                                  .schema_id = ice_json_id(json, "schema-id"),
                                  .manifest_list = ice_json_copy(json, "manifest-list", table->arena),
                                  .summary = weir__ice_pairs_parse(json_object_get(json, "summary"), table->arena)};
        if (snapshots[table->nsnapshots].id == ICE_NO_SNAPSHOT) {
            return damaged("a snapshot has no id", err);
        }
    }
    qsort(snapshots, table->nsnapshots, sizeof(*snapshots), compare_snapshots);
    const json_t *log = json_object_get(metadata, "snapshot-log");
    struct ice_moment *history = array_for(table, json_array_size(log), sizeof(*history));
    table->history = history;
    for (; table->nhistory < json_array_size(log); table->nhistory++) {
        const json_t *json = json_array_get(log, table->nhistory);
        history[table->nhistory] = (struct ice_moment){ice_json_number(json, "timestamp-ms", 0), ice_json_number(json, "snapshot-id", -1)};
    }
    return WEIR_OK;
}

static void parse_older_paths(const json_t *metadata, struct ice_table *table)
{
    const json_t *log = json_object_get(metadata, "metadata-log");
    const char **paths = array_for(table, json_array_size(log), sizeof(*paths));
    table->older_paths = paths;
    for (size_t i = 0; i < json_array_size(log); i++) {
        paths[table->nolder] = ice_json_copy(json_array_get(log, i), "metadata-file", table->arena);
        table->nolder += paths[table->nolder] != NULL;
    }
}

/* Old tables name only the snapshot of their main branch. */
static enum weir_rc parse_refs(const json_t *metadata, struct ice_table *table, struct weir_error *err)
{
    json_t *listed = json_object_get(metadata, "refs");
    struct ice_ref *refs = array_for(table, json_object_size(listed), sizeof(*refs));
    table->refs = refs;
    for (void *at = json_object_iter(listed); at != NULL; at = json_object_iter_next(listed, at)) {
        const json_t *json = json_object_iter_value(at);
        refs[table->nrefs++] = (struct ice_ref){.name = weir_arena_strdup(table->arena, json_object_iter_key(at)),
                                                .snapshot_id = ice_json_number(json, "snapshot-id", ICE_NO_SNAPSHOT),
                                                .is_tag = strcmp(ice_json_text(json, "type", ""), "tag") == 0,
                                                .snapshots_min = ice_json_number(json, "min-snapshots-to-keep", 0),
                                                .snapshot_age_ms_max = ice_json_number(json, "max-snapshot-age-ms", 0),
                                                .age_ms_max = ice_json_number(json, "max-ref-age-ms", 0)};
    }
    int64_t current = ice_json_number(metadata, "current-snapshot-id", ICE_NO_SNAPSHOT);
    if (current != ICE_NO_SNAPSHOT && weir__ice_table_ref(table, ICE_MAIN_BRANCH) == NULL) {
        refs[table->nrefs++] = (struct ice_ref){.name = ICE_MAIN_BRANCH, .snapshot_id = current};
    }
    for (uint32_t i = 0; i < table->nrefs; i++) {
        if (weir__ice_table_snapshot(table, refs[i].snapshot_id) == NULL) {
            return damaged("a branch or a tag names a snapshot that it lacks", err);
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_table_parse(const struct json_t *metadata, const char *metadata_path, struct ice_table **out_table,
                                   struct weir_error *err)
{
    int32_t format = ice_json_id(metadata, "format-version");
    const char *location = ice_json_text(metadata, "location", NULL);
    if (format > NEWEST_FORMAT) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the table has Iceberg's format %" PRId32 ", and Weir reads the formats 1 to 3",
                              format);
    }
    if (format < 1 || location == NULL) {
        return damaged("expected JSON with a format-version and a location", err);
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_table *table = weir_arena_alloc(arena, sizeof(*table));
    *table = (struct ice_table){.arena = arena,
                                .format = format,
                                .uuid = weir_arena_strdup(arena, ice_json_text(metadata, "table-uuid", "")),
                                .location = without_slash(location, arena),
                                .metadata_path = weir_arena_strdup(arena, metadata_path),
                                .last_sequence = ice_json_number(metadata, "last-sequence-number", 0),
                                .updated_ms = ice_json_number(metadata, "last-updated-ms", 0),
                                .last_column_id = ice_json_id(metadata, "last-column-id"),
                                .properties = weir__ice_pairs_parse(json_object_get(metadata, "properties"), arena)};
    table->is_encrypted = json_array_size(json_object_get(metadata, "encryption-keys")) > 0 ||
                          weir__ice_pairs_get(table->properties, "encryption.key-id") != NULL;
    if (parse_schemas(metadata, table, err) != WEIR_OK || parse_specs(metadata, table, err) != WEIR_OK ||
        parse_snapshots(metadata, table, err) != WEIR_OK || parse_refs(metadata, table, err) != WEIR_OK) {
        weir_arena_destroy(arena);
        return err->rc;
    }
    weir_assert(table->schema != NULL && table->spec != NULL);
    parse_older_paths(metadata, table);
    parse_sort_orders(metadata, table);
    *out_table = table;
    return WEIR_OK;
}

bool weir__ice_table_needs_field(const struct ice_table *table, int32_t id)
{
    bool is_needed = false;
    for (const struct ice_spec *spec = table->specs; spec < table->specs + table->nspecs; spec++) {
        for (uint32_t i = 0; i < spec->count; i++) {
            is_needed |= spec->parts[i].source_id == id;
        }
    }
    for (uint32_t i = 0; i < table->nsorted; i++) {
        is_needed |= table->sorted_ids[i] == id;
    }
    return is_needed;
}

void weir__ice_table_destroy(struct ice_table *table)
{
    if (table != NULL) {
        weir_arena_destroy(table->arena);
    }
}
