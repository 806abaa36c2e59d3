#include "common/layout/state_key.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/hash.h"
#include "common/data/datetime.h"
#include "common/data/number.h"
#include "common/data/rowkey.h"
#include "common/data/value.h"

#include <strings.h>

enum { TRIES_MAX = 4096, SHOWN_BYTES_MAX = 80 };

bool weir_state_key_applies(const struct weir_opspec *op)
{
    return weir_flow_has_state(op) && weir_layout_is_keyed(op) && op->tag != WEIR_OP_TIME_SORT;
}

struct weir_key_columns weir_state_key_columns(const struct weir_flow_node *node, struct weir_arena *arena)
{
    struct weir_layout_input input = weir_layout_input(node->op, 0);
    struct weir_field *fields = weir_arena_alloc(arena, input.keys.count * sizeof(*fields));
    for (uint32_t i = 0; i < input.keys.count; i++) {
        uint32_t column = input.keys.columns[i];
        fields[i] = *weir_schema_field(input.schema, column);
        fields[i].name = weir_flow_name(node, fields[i].name, node->inputs[0][column], arena);
        fields[i].type.not_null = false;
    }
    return (struct weir_key_columns){.fields = fields, .count = input.keys.count, .nspread = input.keys.nspread};
}

/* --- one value --------------------------------------------------------------------------------- */

static bool is_word(struct weir_slice text, const char *word)
{
    return text.len == strlen(word) && strncasecmp((const char *)text.data, word, text.len) == 0;
}

static bool read_integer(struct weir_slice text, struct weir_value *value)
{
    int64_t most = INT64_MAX >> (64 - 8 * weir_type_width(value->type.id));
    return weir_i64_read(text, &value->u.i64) == WEIR_OK && value->u.i64 <= most && value->u.i64 >= -most - 1;
}

static bool read_float(struct weir_slice text, double *out_value)
{
    if (is_word(text, "NaN")) {
        *out_value = __builtin_nan("");
    } else if (is_word(text, "Infinity") || is_word(text, "-Infinity")) {
        *out_value = text.data[0] == '-' ? -__builtin_inf() : __builtin_inf();
    } else {
        return weir_f64_read(text, out_value) == WEIR_OK;
    }
    return true;
}

/* A number with more digits behind the point than the column has is refused: rounded, it would be
 * another key. The precision is not checked, since the other input of a join may have a greater one. */
static bool read_decimal(struct weir_slice text, struct weir_value *value)
{
    const uint8_t *point = text.len == 0 ? NULL : memchr(text.data, '.', text.len);
    for (size_t at = point == NULL ? text.len : (size_t)(point - text.data) + 1 + value->type.scale; at < text.len; at++) {
        if (text.data[at] != '0') {
            return false;
        }
    }
    return weir_decimal_read(text, WEIR_DECIMAL_PRECISION_MAX, value->type.scale, &value->u.decimal) == WEIR_OK;
}

static bool read_base64(struct weir_slice text, struct weir_arena *arena, struct weir_value *value)
{
    uint8_t *bytes = weir_arena_alloc(arena, text.len + 1);
    value->u.str.data = bytes;
    return weir_base64_read(text, bytes, &value->u.str.len);
}

static bool is_readable(enum weir_type_id id)
{
    return id == WEIR_TYPE_BOOLEAN || weir_type_is_numeric(id) || weir_type_is_string(id) || weir_type_is_time(id);
}

