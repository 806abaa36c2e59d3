#include "taskmanager/connectors/iceberg/ice_change.h"

#include "common/base/assert.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

enum { BEFORE_FIRST_PART_ID = 999, PREVIOUS_VERSIONS = 100, LAST_ADDED = -1 };

/* An argument of json_pack for the letter I. */
#define NUMBER(number) ((json_int_t)(number))

/* Takes the item. A text that is not UTF-8 would have left a change out in silence. */
static void append(json_t *array, json_t *item_take)
{
    int failed = json_array_append_new(array, item_take);
    weir_assert(failed == 0);
}

static void set(json_t *object, const char *key, json_t *value_take)
{
    int failed = json_object_set_new(object, key, value_take);
    weir_assert(failed == 0);
}

/* The member, which is made if it is missing or of another kind. */
static json_t *member_of(json_t *object, const char *key, json_type kind)
{
    const json_t *member = json_object_get(object, key);
    if (member == NULL || json_typeof(member) != kind) {
        set(object, key, kind == JSON_ARRAY ? json_array() : json_object());
    }
    return json_object_get(object, key);
}

static json_t *pairs_json(struct ice_pairs pairs)
{
    json_t *object = json_object();
    for (uint32_t i = 0; i < pairs.count; i++) {
        if (pairs.items[i].value != NULL) {
            set(object, pairs.items[i].key, json_string(pairs.items[i].value));
        }
    }
    return object;
}

/* --- requests --- */

static void require_ref(const struct ice_table *base, const char *name, json_t *requirements)
{
    const struct ice_ref *ref = weir__ice_table_ref(base, name);
    for (size_t i = 0; i < json_array_size(requirements); i++) {
        if (strcmp(ice_json_text(json_array_get(requirements, i), "ref", ""), name) == 0) {
            return;
        }
    }
    append(requirements, json_pack("{ss ss so}", "type", "assert-ref-snapshot-id", "ref", name, "snapshot-id",
                                   ref == NULL ? json_null() : json_integer(ref->snapshot_id)));
}

/* ICECHANGE-1, ICECHANGE-2 */
static json_t *requirements_of(const struct ice_table *base, const struct ice_change *change, const char *branch)
{
    json_t *requirements = json_array();
    append(requirements, json_pack("{ss ss}", "type", "assert-table-uuid", "uuid", base->uuid));
    require_ref(base, branch, requirements);
    for (uint32_t i = 0; i < change->nrefs; i++) {
        require_ref(base, change->refs[i].name, requirements);
    }
    for (uint32_t i = 0; change->nremoved_snapshots > 0 && i < base->nrefs; i++) {
        require_ref(base, base->refs[i].name, requirements);
    }
    if (change->schema != NULL) {
        append(requirements, json_pack("{ss si}", "type", "assert-current-schema-id", "current-schema-id", base->schema->id));
        append(requirements, json_pack("{ss si}", "type", "assert-last-assigned-field-id", "last-assigned-field-id", base->last_column_id));
    }
    return requirements;
}

static void put_schema(const struct ice_table *base, struct ice_schema schema, json_t *updates)
{
    for (uint32_t i = 0; i < base->nschemas; i++) {
        schema.id = base->schemas[i].id >= schema.id && base->schemas[i].id < INT32_MAX ? base->schemas[i].id + 1 : schema.id;
    }
    int32_t last_id = weir__ice_schema_last_id(&schema);
    append(updates, json_pack("{ss so si}", "action", "add-schema", "schema", weir__ice_schema_json(&schema), "last-column-id",
                              last_id > base->last_column_id ? last_id : base->last_column_id));
    append(updates, json_pack("{ss si}", "action", "set-current-schema", "schema-id", LAST_ADDED));
}

static json_t *number_or_none(bool is_there, int64_t number)
{
    return is_there ? json_integer(number) : NULL;
}

