#include "taskmanager/connectors/iceberg/ice_schema.h"

#include "common/base/assert.h"
#include "common/data/number.h"
#include "common/data/type_parts.h"
#include "common/data/type_widening.h"
#include "common/json/json.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

enum { DEPTH_MAX = 100, FIXED_BYTES_MAX = 1 << 20 };

static const struct {
    const char *name;
    enum weir_type_id type;
} kinds[] = {
    [ICE_BOOLEAN] = {"boolean", WEIR_TYPE_BOOLEAN},
    [ICE_INT] = {"int", WEIR_TYPE_INT},
    [ICE_LONG] = {"long", WEIR_TYPE_BIGINT},
    [ICE_FLOAT] = {"float", WEIR_TYPE_FLOAT},
    [ICE_DOUBLE] = {"double", WEIR_TYPE_DOUBLE},
    [ICE_DATE] = {"date", WEIR_TYPE_DATE},
    [ICE_TIME] = {"time", WEIR_TYPE_TIME},
    [ICE_TIMESTAMP] = {"timestamp", WEIR_TYPE_TIMESTAMP},
    [ICE_TIMESTAMPTZ] = {"timestamptz", WEIR_TYPE_TIMESTAMP_LTZ},
    [ICE_TIMESTAMP_NS] = {"timestamp_ns", WEIR_TYPE_TIMESTAMP},
    [ICE_TIMESTAMPTZ_NS] = {"timestamptz_ns", WEIR_TYPE_TIMESTAMP_LTZ},
    [ICE_STRING] = {"string", WEIR_TYPE_VARCHAR},
    [ICE_UUID] = {"uuid", WEIR_TYPE_VARCHAR},
    [ICE_BINARY] = {"binary", WEIR_TYPE_VARBINARY},
    [ICE_FIXED] = {"fixed", WEIR_TYPE_VARBINARY},
    [ICE_DECIMAL] = {"decimal", WEIR_TYPE_DECIMAL},
    [ICE_STRUCT] = {"struct", WEIR_TYPE_ROW},
    [ICE_LIST] = {"list", WEIR_TYPE_ARRAY},
    [ICE_MAP] = {"map", WEIR_TYPE_MAP},
    [ICE_OTHER] = {"", WEIR_TYPE_NULL},
};

/* The members that describe the parts of a list and of a map. */
static const struct part_keys {
    const char *type, *id, *required;
} list_keys[] = {{"element", "element-id", "element-required"}},
  map_keys[] = {{"key", "key-id", NULL}, {"value", "value-id", "value-required"}};

static const struct part_keys *keys_of(enum ice_kind kind, uint32_t part)
{
    weir_assert(kind == ICE_LIST || kind == ICE_MAP);
    return kind == ICE_LIST ? &list_keys[part] : &map_keys[part];
}

/* --- JSON --- */

/* Takes `front`, a number and the character `end` off a text. -1: it does not begin so. */
static int64_t take_number(const char **text, const char *front, char end)
{
    const char *last = strchr(*text, end);
    int64_t number = -1;
    if (strncmp(*text, front, strlen(front)) != 0 || last == NULL) {
        return -1;
    }
    const char *first = *text + strlen(front);
    *text = last + 1;
    return weir_i64_read(weir_slice_trim(weir_slice(first, (size_t)(last - first))), &number) == WEIR_OK ? number : -1;
}

static void parse_scalar(struct ice_field *field)
{
    field->kind = ICE_BOOLEAN;
    while (field->kind < ICE_FIXED && strcmp(field->type_name, kinds[field->kind].name) != 0) {
        field->kind++;
    }
    if (field->kind < ICE_FIXED) {
        return;
    }
    const char *rest = field->type_name;
    int64_t length = take_number(&rest, "fixed[", ']');
    int64_t precision = take_number(&rest, "decimal(", ',');
    int64_t scale = take_number(&rest, "", ')');
    bool is_decimal = precision >= 1 && precision <= WEIR_DECIMAL_PRECISION_MAX && scale >= 0 && scale <= precision;
    field->kind = length >= 1 && length <= FIXED_BYTES_MAX ? ICE_FIXED : is_decimal ? ICE_DECIMAL : ICE_OTHER;
    field->length = field->kind == ICE_FIXED ? (uint32_t)length : 0;
    field->precision = field->kind == ICE_DECIMAL ? (uint8_t)precision : 0;
    field->scale = field->kind == ICE_DECIMAL ? (uint8_t)scale : 0;
}