static bool read_value(struct weir_slice text, struct weir_value *value)
{
    enum weir_type_id id = value->type.id;
    weir_assert(is_readable(id));
    if (weir_type_is_string(id)) {
        value->u.str = text;
        return true;
    }
    if (id == WEIR_TYPE_BOOLEAN) {
        value->u.boolean = is_word(text, "TRUE");
        return value->u.boolean || is_word(text, "FALSE");
    }
    if (id == WEIR_TYPE_DATE) {
        int32_t days = 0;
        bool is_date = weir_date_read(text, &days) == WEIR_OK;
        value->u.i64 = days;
        return is_date;
    }
    if (weir_type_is_time(id)) {
        return (id == WEIR_TYPE_TIME ? weir_time_read : weir_timestamp_read)(text, &value->u.i64) == WEIR_OK;
    }
    if (id == WEIR_TYPE_DECIMAL) {
        return read_decimal(text, value);
    }
    return weir_type_is_integer(id) ? read_integer(text, value) : read_float(text, &value->u.f64);
}

/* --- all values -------------------------------------------------------------------------------- */

struct parser {
    struct weir_key_columns columns;
    struct weir_arena *arena;
    struct weir_value *values;   /* of the reading that is being tried */
    struct weir_value *readings; /* the complete ones, one after the other */
    uint32_t nreadings, tries;
    bool gave_up;
    /* The value furthest to the right that its column did not take. */
    const struct weir_field *refuser;
    struct weir_slice refused;
};

static void read_from(struct parser *parser, uint32_t column, struct weir_slice rest);

/* Gives the column the first `len` bytes, which a comma or the end follows. */
static void try_value(struct parser *parser, uint32_t column, struct weir_slice rest, size_t len)
{
    const struct weir_field *field = &parser->columns.fields[column];
    struct weir_slice text = weir_slice(rest.data, len);
    struct weir_slice behind = len == rest.len ? weir_slice(NULL, 0) : weir_slice(rest.data + len + 1, rest.len - len - 1);
    bool is_null = weir_slice_eq_str(text, "NULL");
    if (is_null) {
        parser->values[column] = (struct weir_value){.type = field->type, .is_null = true};
        read_from(parser, column + 1, behind);
    }
    parser->values[column] = (struct weir_value){.type = field->type};
    bool is_base64 = parser->columns.uses_base64 && field->type.id == WEIR_TYPE_VARBINARY;
    if (is_base64 ? read_base64(text, parser->arena, &parser->values[column]) : read_value(text, &parser->values[column])) {
        read_from(parser, column + 1, behind);
    } else if (!is_null && (parser->refuser == NULL || parser->refuser < field)) {
        parser->refuser = field;
        parser->refused = text;
    }
}

/* Tries every way to divide `rest` among the columns from this one on. */
static void read_from(struct parser *parser, uint32_t column, struct weir_slice rest)
{
    uint32_t count = parser->columns.count;
    bool is_complete = column == count;
    parser->gave_up |= ++parser->tries > TRIES_MAX || (is_complete && parser->nreadings == WEIR_STATE_KEY_READINGS_MAX);
    if (parser->gave_up) {
        return;
    }
    if (is_complete) {
        memcpy(parser->readings + (size_t)parser->nreadings++ * count, parser->values, count * sizeof(*parser->values));
        return;
    }
    if (column + 1 == count) {
        try_value(parser, column, rest, rest.len);
        return;
    }
    bool may_have_commas = weir_type_is_string(parser->columns.fields[column].type.id);
    for (size_t len = 0; len < rest.len && !parser->gave_up; len++) {
        if (rest.data[len] == ',') {
            try_value(parser, column, rest, len);
            if (!may_have_commas) {
                return;
            }
        }
    }
}