static void put_ref(const struct ice_ref *ref, json_t *updates)
{
    append(updates, json_pack("{ss ss ss sI so* so* so*}", "action", "set-snapshot-ref", "ref-name", ref->name, "type",
                              ref->is_tag ? "tag" : "branch", "snapshot-id", NUMBER(ref->snapshot_id), "min-snapshots-to-keep",
                              number_or_none(ref->snapshots_min > 0, ref->snapshots_min), "max-snapshot-age-ms",
                              number_or_none(ref->snapshot_age_ms_max > 0, ref->snapshot_age_ms_max), "max-ref-age-ms",
                              number_or_none(ref->age_ms_max > 0, ref->age_ms_max)));
}

static void put_snapshot(const struct ice_table *base, const struct ice_snapshot *snapshot, const char *branch, json_t *updates)
{
    json_t *json =
        json_pack("{sI so* sI sI so ss so*}", "snapshot-id", NUMBER(snapshot->id), "parent-snapshot-id",
                  number_or_none(snapshot->parent_id != ICE_NO_SNAPSHOT, snapshot->parent_id), "sequence-number",
                  NUMBER(snapshot->sequence), "timestamp-ms", NUMBER(snapshot->timestamp_ms), "summary", pairs_json(snapshot->summary),
                  "manifest-list", snapshot->manifest_list, "schema-id", number_or_none(snapshot->schema_id >= 0, snapshot->schema_id));
    append(updates, json_pack("{ss so}", "action", "add-snapshot", "snapshot", json));
    const struct ice_ref *old = weir__ice_table_ref(base, branch);
    struct ice_ref moved = old != NULL ? *old : (struct ice_ref){.name = branch};
    moved.snapshot_id = snapshot->id;
    put_ref(&moved, updates);
}

static void put_properties(struct ice_pairs properties, json_t *updates)
{
    json_t *changed = pairs_json(properties), *removed = json_array();
    for (uint32_t i = 0; i < properties.count; i++) {
        if (properties.items[i].value == NULL) {
            append(removed, json_string(properties.items[i].key));
        }
    }
    if (json_object_size(changed) > 0) {
        append(updates, json_pack("{ss sO}", "action", "set-properties", "updates", changed));
    }
    if (json_array_size(removed) > 0) {
        append(updates, json_pack("{ss sO}", "action", "remove-properties", "removals", removed));
    }
    json_decref(changed);
    json_decref(removed);
}

struct json_t *weir__ice_change_request(const struct ice_table *base, const struct ice_change *change)
{
    const char *branch = change->branch != NULL ? change->branch : ICE_MAIN_BRANCH;
    json_t *updates = json_array();
    if (change->schema != NULL) {
        put_schema(base, *change->schema, updates);
    }
    if (change->snapshot != NULL) {
        put_snapshot(base, change->snapshot, branch, updates);
    }
    for (uint32_t i = 0; i < change->nrefs; i++) {
        put_ref(&change->refs[i], updates);
    }
    put_properties(change->properties, updates);
    /* Some releases of Iceberg's own server take only one id in each update. */
    for (uint32_t i = 0; i < change->nremoved_snapshots; i++) {
        append(updates, json_pack("{ss s[I]}", "action", "remove-snapshots", "snapshot-ids", NUMBER(change->removed_snapshots[i])));
    }
    return json_pack("{so so}", "requirements", requirements_of(base, change, branch), "updates", updates);
}

/* --- new tables --- */

/* Without the last of these, a table that gets a commit each minute would keep all its old metadata. */
static json_t *properties_of(const struct ice_new_table *table)
{
    json_t *properties = pairs_json(table->properties);
    json_t *usual = json_pack("{ss ss}", "write.parquet.compression-codec", "zstd", "write.metadata.delete-after-commit.enabled", "true");
    (void)json_object_update_missing(properties, usual);
    (void)json_object_del(properties, "format-version");
    json_decref(usual);
    return properties;
}

static json_t *spec_of(const struct ice_new_table *table)
{
    return json_pack("{si so}", "spec-id", 0, "fields", table->spec != NULL ? weir__ice_spec_json(table->spec) : json_array());
}

struct json_t *weir__ice_new_table_request(const char *name, const struct ice_new_table *table)
{
    json_t *properties = properties_of(table);
    set(properties, "format-version", json_string("2"));
    return json_pack("{ss ss* so so so}", "name", name, "location", table->location, "schema", weir__ice_schema_json(table->schema),
                     "partition-spec", spec_of(table), "properties", properties);
}

