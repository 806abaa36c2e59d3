#include "common/avro/avro_schema.h"

#include "common/base/hmap.h"
#include "common/base/mem.h"

#include <jansson.h>

enum { NAME_BYTES_MAX = 1024, MS_NS = 1000000, DEFAULTS_EFFORT_MAX = 8 << 20 };

static const char *const kind_names[] = {"null",   "boolean", "int",  "long",  "float", "double", "bytes",
                                         "string", "record",  "enum", "fixed", "array", "map",    "union"};

struct parser {
    struct weir_arena *arena;
    struct weir_hmap *named; /* by full name */
    json_t *earlier;         /* the JSON of the named types in the referenced schemas, by full name */
    json_t *present;         /* the same of the schema that is being parsed */
    size_t effort;           /* spent on defaults, which may contain other defaults */
    struct weir_error *err;
};

uint32_t weir_avro_schema_find(const struct weir_avro_schema *schema, struct weir_slice name)
{
    uint32_t i = 0;
    while (i < schema->count && !weir_slice_eq_str(name, schema->members[i].name)) {
        i++;
    }
    return i;
}

/* "" for anything but a string. */
static const char *text_of(const json_t *json)
{
    return json_is_string(json) ? json_string_value(json) : "";
}

/* --- defaults --- */

static bool put_default(struct parser *parser, const struct weir_avro_schema *schema, json_t *json, struct weir_buf *out);