/* The readings become a batch, so that they are encoded and hashed by the code that does it for rows. */
enum weir_rc weir_state_key_encode(struct weir_key_columns columns, const struct weir_value *values, uint32_t count, struct weir_arena *arena,
                                   struct weir_state_keys *out_keys, struct weir_error *err)
{
    weir_assert(count > 0 && count <= WEIR_STATE_KEY_READINGS_MAX);
    struct weir_field *fields = weir_arena_alloc(arena, columns.count * sizeof(*fields));
    uint32_t *indices = weir_arena_alloc(arena, columns.count * sizeof(*indices));
    for (uint32_t i = 0; i < columns.count; i++) {
        fields[i] = (struct weir_field){.name = weir_arena_fmt(arena, "k%u", i), .type = columns.fields[i].type};
        indices[i] = i;
    }
    struct weir_schema *schema = NULL;
    if (weir_schema_create(fields, columns.count, WEIR_NO_COLUMN, &schema, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, schema, count, NULL);
    for (uint32_t i = 0; i < count * columns.count; i++) {
        weir_value_put(&values[i], &builder.cols[i % columns.count], i / columns.count);
    }
    builder.nrows = out_keys->count = count;
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    memcpy(out_keys->keys, weir_rowkeys_encode(batch, indices, columns.count, arena), out_keys->count * sizeof(*out_keys->keys));
    weir_rowkeys_hash(batch, indices, columns.nspread, arena, out_keys->hashes);
    weir_batch_unref(batch);
    weir_batch_builder_fini(&builder);
    weir_schema_unref(schema);
    return WEIR_OK;
}

static const char *shown(struct weir_slice text, struct weir_arena *arena)
{
    bool is_long = text.len > SHOWN_BYTES_MAX;
    return weir_arena_fmt(arena, "\"%.*s%s\"", is_long ? SHOWN_BYTES_MAX : (int)text.len, (const char *)text.data, is_long ? "..." : "");
}

static enum weir_rc refuse(const struct parser *parser, struct weir_slice text, struct weir_arena *arena, struct weir_error *err)
{
    const char *wanted = "";
    for (uint32_t i = 0; i < parser->columns.count; i++) {
        const struct weir_field *field = &parser->columns.fields[i];
        wanted = weir_arena_fmt(arena, "%s%s%s %s", wanted, i == 0 ? "" : ", ", field->name, weir_type_text(field->type).text);
    }
    const char *what = text.data == NULL ? "no key was given" : weir_arena_fmt(arena, "the key %s has too few values", shown(text, arena));
    if (parser->refuser != NULL) {
        what = weir_arena_fmt(arena, "%s is not a value of the key's column %s", shown(parser->refused, arena), parser->refuser->name);
    }
    return weir_error_set(err, WEIR_INVALID, "%s; expected (%s), written as SQL prints it, without quotes%s", what, wanted,
                          parser->columns.count > 1 ? " and with commas between the values" : "");
}

enum weir_rc weir_state_key_parse(struct weir_key_columns columns, struct weir_slice text, struct weir_arena *arena,
                                  struct weir_state_keys *out_keys, struct weir_error *err)
{
    if (columns.count == 0) {
        *out_keys = (struct weir_state_keys){.count = 1, .keys = {weir_slice_str("")}, .hashes = {weir_hash_bytes("", 0, 0)}};
        return text.len == 0 ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "its state has no key columns; leave the key out");
    }
    for (const struct weir_field *field = columns.fields; field < columns.fields + columns.count; field++) {
        if (!is_readable(field->type.id)) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "a key cannot be read whose column %s is %s; take a savepoint, and use "
                                  "`weir state show`", field->name, weir_type_text(field->type).text);
        }
    }
    struct parser parser = {.columns = columns,
                            .arena = arena,
                            .values = weir_arena_alloc(arena, columns.count * sizeof(*parser.values)),
                            .readings = weir_arena_alloc(arena, columns.count * sizeof(*parser.values) * WEIR_STATE_KEY_READINGS_MAX)};
    if (text.data != NULL) {
        read_from(&parser, 0, text);
    }
    if (parser.gave_up) {
        return weir_error_set(err, WEIR_INVALID, "the key %s can be divided among its columns in too many ways; take a savepoint, and use "
                              "`weir state show`", shown(text, arena));
    }
    return parser.nreadings == 0 ? refuse(&parser, text, arena, err)
                                 : weir_state_key_encode(columns, parser.readings, parser.nreadings, arena, out_keys, err);
}
