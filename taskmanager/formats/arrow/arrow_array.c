#include "taskmanager/formats/arrow/arrow_array.h"

#include "common/base/bitmap.h"
#include "taskmanager/formats/arrow/arrow_numbers.h"

enum { MS_PER_DAY = 86400000, UINT64_DIGITS = 20, NAME_BYTES_MAX = 1024 };

struct parser {
    struct weir_flatbuf *flat;
    struct weir_arena *arena;
    size_t fields; /* read so far; a damaged schema can refer to one field many times */
};

/* --- the schema --- */

static bool set_type(struct weir_arrow_array *array, enum weir_type_id id, uint64_t width)
{
    array->field.type = weir_type_is_nested(id) ? (struct weir_type){.id = id} : weir_type_of(id);
    array->width = (uint32_t)width;
    return true;
}

/* An unsigned integer gets the next wider type. */
static bool set_integer(struct weir_arrow_array *array, uint64_t bits, bool is_signed)
{
    static const enum weir_type_id ids[] = {WEIR_TYPE_TINYINT, WEIR_TYPE_SMALLINT, WEIR_TYPE_INT, WEIR_TYPE_BIGINT, WEIR_TYPE_DECIMAL};
    if (bits != 8 && bits != 16 && bits != 32 && bits != 64) {
        return false;
    }
    array->is_unsigned = !is_signed;
    (void)set_type(array, ids[__builtin_ctzll(bits / 8) + array->is_unsigned], bits / 8);
    if (array->field.type.id == WEIR_TYPE_DECIMAL) {
        array->field.type.precision = UINT64_DIGITS;
    }
    return true;
}

static bool set_time(struct weir_arrow_array *array, enum weir_type_id id, uint64_t unit, uint64_t bits)
{
    (void)set_type(array, id, bits / 8);
    array->multiplier = unit == ARROW_SECONDS ? 1000000 : unit == ARROW_MILLISECONDS ? 1000 : 1;
    array->divisor = unit == ARROW_NANOSECONDS ? 1000 : 1;
    if (id != WEIR_TYPE_INTERVAL_DAY) {
        array->field.type.precision = (uint8_t)(unit < ARROW_MICROSECONDS ? 3 * unit : WEIR_TIMESTAMP_PRECISION_MAX);
    }
    return unit <= ARROW_NANOSECONDS && (bits == 32 || bits == 64);
}

static bool set_decimal(struct weir_arrow_array *array, uint64_t precision, uint64_t scale, uint64_t bits)
{
    (void)set_type(array, WEIR_TYPE_DECIMAL, bits / 8);
    array->field.type.precision = (uint8_t)precision;
    array->field.type.scale = (uint8_t)scale;
    return precision >= 1 && precision <= WEIR_DECIMAL_PRECISION_MAX && scale <= precision && (bits == 32 || bits == 64 || bits == 128);
}

static bool set_variable(struct weir_arrow_array *array, enum weir_type_id id)
{
    uint32_t kind = array->kind;
    bool is_large = kind == ARROW_LARGE_BINARY || kind == ARROW_LARGE_UTF8 || kind == ARROW_LARGE_LIST;
    array->has_views = kind == ARROW_BINARY_VIEW || kind == ARROW_UTF8_VIEW;
    array->has_offsets = !array->has_views;
    return set_type(array, id, array->has_views ? sizeof(struct weir_strview) : is_large ? 8 : 4);
}