static bool parse_type(const json_t *json, uint32_t depth, struct weir_arena *arena, struct ice_field *field);

static bool parse_member(const json_t *json, uint32_t depth, struct weir_arena *arena, struct ice_field *field)
{
    const json_t *initial = json_object_get(json, "initial-default");
    const json_t *written = json_object_get(json, "write-default");
    *field = (struct ice_field){.id = ice_json_id(json, "id"),
                                .name = ice_json_copy(json, "name", arena),
                                .is_required = json_is_true(json_object_get(json, "required")),
                                .doc = ice_json_copy(json, "doc", arena),
                                .initial_default = initial == NULL || json_is_null(initial) ? NULL : ice_json_print(initial, arena),
                                .has_write_default = written != NULL && !json_is_null(written)};
    return field->id >= 0 && field->name != NULL && parse_type(json_object_get(json, "type"), depth, arena, field);
}

static bool parse_type(const json_t *json, uint32_t depth, struct weir_arena *arena, struct ice_field *field)
{
    field->type_name = weir_arena_strdup(arena, json_is_string(json) ? json_string_value(json) : ice_json_text(json, "type", ""));
    if (json_is_string(json)) {
        parse_scalar(field);
        return true;
    }
    field->kind = ICE_STRUCT;
    while (field->kind < ICE_OTHER && strcmp(field->type_name, kinds[field->kind].name) != 0) {
        field->kind++;
    }
    const json_t *members = json_object_get(json, "fields");
    bool is_valid = json_is_object(json) && depth < DEPTH_MAX && (field->kind != ICE_STRUCT || json_is_array(members));
    field->nparts = field->kind == ICE_STRUCT ? (uint32_t)json_array_size(members) : field->kind == ICE_MAP ? 2 : field->kind == ICE_LIST;
    field->parts = weir_arena_zalloc(arena, (field->nparts + 1) * sizeof(*field->parts));
    for (uint32_t i = 0; is_valid && i < field->nparts; i++) {
        struct ice_field *part = &field->parts[i];
        if (field->kind == ICE_STRUCT) {
            is_valid = parse_member(json_array_get(members, i), depth + 1, arena, part);
            continue;
        }
        const struct part_keys *keys = keys_of(field->kind, i);
        part->id = ice_json_id(json, keys->id);
        part->name = keys->type;
        part->is_required = keys->required == NULL || json_is_true(json_object_get(json, keys->required));
        is_valid = part->id >= 0 && parse_type(json_object_get(json, keys->type), depth + 1, arena, part);
    }
    return is_valid;
}

enum weir_rc weir__ice_schema_parse(const struct json_t *json, struct weir_arena *arena, struct ice_schema *out_schema,
                                    struct weir_error *err)
{
    struct ice_field root = {0};
    if (!parse_type(json, 0, arena, &root) || root.kind != ICE_STRUCT) {
        return weir_error_set(err, WEIR_CORRUPT, "a schema is damaged: expected a struct whose fields have an id, a name and a type");
    }
    const json_t *keys = json_object_get(json, "identifier-field-ids");
    int32_t id = ice_json_id(json, "schema-id");
    struct ice_schema schema = {.id = id < 0 ? 0 : id, .fields = root.parts, .count = root.nparts};
    schema.key_ids = weir_arena_alloc(arena, (json_array_size(keys) + 1) * sizeof(*schema.key_ids));
    for (; schema.nkeys < json_array_size(keys); schema.nkeys++) {
        schema.key_ids[schema.nkeys] = (int32_t)json_integer_value(json_array_get(keys, schema.nkeys));
    }
    *out_schema = schema;
    return WEIR_OK;
}

static json_t *type_json(const struct ice_field *field)
{
    if (field->kind < ICE_STRUCT || field->kind == ICE_OTHER) {
        return json_string(field->type_name);
    }
    json_t *json = json_pack("{ss}", "type", kinds[field->kind].name);
    if (field->kind == ICE_STRUCT) {
        (void)json_object_set_new(json, "fields", json_array());
    }
    for (uint32_t i = 0; i < field->nparts; i++) {
        const struct ice_field *part = &field->parts[i];
        if (field->kind == ICE_STRUCT) {
            (void)json_array_append_new(json_object_get(json, "fields"),
                                        json_pack("{si ss sb so ss*}", "id", part->id, "name", part->name, "required", part->is_required,
                                                  "type", type_json(part), "doc", part->doc));
            continue;
        }
        const struct part_keys *keys = keys_of(field->kind, i);
        (void)json_object_set_new(json, keys->id, json_integer(part->id));
        (void)json_object_set_new(json, keys->type, type_json(part));
        if (keys->required != NULL) {
            (void)json_object_set_new(json, keys->required, json_boolean(part->is_required));
        }
    }
    return json;
}

