#include "common/avro/avro_binding.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"

struct binder {
    struct weir_arena *arena;
    bool writes;
    size_t nbindings;
    uint32_t nnested;
};

static void bind_value(struct binder *binder, struct weir_avro_binding *binding, const struct weir_avro_schema *reader);

static bool integer_fits(const struct weir_avro_schema *schema, struct weir_type type, bool writes)
{
    bool is_long = schema->kind == WEIR_AVRO_LONG;
    enum weir_type_id id = type.id == WEIR_TYPE_TIMESTAMP_LTZ ? WEIR_TYPE_TIMESTAMP : type.id;
    if (id == WEIR_TYPE_DATE || id == WEIR_TYPE_TIME || id == WEIR_TYPE_TIMESTAMP) {
        return schema->logical == id || (schema->logical == WEIR_TYPE_NULL && is_long == (id == WEIR_TYPE_TIMESTAMP));
    }
    if (weir_type_is_integer(id)) {
        return !writes || is_long || id != WEIR_TYPE_BIGINT;
    }
    return !writes && (id == WEIR_TYPE_FLOAT || id == WEIR_TYPE_DOUBLE);
}

static bool decimal_fits(const struct weir_avro_schema *schema, struct weir_type type, bool writes)
{
    if (type.id != WEIR_TYPE_DECIMAL) {
        return type.id == WEIR_TYPE_VARBINARY;
    }
    return writes ? schema->scale == type.scale && schema->precision >= type.precision && schema->fixed_bytes <= UINT8_MAX
                  : schema->scale >= 0 && schema->scale <= WEIR_DECIMAL_PRECISION_MAX;
}

/* Looks only at the outermost level. */
static bool fits(const struct weir_avro_schema *schema, struct weir_type type, bool writes)
{
    switch (schema->kind) {
    case WEIR_AVRO_NULL:
        return !writes && !type.not_null;
    case WEIR_AVRO_BOOLEAN:
        return type.id == WEIR_TYPE_BOOLEAN;
    case WEIR_AVRO_INT:
    case WEIR_AVRO_LONG:
        return integer_fits(schema, type, writes);
    case WEIR_AVRO_FLOAT:
        return type.id == WEIR_TYPE_FLOAT || (type.id == WEIR_TYPE_DOUBLE && !writes);
    case WEIR_AVRO_DOUBLE:
        return type.id == WEIR_TYPE_DOUBLE || (type.id == WEIR_TYPE_FLOAT && writes);
    case WEIR_AVRO_BYTES:
    case WEIR_AVRO_FIXED:
        return schema->logical == WEIR_TYPE_DECIMAL ? decimal_fits(schema, type, writes)
                                                    : type.id == WEIR_TYPE_VARBINARY || (type.id == WEIR_TYPE_VARCHAR && !writes);
    case WEIR_AVRO_STRING:
    case WEIR_AVRO_ENUM:
        return type.id == WEIR_TYPE_VARCHAR || (type.id == WEIR_TYPE_VARBINARY && !writes);
    case WEIR_AVRO_RECORD:
        return type.id == WEIR_TYPE_ROW;
    case WEIR_AVRO_ARRAY:
        return type.id == WEIR_TYPE_ARRAY;
    case WEIR_AVRO_MAP:
        return weir_type_is_map(type.id) && type.parts->fields[0].type.id == WEIR_TYPE_VARCHAR;
    case WEIR_AVRO_UNION:
        break;
    }
    return true;
}

/* The reader's schema or its branch of that kind, or NULL. */
static const struct weir_avro_schema *of_kind(const struct weir_avro_schema *reader, enum weir_avro_kind kind)
{
    for (uint32_t i = 0; reader != NULL && reader->kind == WEIR_AVRO_UNION && i < reader->count; i++) {
        if (reader->members[i].schema->kind == kind) {
            return reader->members[i].schema;
        }
    }
    return reader != NULL && reader->kind == kind ? reader : NULL;
}

/* Adds a part for a field that the written record lacks (AVRO-1). */
static struct weir_avro_binding *add_absent(struct weir_avro_binding *record, const struct weir_avro_member *declared)
{
    struct weir_avro_binding *part = &record->parts[record->count++];
    if (declared != NULL && declared->has_default) {
        part->schema = declared->schema;
        part->default_value = &declared->default_value;
    }
    return part;
}

/* `unbound` has the record's parts that have no column yet, by name. Returns a problem or NULL. */
static const char *bind_field(struct binder *binder, struct weir_avro_binding *record, uint32_t index, struct weir_hmap *unbound,
                              const struct weir_avro_schema *reader)
{
    const struct weir_field *field = &record->type.parts->fields[index];
    uint32_t found = reader == NULL ? 0 : weir_avro_schema_find(reader, weir_slice_str(field->name));
    const struct weir_avro_member *declared = reader != NULL && found < reader->count ? &reader->members[found] : NULL;
    struct weir_avro_binding *part = weir_hmap_remove(unbound, weir_slice_str(field->name));
    for (uint32_t i = 0; part == NULL && declared != NULL && i < declared->naliases; i++) {
        part = weir_hmap_remove(unbound, weir_slice_str(declared->aliases[i]));
    }
    part = part != NULL ? part : add_absent(record, declared);
    part->type = field->type;
    part->name = field->name;
    part->has_type = true;
    part->field = index;
    if (part->schema == NULL) {
        return binder->writes || field->type.not_null ? weir_arena_fmt(binder->arena, "it has no field \"%s\"", field->name) : NULL;
    }
    bind_value(binder, part, declared == NULL ? NULL : declared->schema);
    return part->problem;
}