/* Returns false if the type has no equivalent in SQL. */
static bool read_type(struct weir_flatbuf *flat, size_t type, struct weir_arrow_array *array)
{
    switch (array->kind) {
    case ARROW_NULL:
        return set_type(array, WEIR_TYPE_VARCHAR, 0);
    case ARROW_BOOL:
        return set_type(array, WEIR_TYPE_BOOLEAN, 0);
    case ARROW_INT:
        return set_integer(array, weir__flatbuf_number(flat, type, 0, 4, 0), weir__flatbuf_number(flat, type, 1, 1, 0) != 0);
    case ARROW_FLOAT: {
        uint64_t precision = weir__flatbuf_number(flat, type, 0, 2, 0);
        return precision == 1 ? set_type(array, WEIR_TYPE_FLOAT, 4) : precision == 2 && set_type(array, WEIR_TYPE_DOUBLE, 8);
    }
    case ARROW_DECIMAL:
        return set_decimal(array, weir__flatbuf_number(flat, type, 0, 4, 0), weir__flatbuf_number(flat, type, 1, 4, 0),
                           weir__flatbuf_number(flat, type, 2, 4, 128));
    case ARROW_DATE:
        array->divisor = weir__flatbuf_number(flat, type, 0, 2, ARROW_MILLISECONDS) == ARROW_MILLISECONDS ? MS_PER_DAY : 1;
        return set_type(array, WEIR_TYPE_DATE, array->divisor == 1 ? 4 : 8);
    case ARROW_TIME:
        return set_time(array, WEIR_TYPE_TIME, weir__flatbuf_number(flat, type, 0, 2, ARROW_MILLISECONDS),
                        weir__flatbuf_number(flat, type, 1, 4, 32));
    case ARROW_TIMESTAMP:
        return set_time(array, weir__flatbuf_vector(flat, type, 1, 1).len > 0 ? WEIR_TYPE_TIMESTAMP_LTZ : WEIR_TYPE_TIMESTAMP,
                        weir__flatbuf_number(flat, type, 0, 2, ARROW_SECONDS), 64);
    case ARROW_DURATION:
        return set_time(array, WEIR_TYPE_INTERVAL_DAY, weir__flatbuf_number(flat, type, 0, 2, ARROW_MILLISECONDS), 64);
    case ARROW_UTF8:
    case ARROW_LARGE_UTF8:
    case ARROW_UTF8_VIEW:
        return set_variable(array, WEIR_TYPE_VARCHAR);
    case ARROW_BINARY:
    case ARROW_LARGE_BINARY:
    case ARROW_BINARY_VIEW:
        return set_variable(array, WEIR_TYPE_VARBINARY);
    case ARROW_FIXED_BINARY:
        return set_type(array, WEIR_TYPE_VARBINARY, weir__flatbuf_number(flat, type, 0, 4, 0));
    case ARROW_LIST:
    case ARROW_LARGE_LIST:
        return array->nchildren == 1 && set_variable(array, WEIR_TYPE_ARRAY);
    case ARROW_FIXED_LIST:
        array->list_size = (uint32_t)weir__flatbuf_number(flat, type, 0, 4, 0);
        return array->nchildren == 1 && set_type(array, WEIR_TYPE_ARRAY, 0);
    case ARROW_MAP:
        return array->nchildren == 1 && array->children[0].nchildren == 2 && set_variable(array, WEIR_TYPE_MAP);
    case ARROW_STRUCT:
        return array->nchildren > 0 && set_type(array, WEIR_TYPE_ROW, 0);
    default:
        return false;
    }
}

static enum weir_rc read_children(struct parser *parser, struct weir_slice links, uint32_t depth, struct weir_arrow_array *parent,
                                  struct weir_error *err);

static enum weir_rc read_field(struct parser *parser, size_t field, uint32_t depth, struct weir_arrow_array *array, struct weir_error *err)
{
    struct weir_flatbuf *flat = parser->flat;
    struct weir_slice name = weir__flatbuf_vector(flat, field, ARROW_FIELD_NAME, 1);
    if (name.len > NAME_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "the name of a field has more than %d bytes", NAME_BYTES_MAX);
    }
    *array = (struct weir_arrow_array){.field.name = weir_arena_strndup(parser->arena, name.data, name.len),
                                       .kind = (uint32_t)weir__flatbuf_number(flat, field, ARROW_FIELD_KIND, 1, 0),
                                       .multiplier = 1,
                                       .divisor = 1};
    if (read_children(parser, weir__flatbuf_vector(flat, field, ARROW_FIELD_CHILDREN, 4), depth + 1, array, err) != WEIR_OK) {
        return weir_error_prefix(err, "field \"%s\"", array->field.name);
    }
    if (weir__flatbuf_object(flat, field, ARROW_FIELD_DICTIONARY) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "field \"%s\" is dictionary-encoded; cast it to the type of its values",
                              array->field.name);
    }
    if (!read_type(flat, weir__flatbuf_object(flat, field, ARROW_FIELD_TYPE), array)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the Arrow type of field \"%s\" has no SQL type; cast it, or leave it out",
                              array->field.name);
    }
    if (!weir_type_is_nested(array->field.type.id)) {
        return WEIR_OK;
    }
    const struct weir_arrow_array *owner = array->kind == ARROW_MAP ? array->children : array;
    struct weir_field *parts = weir_arena_alloc(parser->arena, owner->nchildren * sizeof(*parts));
    for (uint32_t i = 0; i < owner->nchildren; i++) {
        parts[i] = owner->children[i].field;
    }
    return weir_type_nest(array->field.type.id, parts, owner->nchildren, &array->field.type, err);
}