/* Each character of the text is a byte. */
static bool put_default_bytes(const struct weir_avro_schema *schema, struct weir_slice text, struct weir_buf *out)
{
    struct weir_buf bytes = {0};
    size_t at = 0;
    for (; at < text.len && text.data[at] <= 0xc3; at++) {
        uint8_t first = text.data[at];
        weir_buf_put_u8(&bytes, (uint8_t)(first < 0x80 ? first : (first << 6) | (text.data[++at] & 0x3f)));
    }
    bool is_fixed = schema->kind == WEIR_AVRO_FIXED;
    bool fits = at == text.len && (!is_fixed || bytes.len == schema->fixed_bytes);
    (is_fixed ? weir_buf_put_slice : weir_avro_put_bytes)(out, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    return fits;
}

static bool put_default_record(struct parser *parser, const struct weir_avro_schema *schema, json_t *json, struct weir_buf *out)
{
    bool fits = json_is_object(json);
    for (uint32_t i = 0; fits && i < schema->count; i++) {
        const struct weir_avro_member *field = &schema->members[i];
        json_t *value = field->schema == NULL ? NULL : json_object_get(json, field->name); /* NULL: not parsed yet */
        if (value != NULL) {
            fits = put_default(parser, field->schema, value, out);
        } else {
            parser->effort += 1 + field->default_value.len;
            fits = field->has_default && parser->effort < DEFAULTS_EFFORT_MAX;
            weir_buf_put(out, field->default_value.data, fits ? field->default_value.len : 0);
        }
    }
    return fits;
}

static bool put_default_items(struct parser *parser, const struct weir_avro_schema *schema, json_t *json, struct weir_buf *out)
{
    bool fits = schema->kind == WEIR_AVRO_MAP ? json_is_object(json) : json_is_array(json);
    for (size_t i = 0; fits && i < json_array_size(json); i++) {
        weir_avro_put_long(out, 1);
        fits = put_default(parser, schema->members[0].schema, json_array_get(json, i), out);
    }
    for (void *entry = json_object_iter(json); fits && entry != NULL; entry = json_object_iter_next(json, entry)) {
        weir_avro_put_long(out, 1);
        weir_avro_put_bytes(out, weir_slice_str(json_object_iter_key(entry)));
        fits = put_default(parser, schema->members[0].schema, json_object_iter_value(entry), out);
    }
    weir_avro_put_long(out, 0);
    return fits;
}

/* False if the JSON is no value of the schema. That of a union belongs to its first branch. */
static bool put_default(struct parser *parser, const struct weir_avro_schema *schema, json_t *json, struct weir_buf *out)
{
    struct weir_slice text = weir_slice(text_of(json), json_string_length(json));
    switch (schema->kind) {
    case WEIR_AVRO_NULL:
        return json_is_null(json);
    case WEIR_AVRO_BOOLEAN:
        weir_buf_put_u8(out, json_is_true(json));
        return json_is_boolean(json);
    case WEIR_AVRO_INT:
    case WEIR_AVRO_LONG:
        weir_avro_put_long(out, json_integer_value(json));
        return json_is_integer(json);
    case WEIR_AVRO_FLOAT:
    case WEIR_AVRO_DOUBLE:
        weir_avro_put_real(out, schema->kind, json_number_value(json));
        return json_is_number(json);
    case WEIR_AVRO_BYTES:
    case WEIR_AVRO_FIXED:
        return json_is_string(json) && put_default_bytes(schema, text, out);
    case WEIR_AVRO_STRING:
        weir_avro_put_bytes(out, text);
        return json_is_string(json);
    case WEIR_AVRO_ENUM: {
        uint32_t symbol = parser->effort < DEFAULTS_EFFORT_MAX ? weir_avro_schema_find(schema, text) : schema->count;
        parser->effort += symbol;
        weir_avro_put_long(out, symbol);
        return symbol < schema->count;
    }
    case WEIR_AVRO_RECORD:
        return put_default_record(parser, schema, json, out);
    case WEIR_AVRO_ARRAY:
    case WEIR_AVRO_MAP:
        return put_default_items(parser, schema, json, out);
    case WEIR_AVRO_UNION:
        weir_avro_put_long(out, 0);
        return schema->count > 0 && put_default(parser, schema->members[0].schema, json, out);
    }
    return false;
}

/* --- parsing --- */

static const struct weir_avro_schema *parse_type(struct parser *parser, json_t *json, const char *space, uint32_t depth);

static bool invalid(const struct parser *parser, const char *problem, const char *name)
{
    (void)weir_error_set(parser->err, WEIR_INVALID, "%s \"%.80s\"", problem, name);
    return false;
}

/* Avro asks readers to ignore a logical type that they do not know. Debezium has its own names. */
static void read_logical_type(struct weir_avro_schema *schema, const json_t *json)
{
    static const struct {
        const char *name;
        enum weir_type_id logical;
        int64_t unit_ns;
    } known[] = {
        {"decimal", WEIR_TYPE_DECIMAL, MS_NS},
        {"date", WEIR_TYPE_DATE, MS_NS},
        {"time-millis", WEIR_TYPE_TIME, MS_NS},
        {"time-micros", WEIR_TYPE_TIME, 1000},
        {"timestamp-millis", WEIR_TYPE_TIMESTAMP, MS_NS},
        {"timestamp-micros", WEIR_TYPE_TIMESTAMP, 1000},
        {"timestamp-nanos", WEIR_TYPE_TIMESTAMP, 1},
        {"local-timestamp-millis", WEIR_TYPE_TIMESTAMP, MS_NS},
        {"local-timestamp-micros", WEIR_TYPE_TIMESTAMP, 1000},
        {"local-timestamp-nanos", WEIR_TYPE_TIMESTAMP, 1},
        {"io.debezium.time.MicroTime", WEIR_TYPE_TIME, 1000},
        {"io.debezium.time.NanoTime", WEIR_TYPE_TIME, 1},
        {"io.debezium.time.MicroTimestamp", WEIR_TYPE_TIMESTAMP, 1000},
        {"io.debezium.time.NanoTimestamp", WEIR_TYPE_TIMESTAMP, 1},
    };
    const json_t *name = json_object_get(json, "logicalType");
    name = name != NULL ? name : json_object_get(json, "connect.name");
    for (size_t i = 0; name != NULL && i < sizeof(known) / sizeof(known[0]); i++) {
        if (strcmp(text_of(name), known[i].name) == 0) {
            schema->label = known[i].name;
            schema->logical = known[i].logical;
            schema->unit_ns = known[i].unit_ns;
        }
    }
    schema->precision = json_integer_value(json_object_get(json, "precision"));
    schema->scale = json_integer_value(json_object_get(json, "scale"));
}

static char *full_name_copy(const char *space, const char *name)
{
    return space[0] == '\0' || strchr(name, '.') != NULL ? weir_strdup(name) : weir_strfmt("%s.%s", space, name);
}

static char *defined_name_copy(const json_t *json, const char *space)
{
    const json_t *own_space = json_object_get(json, "namespace");
    return full_name_copy(json_is_string(own_space) ? text_of(own_space) : space, text_of(json_object_get(json, "name")));
}

/* Several referenced schemas may each define a type, if they do it in the same way. Returns the
 * earlier one, or NULL. */
static const struct weir_avro_schema *find_same(const struct parser *parser, const json_t *json, const char *space)
{
    char *full = defined_name_copy(json, space);
    bool is_same = json_equal(json_object_get(parser->earlier, full), json);
    const struct weir_avro_schema *same = is_same ? weir_hmap_get(parser->named, weir_slice_str(full)) : NULL;
    weir_free(full);
    return same;
}

/* Makes the type known by its name, and *space its namespace. */
static bool define(struct parser *parser, struct weir_avro_schema *schema, json_t *json, const char **space)
{
    const char *name = text_of(json_object_get(json, "name"));
    char *full = defined_name_copy(json, *space);
    const char *dot = strrchr(full, '.');
    bool is_new = name[0] != '\0' && strlen(full) <= NAME_BYTES_MAX && weir_hmap_get(parser->named, weir_slice_str(full)) == NULL;
    if (is_new) {
        (void)weir_hmap_put(parser->named, weir_arena_slice(parser->arena, weir_slice_str(full)), schema);
        (void)json_object_set(parser->present, full, json);
        *space = dot == NULL ? "" : weir_arena_strndup(parser->arena, full, (size_t)(dot - full));
    }
    weir_free(full);
    return is_new || invalid(parser, "a type's name is missing, too long or used twice:", name);
}

static const struct weir_avro_schema *find_named(const struct parser *parser, const char *space, const char *name)
{
    char *full = full_name_copy(space, name);
    const struct weir_avro_schema *found = weir_hmap_get(parser->named, weir_slice_str(full));
    weir_free(full);
    found = found != NULL ? found : weir_hmap_get(parser->named, weir_slice_str(name));
    if (found == NULL) {
        (void)invalid(parser, "the schema, with those that it refers to in a registry, does not define the type", name);
    }
    return found;
}

/* Registries hold schemas with defaults that do not fit their fields, so such a default is only ignored. */
static bool parse_field(struct parser *parser, struct weir_avro_member *field, json_t *json, const char *space, uint32_t depth)
{
    field->name = weir_arena_strdup(parser->arena, text_of(json_object_get(json, "name")));
    field->schema = parse_type(parser, json_object_get(json, "type"), space, depth);
    const json_t *id = json_object_get(json, "field-id");
    field->id = json_is_integer(id) ? json_integer_value(id) : -1;
    const json_t *aliases = json_object_get(json, "aliases");
    field->aliases = weir_arena_alloc(parser->arena, json_array_size(aliases) * sizeof(*field->aliases));
    for (; field->naliases < json_array_size(aliases); field->naliases++) {
        field->aliases[field->naliases] = weir_arena_strdup(parser->arena, text_of(json_array_get(aliases, field->naliases)));
    }
    json_t *value = json_object_get(json, "default");
    struct weir_buf bytes = {0};
    if (field->schema != NULL && value != NULL && put_default(parser, field->schema, value, &bytes)) {
        field->has_default = true;
        field->default_value = weir_arena_slice(parser->arena, weir_buf_slice(&bytes));
    }
    weir_buf_fini(&bytes);
    return field->schema != NULL;
}

static bool parse_members(struct parser *parser, struct weir_avro_schema *schema, json_t *json, const char *space, uint32_t depth)
{
    static const char *const keys[] = {
        [WEIR_AVRO_RECORD] = "fields", [WEIR_AVRO_ENUM] = "symbols", [WEIR_AVRO_ARRAY] = "items", [WEIR_AVRO_MAP] = "values"};
    json_t *listed = schema->kind == WEIR_AVRO_UNION ? json : json_object_get(json, keys[schema->kind]);
    bool has_one = schema->kind == WEIR_AVRO_ARRAY || schema->kind == WEIR_AVRO_MAP;
    if (has_one ? listed == NULL : !json_is_array(listed)) {
        return invalid(parser, "expected the members of a type of the kind", schema->label);
    }
    schema->count = has_one ? 1 : (uint32_t)json_array_size(listed);
    schema->members = weir_arena_zalloc(parser->arena, schema->count * sizeof(*schema->members));
    bool is_valid = true;
    for (uint32_t i = 0; is_valid && i < schema->count; i++) {
        struct weir_avro_member *member = &schema->members[i];
        json_t *item = has_one ? listed : json_array_get(listed, i);
        if (schema->kind == WEIR_AVRO_RECORD) {
            is_valid = parse_field(parser, member, item, space, depth);
        } else if (schema->kind == WEIR_AVRO_ENUM) {
            member->name = weir_arena_strdup(parser->arena, text_of(item));
        } else if (schema->kind == WEIR_AVRO_UNION && json_is_array(item)) {
            is_valid = invalid(parser, "a union cannot have a branch of the kind", "union");
        } else {
            member->schema = parse_type(parser, item, space, depth);
            is_valid = member->schema != NULL;
        }
    }
    return is_valid;
}

/* NULL after an error. */
static const struct weir_avro_schema *parse_type(struct parser *parser, json_t *json, const char *space, uint32_t depth)
{
    const char *name = text_of(json_is_object(json) ? json_object_get(json, "type") : json);
    if (depth > WEIR_AVRO_DEPTH_MAX || (name[0] == '\0' && !json_is_array(json))) {
        (void)weir_error_set(parser->err, WEIR_INVALID, "%s", depth > WEIR_AVRO_DEPTH_MAX ? "it is nested too deeply" : "a type is missing");
        return NULL;
    }
    enum weir_avro_kind kind = WEIR_AVRO_NULL;
    while (kind < WEIR_AVRO_UNION && strcmp(name, kind_names[kind]) != 0) {
        kind++;
    }
    if (json_is_string(json) ? kind > WEIR_AVRO_STRING : kind == WEIR_AVRO_UNION && !json_is_array(json)) {
        return find_named(parser, space, name);
    }
    bool is_named = kind >= WEIR_AVRO_RECORD && kind <= WEIR_AVRO_FIXED;
    const struct weir_avro_schema *same = is_named ? find_same(parser, json, space) : NULL;
    if (same != NULL) {
        return same;
    }
    struct weir_avro_schema *schema = weir_arena_alloc(parser->arena, sizeof(*schema));
    *schema = (struct weir_avro_schema){.kind = kind, .label = kind_names[kind], .unit_ns = MS_NS};
    read_logical_type(schema, json);
    bool is_valid = !is_named || define(parser, schema, json, &space);
    if (is_valid && kind == WEIR_AVRO_FIXED) {
        const json_t *size = json_object_get(json, "size");
        schema->fixed_bytes = (size_t)json_integer_value(size);
        is_valid = (json_is_integer(size) && schema->fixed_bytes <= INT32_MAX) || invalid(parser, "a fixed type needs a", "size");
    } else if (is_valid && kind >= WEIR_AVRO_RECORD) {
        is_valid = parse_members(parser, schema, json, space, depth + 1);
    }
    return is_valid ? schema : NULL;
}

/* NULL after an error. */
static const struct weir_avro_schema *parse_text(struct parser *parser, struct weir_slice text)
{
    json_error_t problem;
    json_t *json = json_loadb((const char *)text.data, text.len, JSON_DECODE_ANY | JSON_ALLOW_NUL, &problem);
    if (json == NULL) {
        (void)weir_error_set(parser->err, WEIR_INVALID, "expected the JSON of an Avro schema; line %d: %s", problem.line, problem.text);
        return NULL;
    }
    parser->present = json_object();
    const struct weir_avro_schema *schema = parse_type(parser, json, "", 0);
    (void)json_object_update(parser->earlier, parser->present);
    json_decref(parser->present);
    json_decref(json);
    return schema;
}

enum weir_rc weir_avro_schema_parse(struct weir_slice text, struct weir_arena *arena, const struct weir_avro_schema **out_schema,
                                    struct weir_error *err)
{
    if (text.len > WEIR_AVRO_SCHEMA_BYTES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "it is longer than %d bytes", WEIR_AVRO_SCHEMA_BYTES_MAX);
    }
    struct parser parser = {.arena = arena, .named = weir_hmap_create(0), .earlier = json_object(), .err = err};
    const struct weir_avro_schema *schema = NULL;
    const uint8_t *zero;
    do {
        zero = text.len == 0 ? NULL : memchr(text.data, 0, text.len);
        size_t len = zero == NULL ? text.len : (size_t)(zero - text.data);
        schema = parse_text(&parser, weir_slice(text.data, len));
        text = zero == NULL ? text : weir_slice(zero + 1, text.len - len - 1);
    } while (schema != NULL && zero != NULL);
    weir_hmap_destroy(parser.named);
    json_decref(parser.earlier);
    if (schema == NULL) {
        return WEIR_INVALID;
    }
    *out_schema = schema;
    return WEIR_OK;
}