static void bind_record(struct binder *binder, struct weir_avro_binding *record, const struct weir_avro_schema *reader)
{
    const struct weir_avro_member *members = record->schema->members;
    struct weir_hmap *unbound = weir_hmap_create(0);
    for (uint32_t i = 0; i < record->schema->count; i++) {
        record->parts[i] = (struct weir_avro_binding){.schema = members[i].schema, .name = members[i].name};
        (void)weir_hmap_put(unbound, weir_slice_str(members[i].name), &record->parts[i]);
    }
    for (uint32_t i = 0; record->problem == NULL && i < record->type.parts->count; i++) {
        record->problem = bind_field(binder, record, i, unbound, reader);
    }
    weir_hmap_destroy(unbound);
    for (uint32_t i = 0; binder->writes && record->problem == NULL && i < record->schema->count; i++) {
        if (!record->parts[i].has_type && !members[i].has_default) {
            record->problem = weir_arena_fmt(binder->arena, "its field \"%.80s\" has neither a column nor a default", members[i].name);
        }
        record->parts[i].default_value = record->parts[i].has_type ? NULL : &members[i].default_value;
    }
}

/* A union fits if a branch other than null does. */
static void bind_union(struct binder *binder, struct weir_avro_binding *binding, const struct weir_avro_schema *reader)
{
    const char *problem = binder->writes ? "a union has no branch for a value" : NULL;
    bool has_branch = false;
    for (uint32_t i = 0; i < binding->count; i++) {
        struct weir_avro_binding *part = &binding->parts[i];
        *part = (struct weir_avro_binding){.schema = binding->schema->members[i].schema, .type = binding->type, .name = binding->name};
        bind_value(binder, part, reader);
        if (part->schema->kind != WEIR_AVRO_NULL) {
            has_branch = has_branch || part->problem == NULL;
            problem = part->problem;
        }
    }
    binding->problem = has_branch ? NULL : problem;
}

static void bind_parts(struct binder *binder, struct weir_avro_binding *binding, const struct weir_avro_schema *reader)
{
    const struct weir_avro_schema *schema = binding->schema;
    size_t room = schema->count + (schema->kind == WEIR_AVRO_RECORD ? binding->type.parts->count : 0);
    binder->nbindings += room;
    if (binder->nbindings > WEIR_AVRO_BINDINGS_MAX) {
        binding->problem = "it has too many parts";
        return;
    }
    binding->parts = weir_arena_zalloc(binder->arena, room * sizeof(*binding->parts));
    binding->count = schema->count;
    if (schema->kind == WEIR_AVRO_UNION) {
        bind_union(binder, binding, reader);
        return;
    }
    reader = of_kind(reader, schema->kind);
    if (schema->kind == WEIR_AVRO_RECORD) {
        bind_record(binder, binding, reader);
        return;
    }
    weir_assert(binding->count == 1);
    struct weir_type item = binding->type.parts->fields[schema->kind == WEIR_AVRO_MAP].type;
    item.not_null = binding->type.id == WEIR_TYPE_MULTISET;
    binding->parts[0] = (struct weir_avro_binding){.schema = schema->members[0].schema, .type = item, .name = binding->name};
    bind_value(binder, &binding->parts[0], reader == NULL ? NULL : reader->members[0].schema);
    binding->problem = binding->parts[0].problem;
}

/* Completes a binding that has its schema, type and name. The type's depth ends the recursion. */
static void bind_value(struct binder *binder, struct weir_avro_binding *binding, const struct weir_avro_schema *reader)
{
    const struct weir_avro_schema *schema = binding->schema;
    binding->has_type = true;
    binding->decimal_end = 1;
    for (uint32_t i = 0; i < binding->type.precision; i++) {
        binding->decimal_end *= 10;
    }
    if (!fits(schema, binding->type, binder->writes)) {
        const char *label = schema->logical != WEIR_TYPE_DECIMAL ? schema->label :
                            weir_arena_fmt(binder->arena, "decimal(%lld, %lld)", (long long)schema->precision, (long long)schema->scale);
        binding->problem = weir_arena_fmt(binder->arena, "\"%s\" is %s, which cannot be %s Avro's %s", binding->name,
                                          weir_type_text(binding->type).text, binder->writes ? "written as" : "read from", label);
    } else if (schema->kind == WEIR_AVRO_RECORD || schema->kind >= WEIR_AVRO_ARRAY) {
        bind_parts(binder, binding, reader);
    }
    binding->number = weir_type_is_nested(binding->type.id) ? binder->nnested++ : 0;
}

enum weir_rc weir_avro_bind(struct weir_avro_pairing pairing, struct weir_arena *arena, const struct weir_avro_binding **out_root,
                            struct weir_error *err)
{
    if (of_kind(pairing.written, WEIR_AVRO_RECORD) == NULL || (pairing.writes && pairing.written->kind != WEIR_AVRO_RECORD)) {
        return weir_error_set(err, WEIR_INVALID, "expected a record, found %s", pairing.written->label);
    }
    uint32_t count = weir_schema_count(pairing.columns);
    struct weir_field *fields = weir_arena_alloc(arena, count * sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = *weir_schema_field(pairing.columns, i);
    }
    struct weir_type_parts *parts = weir_arena_alloc(arena, sizeof(*parts));
    *parts = (struct weir_type_parts){.fields = fields, .count = count};
    struct weir_avro_binding *root = weir_arena_alloc(arena, sizeof(*root));
    *root = (struct weir_avro_binding){.schema = pairing.written, .name = "the row",
                                       .type = {.id = WEIR_TYPE_ROW, .not_null = true, .parts = parts}};
    bind_value(&(struct binder){.arena = arena, .writes = pairing.writes}, root, pairing.reader);
    if (root->problem != NULL) {
        return weir_error_set(err, WEIR_INVALID, "%s", root->problem);
    }
    *out_root = root;
    return WEIR_OK;
}