struct json_t *weir__ice_new_table_metadata(const struct ice_new_table *table, const char *uuid, const char *location, int64_t now_ms)
{
    int32_t last_part_id = BEFORE_FIRST_PART_ID + (table->spec != NULL ? (int32_t)table->spec->count : 0);
    return json_pack("{si ss ss si sI si si s[o] si s[o] si si s[{si s[]}] so si s{} s[] s[] s[]}", "format-version", 2, "table-uuid", uuid,
                     "location", location, "last-sequence-number", 0, "last-updated-ms", NUMBER(now_ms), "last-column-id",
                     weir__ice_schema_last_id(table->schema), "current-schema-id", table->schema->id, "schemas",
                     weir__ice_schema_json(table->schema), "default-spec-id", 0, "partition-specs", spec_of(table), "last-partition-id",
                     last_part_id, "default-sort-order-id", 0, "sort-orders", "order-id", 0, "fields", "properties", properties_of(table),
                     "current-snapshot-id", ICE_NO_SNAPSHOT, "refs", "snapshots", "snapshot-log", "metadata-log");
}

/* --- applying --- */

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(ice_json_text(object, key, ""), value) == 0;
}

static bool holds(const json_t *requirement, const struct ice_table *present)
{
    if (is(requirement, "type", "assert-table-uuid")) {
        return is(requirement, "uuid", present->uuid);
    }
    if (is(requirement, "type", "assert-current-schema-id")) {
        return ice_json_id(requirement, "current-schema-id") == present->schema->id;
    }
    if (is(requirement, "type", "assert-last-assigned-field-id")) {
        return ice_json_id(requirement, "last-assigned-field-id") == present->last_column_id;
    }
    weir_assert(is(requirement, "type", "assert-ref-snapshot-id"));
    const struct ice_ref *ref = weir__ice_table_ref(present, ice_json_text(requirement, "ref", ""));
    return ice_json_number(requirement, "snapshot-id", ICE_NO_SNAPSHOT) == (ref != NULL ? ref->snapshot_id : ICE_NO_SNAPSHOT);
}

static int64_t removed_by(const json_t *update)
{
    const json_t *id = json_array_get(json_object_get(update, "snapshot-ids"), 0);
    return id != NULL ? json_integer_value(id) : ICE_NO_SNAPSHOT;
}

/* Whether the updates still make sense after what others have changed without breaking a requirement. */
static bool updates_fit(const json_t *updates, const struct ice_table *present)
{
    json_t *heads = json_object();
    int64_t added_id = ICE_NO_SNAPSHOT;
    bool fit = true;
    for (uint32_t i = 0; i < present->nrefs; i++) {
        set(heads, present->refs[i].name, json_integer(present->refs[i].snapshot_id));
    }
    for (size_t i = 0; fit && i < json_array_size(updates); i++) {
        const json_t *update = json_array_get(updates, i), *snapshot = json_object_get(update, "snapshot");
        int64_t id = ice_json_number(update, "snapshot-id", ICE_NO_SNAPSHOT);
        if (snapshot != NULL) {
            added_id = ice_json_number(snapshot, "snapshot-id", ICE_NO_SNAPSHOT);
            fit = present->format == 2 && ice_json_number(snapshot, "sequence-number", 0) > present->last_sequence &&
                  weir__ice_table_snapshot(present, added_id) == NULL;
        } else if (is(update, "action", "set-snapshot-ref")) {
            fit = id == added_id || weir__ice_table_snapshot(present, id) != NULL;
            set(heads, ice_json_text(update, "ref-name", ""), json_integer(id));
        } else if (is(update, "action", "add-schema")) {
            fit = weir__ice_table_schema(present, ice_json_id(json_object_get(update, "schema"), "schema-id")) == NULL;
        }
        for (void *at = json_object_iter(heads); at != NULL; at = json_object_iter_next(heads, at)) {
            fit = fit && json_integer_value(json_object_iter_value(at)) != removed_by(update);
        }
    }
    json_decref(heads);
    return fit;
}