static struct ice_field root_of(const struct ice_schema *schema)
{
    return (struct ice_field){.id = -1, .kind = ICE_STRUCT, .type_name = "struct", .parts = schema->fields, .nparts = schema->count};
}

struct json_t *weir__ice_schema_json(const struct ice_schema *schema)
{
    struct ice_field root = root_of(schema);
    json_t *json = type_json(&root);
    json_t *keys = json_array();
    for (uint32_t i = 0; i < schema->nkeys; i++) {
        (void)json_array_append_new(keys, json_integer(schema->key_ids[i]));
    }
    (void)json_object_set_new(json, "schema-id", json_integer(schema->id));
    (void)json_object_set_new(json, "identifier-field-ids", keys);
    return json;
}

/* --- fields --- */

static struct ice_field *part_named(const struct ice_field *whole, const char *name)
{
    for (uint32_t i = 0; i < whole->nparts; i++) {
        if (strcmp(whole->parts[i].name, name) == 0) {
            return &whole->parts[i];
        }
    }
    return NULL;
}

const struct ice_field *weir__ice_schema_column(const struct ice_schema *schema, const char *name)
{
    struct ice_field root = root_of(schema);
    return part_named(&root, name);
}

static const struct ice_field *find_id(const struct ice_field *fields, uint32_t count, int32_t id)
{
    const struct ice_field *found = NULL;
    for (uint32_t i = 0; found == NULL && i < count; i++) {
        found = fields[i].id == id ? &fields[i] : find_id(fields[i].parts, fields[i].nparts, id);
    }
    return found;
}

const struct ice_field *weir__ice_schema_field(const struct ice_schema *schema, int32_t id)
{
    return find_id(schema->fields, schema->count, id);
}

static int32_t last_id_of(const struct ice_field *field)
{
    int32_t last = field->id;
    for (uint32_t i = 0; i < field->nparts; i++) {
        int32_t of_part = last_id_of(&field->parts[i]);
        last = of_part > last ? of_part : last;
    }
    return last;
}

int32_t weir__ice_schema_last_id(const struct ice_schema *schema)
{
    struct ice_field root = root_of(schema);
    root.id = 0;
    return last_id_of(&root);
}

/* --- to the types of SQL --- */