/* --- deriving --- */

static json_t *derive_type(struct weir_type type, const char *name, bool local_timestamps);

static void derive_field(json_t *record, const struct weir_field *field, bool local_timestamps)
{
    char *name = weir_strfmt("%s_%s", text_of(json_object_get(record, "name")), field->name);
    json_t *json = json_pack("{s:s, s:o, s:o*}", "name", field->name, "type", derive_type(field->type, name, local_timestamps),
                             "default", field->type.not_null ? NULL : json_null());
    (void)json_array_append_new(json_object_get(record, "fields"), json);
    weir_free(name);
}

static json_t *derive_scalar(struct weir_type type, bool local_timestamps)
{
    static const char *const plain[WEIR_TYPE_ROW] = {
        [WEIR_TYPE_BOOLEAN] = "boolean", [WEIR_TYPE_TINYINT] = "int",    [WEIR_TYPE_SMALLINT] = "int",
        [WEIR_TYPE_INT] = "int",         [WEIR_TYPE_BIGINT] = "long",    [WEIR_TYPE_FLOAT] = "float",
        [WEIR_TYPE_DOUBLE] = "double",   [WEIR_TYPE_VARCHAR] = "string", [WEIR_TYPE_VARBINARY] = "bytes"};
    const char *unit = type.precision <= 3 ? "-millis" : "-micros";
    if (type.id == WEIR_TYPE_DECIMAL) {
        return json_pack("{s:s, s:s, s:i, s:i}", "type", "bytes", "logicalType", "decimal", "precision", type.precision, "scale", type.scale);
    }
    if (type.id == WEIR_TYPE_DATE) {
        return json_pack("{s:s, s:s}", "type", "int", "logicalType", "date");
    }
    if (type.id == WEIR_TYPE_TIME) {
        return json_pack("{s:s, s:s+}", "type", type.precision <= 3 ? "int" : "long", "logicalType", "time", unit);
    }
    if (type.id == WEIR_TYPE_TIMESTAMP || type.id == WEIR_TYPE_TIMESTAMP_LTZ) {
        bool is_local = local_timestamps && type.id == WEIR_TYPE_TIMESTAMP;
        return json_pack("{s:s, s:s+}", "type", "long", "logicalType", is_local ? "local-timestamp" : "timestamp", unit);
    }
    return json_string(plain[type.id] != NULL ? plain[type.id] : "long"); /* binding refuses an INTERVAL */
}