static enum weir_rc read_children(struct parser *parser, struct weir_slice links, uint32_t depth, struct weir_arrow_array *parent,
                                  struct weir_error *err)
{
    parser->fields += links.len / 4;
    if (depth > WEIR_TYPE_DEPTH_MAX || parser->fields > WEIR_TYPE_PARTS_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "the schema has more than %d fields or %d levels", WEIR_TYPE_PARTS_MAX, WEIR_TYPE_DEPTH_MAX);
    }
    parent->nchildren = (uint32_t)(links.len / 4);
    parent->children = weir_arena_zalloc(parser->arena, parent->nchildren * sizeof(*parent->children));
    for (size_t i = 0; i < parent->nchildren; i++) {
        size_t field = weir__flatbuf_follow(parser->flat, (size_t)(links.data - parser->flat->bytes.data) + 4 * i);
        if (read_field(parser, field, depth, &parent->children[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__arrow_read_schema(struct weir_flatbuf *flat, size_t header, struct weir_arena *arena, struct weir_arrow_array *out_root,
                                     struct weir_error *err)
{
    if (weir__flatbuf_number(flat, header, ARROW_SCHEMA_ENDIANNESS, 2, 0) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the file is big-endian; write it in little-endian byte order");
    }
    struct parser parser = {.flat = flat, .arena = arena};
    enum weir_rc rc = read_children(&parser, weir__flatbuf_vector(flat, header, ARROW_SCHEMA_FIELDS, 4), 0, out_root, err);
    return flat->failed ? weir_error_set(err, WEIR_CORRUPT, "the Arrow schema is damaged") : rc;
}

/* --- batches --- */

struct binder {
    struct weir_reader nodes, buffers, view_counts;
    struct weir_slice body;
};

static struct weir_slice next_buffer(struct binder *binder)
{
    uint64_t offset = weir_read_u64(&binder->buffers);
    uint64_t bytes = weir_read_u64(&binder->buffers);
    binder->buffers.failed |= offset > binder->body.len || bytes > binder->body.len - offset;
    return binder->buffers.failed ? weir_slice(binder->body.data, 0) : weir_slice(binder->body.data + offset, bytes);
}

static void bind_strings(struct binder *binder, struct weir_arrow_array *array)
{
    if (array->has_offsets) {
        array->data = next_buffer(binder);
    } else if (array->has_views) {
        array->data = binder->body;
        array->view_buffers = weir_slice(binder->buffers.rest.data, 0);
        for (uint64_t left = weir_read_u64(&binder->view_counts); left > 0 && !binder->buffers.failed; left--) {
            (void)next_buffer(binder);
            array->view_buffers.len += ARROW_PAIR_BYTES;
        }
    }
}

/* (ARROW-1) */
static bool bind_array(struct binder *binder, struct weir_arrow_array *array)
{
    array->length = weir_read_u64(&binder->nodes);
    bool has_nulls = weir_read_u64(&binder->nodes) > 0;
    bool is_valid = array->length <= INT32_MAX;
    if (array->kind == ARROW_NULL) {
        return is_valid;
    }
    array->validity = next_buffer(binder);
    array->validity.len = has_nulls ? array->validity.len : 0;
    is_valid &= !has_nulls || array->validity.len >= weir_bitmap_bytes(array->length);
    if (array->kind != ARROW_STRUCT && array->kind != ARROW_FIXED_LIST) {
        array->values = next_buffer(binder);
        size_t needed = array->kind == ARROW_BOOL ? weir_bitmap_bytes(array->length) : (array->length + array->has_offsets) * array->width;
        is_valid &= array->length == 0 || array->values.len >= needed;
    }
    if (weir_type_is_string(array->field.type.id)) {
        bind_strings(binder, array);
    }
    for (uint32_t i = 0; is_valid && i < array->nchildren; i++) {
        is_valid = bind_array(binder, &array->children[i]);
    }
    return is_valid;
}

enum weir_rc weir__arrow_bind(struct weir_arrow_array *root, struct weir_flatbuf *flat, size_t header, struct weir_arrow_body body,
                              struct weir_error *err)
{
    struct binder binder = {.nodes = weir_reader(weir__flatbuf_vector(flat, header, ARROW_BATCH_NODES, ARROW_PAIR_BYTES)),
                            .buffers = weir_reader(body.buffers),
                            .view_counts = weir_reader(weir__flatbuf_vector(flat, header, ARROW_BATCH_VIEW_BUFFERS, 8)),
                            .body = body.bytes};
    root->length = weir__flatbuf_number(flat, header, ARROW_BATCH_ROWS, 8, 0);
    bool is_valid = true;
    for (uint32_t i = 0; is_valid && i < root->nchildren; i++) {
        is_valid = bind_array(&binder, &root->children[i]) && root->children[i].length == root->length;
    }
    if (!is_valid || flat->failed || binder.nodes.failed || binder.buffers.failed || binder.view_counts.failed) {
        return weir_error_set(err, WEIR_CORRUPT, "the buffers of an Arrow batch do not match its schema");
    }
    return WEIR_OK;
}