static enum weir_rc types_of_parts(const struct ice_field *whole, struct weir_field *out_parts, struct weir_error *err)
{
    for (uint32_t i = 0; i < whole->nparts; i++) {
        out_parts[i].name = whole->kind == ICE_STRUCT ? whole->parts[i].name : "";
        if (weir__ice_field_type(&whole->parts[i], &out_parts[i].type, err) != WEIR_OK) {
            return weir_error_prefix(err, "\"%s\"", whole->parts[i].name);
        }
        out_parts[i].type.not_null = whole->id < 0 && whole->parts[i].is_required;
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_field_type(const struct ice_field *field, struct weir_type *out_type, struct weir_error *err)
{
    enum weir_type_id id = kinds[field->kind].type;
    if (field->kind == ICE_OTHER || (field->kind == ICE_STRUCT && field->nparts == 0)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "its type %.60s is not supported; declare the table's other columns",
                              field->type_name);
    }
    if (!weir_type_is_nested(id)) {
        *out_type = weir_type_of(id);
        out_type->precision = id == WEIR_TYPE_TIME ? WEIR_TIMESTAMP_PRECISION_MAX : out_type->precision;
        out_type->precision = id == WEIR_TYPE_DECIMAL ? field->precision : out_type->precision;
        out_type->scale = field->scale;
        return WEIR_OK;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_field *parts = weir_arena_zalloc(arena, field->nparts * sizeof(*parts));
    enum weir_rc rc = types_of_parts(field, parts, err) == WEIR_OK ? weir_type_nest(id, parts, field->nparts, out_type, err) : err->rc;
    weir_arena_destroy(arena);
    return rc;
}

enum weir_rc weir__ice_schema_columns(const struct ice_schema *schema, struct weir_schema **out_columns, struct weir_error *err)
{
    struct ice_field root = root_of(schema);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_field *columns = weir_arena_zalloc(arena, (schema->count + 1) * sizeof(*columns));
    struct weir_type_scope *scope = weir_type_scope_begin();
    enum weir_rc rc = types_of_parts(&root, columns, err) == WEIR_OK
                          ? weir_schema_create(columns, schema->count, WEIR_NO_COLUMN, out_columns, err)
                          : weir_error_prefix(err, "a column");
    weir_type_scope_end(scope);
    weir_type_scope_destroy(scope);
    weir_arena_destroy(arena);
    return rc;
}

/* --- from the types of SQL --- */

enum ice_kind weir__ice_kind_for(enum weir_type_id id)
{
    id = id == WEIR_TYPE_TINYINT || id == WEIR_TYPE_SMALLINT ? WEIR_TYPE_INT : id == WEIR_TYPE_MULTISET ? WEIR_TYPE_MAP : id;
    enum ice_kind kind = ICE_BOOLEAN;
    while (kind < ICE_OTHER && kinds[kind].type != id) {
        kind++;
    }
    return kind;
}

/* Of a field that is no number, only the id is right. */
static struct weir_type number_type_of(const struct ice_field *field)
{
    return (struct weir_type){.id = kinds[field->kind].type, .precision = (uint8_t)field->precision, .scale = (uint8_t)field->scale};
}

bool weir__ice_field_holds(const struct ice_field *field, struct weir_type type)
{
    if (weir_type_is_numeric(type.id)) {
        return weir_type_promotes(type, number_type_of(field));
    }
    enum ice_kind kind = weir__ice_kind_for(type.id); /* Iceberg's other types have no length or precision */
    return (kind == field->kind && kind < ICE_STRUCT) || (weir_type_is_string(type.id) && field->kind == ICE_UUID) ||
           (kind == ICE_BINARY && field->kind == ICE_FIXED);
}

struct widening {
    struct weir_arena *arena;
    int32_t last_id;
    bool is_changed;
};

static void set_type(struct widening *widening, struct ice_field *field, struct weir_type type)
{
    field->kind = weir__ice_kind_for(type.id);
    field->type_name = kinds[field->kind].name;
    if (field->kind == ICE_DECIMAL) {
        field->precision = type.precision;
        field->scale = type.scale;
        field->type_name = weir_arena_fmt(widening->arena, "decimal(%d, %d)", type.precision, type.scale);
    }
    widening->is_changed = true;
}

static enum weir_rc widen_field(struct widening *widening, struct ice_field *field, struct weir_type type, struct weir_error *err);

/* The parts of one level get their ids before those within them, as in Iceberg's own libraries. */
static enum weir_rc widen_parts(struct widening *widening, struct ice_field *whole, const struct weir_field *wanted, uint32_t count,
                                struct weir_error *err)
{
    struct ice_field *parts = weir_arena_zalloc(widening->arena, (whole->nparts + count + 1) * sizeof(*parts));
    struct ice_field **matches = weir_arena_zalloc(widening->arena, (count + 1) * sizeof(struct ice_field *));
    for (uint32_t i = 0; i < whole->nparts; i++) {
        parts[i] = whole->parts[i];
    }
    whole->parts = parts;
    for (uint32_t i = 0; i < count; i++) {
        const char *name = whole->kind == ICE_STRUCT ? wanted[i].name : keys_of(whole->kind, i)->type;
        matches[i] = part_named(whole, name);
        if (matches[i] != NULL) {
            continue;
        }
        if (widening->last_id == INT32_MAX || !weir_utf8_valid(weir_slice_str(name))) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "a name is not UTF-8, or the table has used up the ids of its fields");
        }
        matches[i] = &parts[whole->nparts++];
        *matches[i] = (struct ice_field){
            .id = ++widening->last_id, .name = weir_arena_strdup(widening->arena, name), .is_required = whole->kind == ICE_MAP && i == 0};
        set_type(widening, matches[i], wanted[i].type);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (widen_field(widening, matches[i], wanted[i].type, err) != WEIR_OK) {
            return weir_error_prefix(err, "%s \"%s\"", whole->id < 0 ? "column" : "field", matches[i]->name);
        }
    }
    return WEIR_OK;
}