static json_t *derive_type(struct weir_type type, const char *name, bool local_timestamps)
{
    json_t *json;
    if (type.id == WEIR_TYPE_ROW) {
        json = json_pack("{s:s, s:s, s:[]}", "type", "record", "name", name, "fields");
        for (uint32_t i = 0; i < type.parts->count; i++) {
            derive_field(json, &type.parts->fields[i], local_timestamps);
        }
    } else if (type.id == WEIR_TYPE_ARRAY) {
        json = json_pack("{s:s, s:o}", "type", "array", "items", derive_type(type.parts->fields[0].type, name, local_timestamps));
    } else if (weir_type_is_map(type.id)) {
        json = json_pack("{s:s, s:o}", "type", "map", "values", derive_type(type.parts->fields[1].type, name, local_timestamps));
    } else {
        json = derive_scalar(type, local_timestamps);
    }
    return type.not_null ? json : json_pack("[s, o]", "null", json);
}

static int append_json(const char *text, size_t len, void *out)
{
    weir_buf_put(out, text, len);
    return 0;
}

static const char *derive_record(struct weir_type_parts parts, bool local_timestamps, struct weir_arena *arena)
{
    /* With Flink's names, a registry finds the schema compatible with those that Flink's jobs have left. */
    json_t *record = json_pack("{s:s, s:s, s:s, s:[]}", "type", "record", "name", "record", "namespace",
                               "org.apache.flink.avro.generated", "fields");
    for (uint32_t i = 0; i < parts.count; i++) {
        derive_field(record, &parts.fields[i], local_timestamps);
    }
    struct weir_buf text = {0};
    (void)json_dump_callback(record, append_json, &text, JSON_COMPACT);
    const char *copy = weir_arena_strndup(arena, text.data, text.len);
    weir_buf_fini(&text);
    json_decref(record);
    return copy;
}

static struct weir_type_parts parts_of(const struct weir_schema *columns, struct weir_arena *arena)
{
    struct weir_field *fields = weir_arena_alloc(arena, weir_schema_count(columns) * sizeof(*fields));
    for (uint32_t i = 0; i < weir_schema_count(columns); i++) {
        fields[i] = *weir_schema_field(columns, i);
    }
    return (struct weir_type_parts){.fields = fields, .count = weir_schema_count(columns)};
}

const char *weir_avro_schema_derive(const struct weir_schema *columns, bool local_timestamps, struct weir_arena *arena)
{
    return derive_record(parts_of(columns, arena), local_timestamps, arena);
}

const char *weir_avro_schema_derive_changes(const struct weir_schema *columns, struct weir_arena *arena)
{
    const struct weir_type_parts parts = parts_of(columns, arena);
    const struct weir_type row = {.id = WEIR_TYPE_ROW, .parts = &parts};
    const struct weir_field fields[] = {{.name = "before", .type = row}, {.name = "after", .type = row},
                                        {.name = "op", .type = weir_type_of(WEIR_TYPE_VARCHAR)}};
    return derive_record((struct weir_type_parts){.fields = fields, .count = sizeof(fields) / sizeof(fields[0])}, false, arena);
}