static void apply_ref(const json_t *update, int64_t now_ms, json_t *metadata)
{
    const char *name = ice_json_text(update, "ref-name", "");
    int64_t id = ice_json_number(update, "snapshot-id", ICE_NO_SNAPSHOT);
    json_t *ref = json_deep_copy(update);
    (void)json_object_del(ref, "action");
    (void)json_object_del(ref, "ref-name");
    set(member_of(metadata, "refs", JSON_OBJECT), name, ref);
    if (strcmp(name, ICE_MAIN_BRANCH) == 0) {
        set(metadata, "current-snapshot-id", json_integer(id));
        append(member_of(metadata, "snapshot-log", JSON_ARRAY),
               json_pack("{sI sI}", "timestamp-ms", NUMBER(now_ms), "snapshot-id", NUMBER(id)));
    }
}

/* The log of the main branch must have no gap, so it also loses all that came before the snapshot. */
static void remove_snapshot(int64_t id, json_t *metadata)
{
    static const char *const lists[] = {"snapshots", "statistics", "partition-statistics", "snapshot-log"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(lists[0]); k++) {
        json_t *list = json_object_get(metadata, lists[k]);
        bool removes_rest = false;
        for (size_t i = json_array_size(list); i > 0; i--) {
            if (removes_rest || ice_json_number(json_array_get(list, i - 1), "snapshot-id", ICE_NO_SNAPSHOT) == id) {
                (void)json_array_remove(list, i - 1);
                removes_rest = strcmp(lists[k], "snapshot-log") == 0;
            }
        }
    }
}

static void apply_update(const json_t *update, int64_t now_ms, json_t *metadata)
{
    const json_t *snapshot = json_object_get(update, "snapshot"), *schema = json_object_get(update, "schema");
    const json_t *removals = json_object_get(update, "removals");
    if (snapshot != NULL) {
        append(member_of(metadata, "snapshots", JSON_ARRAY), json_deep_copy(snapshot));
        set(metadata, "last-sequence-number", json_integer(ice_json_number(snapshot, "sequence-number", 0)));
    } else if (schema != NULL) { /* the next update, which makes it the current one, has nothing left to do */
        append(member_of(metadata, "schemas", JSON_ARRAY), json_deep_copy(schema));
        set(metadata, "current-schema-id", json_integer(ice_json_id(schema, "schema-id")));
        set(metadata, "last-column-id", json_integer(ice_json_id(update, "last-column-id")));
    } else if (is(update, "action", "set-snapshot-ref")) {
        apply_ref(update, now_ms, metadata);
    } else if (is(update, "action", "set-properties")) {
        (void)json_object_update(member_of(metadata, "properties", JSON_OBJECT), json_object_get(update, "updates"));
    } else if (is(update, "action", "remove-snapshots")) {
        remove_snapshot(removed_by(update), metadata);
    }
    for (size_t i = 0; i < json_array_size(removals); i++) {
        (void)json_object_del(json_object_get(metadata, "properties"), json_string_value(json_array_get(removals, i)));
    }
}

bool weir__ice_change_apply(const struct json_t *request, const struct ice_table *present, int64_t now_ms, struct json_t *metadata)
{
    const json_t *requirements = json_object_get(request, "requirements"), *updates = json_object_get(request, "updates");
    for (size_t i = 0; i < json_array_size(requirements); i++) {
        if (!holds(json_array_get(requirements, i), present)) {
            return false;
        }
    }
    if (!updates_fit(updates, present)) {
        return false;
    }
    now_ms = now_ms > present->updated_ms ? now_ms : present->updated_ms; /* readers refuse logs that go back */
    for (size_t i = 0; i < json_array_size(updates); i++) {
        apply_update(json_array_get(updates, i), now_ms, metadata);
    }
    json_t *log = member_of(metadata, "metadata-log", JSON_ARRAY);
    int64_t kept = weir__ice_table_number(present, "write.metadata.previous-versions-max", PREVIOUS_VERSIONS);
    append(log, json_pack("{sI ss}", "timestamp-ms", NUMBER(present->updated_ms), "metadata-file", present->metadata_path));
    while (json_array_size(log) > (kept < 1 ? 1 : (size_t)kept)) {
        (void)json_array_remove(log, 0);
    }
    set(metadata, "last-updated-ms", json_integer(now_ms));
    return true;
}