static enum weir_rc widen_field(struct widening *widening, struct ice_field *field, struct weir_type type, struct weir_error *err)
{
    enum ice_kind kind = weir__ice_kind_for(type.id);
    if (kind == ICE_OTHER || (type.parts != NULL && type.parts->count == 0)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "Iceberg has no type for %s; cast it to another type", weir_type_text(type).text);
    }
    if (type.parts != NULL && kind == field->kind) {
        return widen_parts(widening, field, type.parts->fields, type.parts->count, err);
    }
    if (weir__ice_field_holds(field, type)) {
        return WEIR_OK;
    }
    if (weir_type_is_numeric(type.id) && weir_type_promotes(number_type_of(field), type)) {
        set_type(widening, field, type);
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_INVALID, "Iceberg cannot widen its type %.60s to %s; cast the column, or write to a new table",
                          field->type_name, weir_type_text(type).text);
}

bool weir__ice_schema_is_key(const struct ice_schema *schema, const struct ice_field *field)
{
    for (uint32_t i = 0; i < schema->nkeys; i++) {
        if (find_id(field, 1, schema->key_ids[i]) != NULL) {
            return true;
        }
    }
    return false;
}

enum weir_rc weir__ice_schema_widen(const struct ice_schema *schema, int32_t last_id, const struct weir_schema *columns,
                                    struct weir_arena *arena, struct ice_schema *out_schema, bool *out_is_changed, struct weir_error *err)
{
    struct widening widening = {.arena = arena, .last_id = last_id};
    struct ice_field root = root_of(schema);
    struct weir_field *wanted = weir_arena_zalloc(arena, (weir_schema_count(columns) + 1) * sizeof(*wanted));
    for (uint32_t i = 0; i < weir_schema_count(columns); i++) {
        wanted[i] = *weir_schema_field(columns, i);
    }
    if (widen_parts(&widening, &root, wanted, weir_schema_count(columns), err) != WEIR_OK) {
        return err->rc;
    }
    for (struct ice_field *field = root.parts; field < root.parts + root.nparts; field++) {
        int32_t column = weir_schema_find(columns, weir_slice_str(field->name));
        if (field->is_required && !weir__ice_schema_is_key(schema, field) && (column == WEIR_NO_COLUMN || !wanted[column].type.not_null)) {
            field->is_required = false;
            widening.is_changed = true;
        }
    }
    struct ice_schema widened = *schema;
    widened.fields = root.parts;
    widened.count = root.nparts;
    *out_schema = widened;
    *out_is_changed = widening.is_changed;
    return WEIR_OK;
}

bool weir__ice_field_cannot_widen(const struct ice_field *column, struct weir_type type)
{
    bool can_widen = weir_type_is_numeric(type.id) && weir_type_promotes(number_type_of(column), type);
    return column->kind < ICE_STRUCT && weir__ice_kind_for(type.id) < ICE_STRUCT && !weir__ice_field_holds(column, type) && !can_widen;
}

struct ice_schema weir__ice_schema_replace(const struct ice_schema *schema, const struct ice_field *column, struct weir_type type,
                                           int32_t id, struct weir_arena *arena)
{
    weir_assert(column >= schema->fields && column < schema->fields + schema->count);
    struct ice_schema copy = *schema;
    copy.fields = memcpy(weir_arena_alloc(arena, schema->count * sizeof(*column)), schema->fields, schema->count * sizeof(*column));
    struct ice_field *field = &copy.fields[column - schema->fields];
    *field = (struct ice_field){.id = id, .name = column->name, .doc = column->doc};
    set_type(&(struct widening){.arena = arena}, field, type);
    return copy;
}

enum weir_rc weir__ice_schema_make(const struct weir_schema *columns, const uint32_t *key, uint32_t nkey, struct weir_arena *arena,
                                   struct ice_schema *out_schema, struct weir_error *err)
{
    struct ice_schema schema = {.key_ids = weir_arena_alloc(arena, (nkey + 1) * sizeof(*schema.key_ids))};
    bool is_changed = false;
    if (weir__ice_schema_widen(&schema, 0, columns, arena, &schema, &is_changed, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < schema.count; i++) {
        schema.fields[i].is_required = weir_schema_field(columns, i)->type.not_null;
    }
    for (; schema.nkeys < nkey; schema.nkeys++) {
        weir_assert(key[schema.nkeys] < schema.count);
        struct ice_field *field = &schema.fields[key[schema.nkeys]];
        if (field->kind >= ICE_STRUCT || field->kind == ICE_FLOAT || field->kind == ICE_DOUBLE) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "column \"%s\": the primary key of an Iceberg table cannot have a %s", field->name,
                                  field->type_name);
        }
        field->is_required = true;
        schema.key_ids[schema.nkeys] = field->id;
    }
    *out_schema = schema;
    return WEIR_OK;
}
