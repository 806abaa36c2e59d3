#include "taskmanager/formats/arrow/arrow_encode.h"

#include "common/base/bitmap.h"
#include "common/data/nested.h"
#include "taskmanager/formats/arrow/arrow_numbers.h"
#include "taskmanager/formats/arrow/flatbuf.h"

static size_t slot(size_t table, size_t field)
{
    return table + field * WEIR_FLATBUF_SLOT_BYTES;
}

/* Returns the link to the message's header. */
static size_t begin_message(uint64_t kind, size_t body_bytes, struct weir_buf *out)
{
    weir_buf_put_u64(out, ARROW_CONTINUATION);
    weir_buf_put_u32(out, 0);
    return slot(weir__flatbuf_put_table(out, out->len - 4, (const uint64_t[]){ARROW_VERSION_5, kind, 0, body_bytes}, 4),
                ARROW_MESSAGE_HEADER);
}

static void end_message(size_t start, struct weir_buf *out)
{
    weir__flatbuf_pad(out, 0);
    weir_buf_set_u32(out, start + 4, (uint32_t)(out->len - start - ARROW_PREFIX_BYTES));
}

/* --- the schema --- */

static const struct arrow_type {
    uint64_t kind;
    size_t count;
    uint64_t parameters[2];
} arrow_types[] = {
    [WEIR_TYPE_NULL] = {ARROW_NULL, 0, {0}},
    [WEIR_TYPE_BOOLEAN] = {ARROW_BOOL, 0, {0}},
    [WEIR_TYPE_TINYINT] = {ARROW_INT, 2, {8, true}},
    [WEIR_TYPE_SMALLINT] = {ARROW_INT, 2, {16, true}},
    [WEIR_TYPE_INT] = {ARROW_INT, 2, {32, true}},
    [WEIR_TYPE_BIGINT] = {ARROW_INT, 2, {64, true}},
    [WEIR_TYPE_FLOAT] = {ARROW_FLOAT, 1, {1}},
    [WEIR_TYPE_DOUBLE] = {ARROW_FLOAT, 1, {2}},
    [WEIR_TYPE_DECIMAL] = {ARROW_DECIMAL, 2, {0}},
    [WEIR_TYPE_VARCHAR] = {ARROW_UTF8, 0, {0}},
    [WEIR_TYPE_VARBINARY] = {ARROW_BINARY, 0, {0}},
    [WEIR_TYPE_DATE] = {ARROW_DATE, 1, {0}},
    [WEIR_TYPE_TIME] = {ARROW_TIME, 2, {ARROW_MICROSECONDS, 64}},
    [WEIR_TYPE_TIMESTAMP] = {ARROW_TIMESTAMP, 1, {ARROW_MICROSECONDS}},
    [WEIR_TYPE_TIMESTAMP_LTZ] = {ARROW_TIMESTAMP, 2, {ARROW_MICROSECONDS}},
    [WEIR_TYPE_INTERVAL_YEAR] = {ARROW_INT, 2, {32, true}},
    [WEIR_TYPE_INTERVAL_DAY] = {ARROW_DURATION, 1, {ARROW_MICROSECONDS}},
    [WEIR_TYPE_ROW] = {ARROW_STRUCT, 0, {0}},
    [WEIR_TYPE_ARRAY] = {ARROW_LIST, 0, {0}},
    [WEIR_TYPE_MAP] = {ARROW_MAP, 0, {0}},
    [WEIR_TYPE_MULTISET] = {ARROW_MAP, 0, {0}},
};

/* Returns the position of the links to the field's children. */
static size_t put_field_head(size_t link, const char *name, struct weir_type type, bool is_nullable, size_t children, struct weir_buf *out)
{
    const struct arrow_type *arrow = &arrow_types[type.id];
    const uint64_t digits[] = {type.precision, type.scale};
    size_t field = weir__flatbuf_put_table(out, link, (const uint64_t[]){0, is_nullable, arrow->kind, 0, WEIR_FLATBUF_ABSENT, 0}, 6);
    (void)weir__flatbuf_put_vector(out, slot(field, ARROW_FIELD_NAME), name, strlen(name), 1);
    size_t parameters = weir__flatbuf_put_table(out, slot(field, ARROW_FIELD_TYPE),
                                                type.id == WEIR_TYPE_DECIMAL ? digits : arrow->parameters, arrow->count);
    if (type.id == WEIR_TYPE_TIMESTAMP_LTZ) {
        (void)weir__flatbuf_put_vector(out, slot(parameters, 1), "UTC", strlen("UTC"), 1);
    }
    return weir__flatbuf_put_vector(out, slot(field, ARROW_FIELD_CHILDREN), NULL, children, 4);
}

static void put_field(size_t link, const char *name, struct weir_type type, bool is_nullable, struct weir_buf *out)
{
    size_t count = type.parts != NULL ? type.parts->count : 0;
    bool is_map = weir_type_is_map(type.id);
    size_t links = put_field_head(link, name, type, is_nullable, is_map ? 1 : count, out);
    if (is_map) {
        links = put_field_head(links, "entries", (struct weir_type){.id = WEIR_TYPE_ROW}, false, count, out);
    }
    for (size_t i = 0; i < count; i++) {
        const struct weir_field *part = &type.parts->fields[i];
        const char *role = i == 0 ? "key" : "value";
        put_field(links + 4 * i, type.id == WEIR_TYPE_ROW ? part->name : is_map ? role : "item", part->type, !is_map || i > 0, out);
    }
}

void weir_arrow_put_schema(const struct weir_schema *schema, bool with_kinds, struct weir_buf *out)
{
    size_t start = out->len;
    size_t header = weir__flatbuf_put_table(out, begin_message(ARROW_HEADER_SCHEMA, 0, out), (const uint64_t[]){0, 0}, 2);
    size_t links = weir__flatbuf_put_vector(out, slot(header, ARROW_SCHEMA_FIELDS), NULL, weir_schema_count(schema) + with_kinds, 4);
    if (with_kinds) {
        put_field(links, "op", weir_type_of(WEIR_TYPE_TINYINT), true, out);
    }
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        const struct weir_field *field = weir_schema_field(schema, i);
        put_field(links + 4 * ((size_t)i + with_kinds), field->name, field->type, true, out);
    }
    end_message(start, out);
}

/* --- batches --- */

struct encoder {
    struct weir_buf nodes, buffers, body;
    bool has_null_key;
};

/* Returns zeroed memory, which is valid until the next buffer is added. */
static uint8_t *add_buffer(struct encoder *encoder, size_t bytes)
{
    size_t padded = (bytes + 7) / 8 * 8;
    weir_buf_put_u64(&encoder->buffers, encoder->body.len);
    weir_buf_put_u64(&encoder->buffers, bytes);
    uint8_t *buffer = memset(weir_buf_reserve(&encoder->body, padded + 1), 0, padded);
    encoder->body.len += padded;
    return buffer;
}

static void add_node(struct encoder *encoder, size_t count, size_t nulls)
{
    weir_buf_put_u64(&encoder->nodes, count);
    weir_buf_put_u64(&encoder->nodes, nulls);
}

static void put_items(struct encoder *encoder, struct weir_type type, const struct weir_item *items, size_t count);

static void put_strings(struct encoder *encoder, const struct weir_item *items, size_t count)
{
    uint8_t *offsets = add_buffer(encoder, 4 * (count + 1));
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        total += items[i].bytes.len;
        weir_le_put_u32(offsets + 4 * (i + 1), (uint32_t)total);
    }
    uint8_t *to = add_buffer(encoder, total);
    for (size_t i = 0; i < count; i++) {
        to = items[i].bytes.len > 0 ? mempcpy(to, items[i].bytes.data, items[i].bytes.len) : to;
    }
}

static void put_nested(struct encoder *encoder, struct weir_type type, const struct weir_item *items, size_t count)
{
    uint32_t nparts = type.parts->count;
    bool is_row = type.id == WEIR_TYPE_ROW;
    size_t total = is_row ? count : 0;
    if (!is_row) {
        uint8_t *offsets = add_buffer(encoder, 4 * (count + 1));
        for (size_t i = 0; i < count; i++) {
            total += weir_nested_open(items[i].bytes).count / nparts;
            weir_le_put_u32(offsets + 4 * (i + 1), (uint32_t)total);
        }
    }
    if (weir_type_is_map(type.id)) {
        add_node(encoder, total, 0); /* the entries */
        (void)add_buffer(encoder, 0);
    }
    struct weir_item *children = weir_calloc(total + 1, sizeof(*children));
    for (uint32_t part = 0; part < nparts; part++) {
        struct weir_item *child = children;
        for (size_t i = 0; i < count; i++) {
            struct weir_nested nested = weir_nested_open(items[i].bytes);
            for (uint32_t k = 0; k < (is_row ? 1 : nested.count / nparts); k++, child++) {
                *child = weir_nested_item(&nested, k * nparts + part);
                encoder->has_null_key |= child->is_null && part == 0 && weir_type_is_map(type.id);
            }
        }
        put_items(encoder, type.parts->fields[part].type, children, total);
    }
    weir_free(children);
}

static void put_fixed(struct encoder *encoder, size_t width, const struct weir_item *items, size_t count)
{
    uint8_t *values = add_buffer(encoder, width == 0 ? weir_bitmap_bytes(count) : width * count);
    for (size_t i = 0; i < count; i++) {
        if (width == 0) {
            weir_bitmap_put(values, i, items[i].bytes.len > 0 && items[i].bytes.data[0] != 0);
        } else if (items[i].bytes.len == width) {
            memcpy(values + i * width, items[i].bytes.data, width);
        }
    }
}

static void put_items(struct encoder *encoder, struct weir_type type, const struct weir_item *items, size_t count)
{
    size_t nulls = 0;
    for (size_t i = 0; i < count; i++) {
        nulls += items[i].is_null;
    }
    add_node(encoder, count, nulls);
    if (type.id == WEIR_TYPE_NULL) {
        return;
    }
    uint8_t *validity = add_buffer(encoder, nulls > 0 ? weir_bitmap_bytes(count) : 0);
    for (size_t i = 0; nulls > 0 && i < count; i++) {
        weir_bitmap_put(validity, i, !items[i].is_null);
    }
    if (weir_type_is_nested(type.id)) {
        put_nested(encoder, type, items, count);
    } else if (weir_type_is_string(type.id)) {
        put_strings(encoder, items, count);
    } else {
        put_fixed(encoder, weir_type_width(type.id), items, count);
    }
}

/* Columns of a fixed width have Arrow's layout already. */
static void put_column(struct encoder *encoder, const struct weir_column *col, uint32_t count)
{
    if (weir_type_is_view(col->type.id)) {
        struct weir_item *items = weir_malloc((count + 1) * sizeof(*items));
        for (uint32_t i = 0; i < count; i++) {
            items[i].is_null = weir_column_is_null(col, i);
            items[i].bytes = items[i].is_null ? weir_slice(NULL, 0) : weir_column_slice(col, i);
        }
        put_items(encoder, col->type, items, count);
        weir_free(items);
        return;
    }
    size_t bitmap_bytes = weir_bitmap_bytes(count);
    if (col->validity != NULL) {
        add_node(encoder, count, count - weir_bitmap_count(col->validity->data, count));
        memcpy(add_buffer(encoder, bitmap_bytes), col->validity->data, bitmap_bytes);
    } else {
        add_node(encoder, count, 0);
        (void)add_buffer(encoder, 0);
    }
    size_t bytes = col->type.id == WEIR_TYPE_BOOLEAN ? bitmap_bytes : (size_t)count * weir_type_width(col->type.id);
    memcpy(add_buffer(encoder, bytes), col->values->data, bytes);
}

static void put_message(const struct encoder *encoder, uint32_t rows, struct weir_buf *out)
{
    size_t start = out->len;
    size_t header =
        weir__flatbuf_put_table(out, begin_message(ARROW_HEADER_BATCH, encoder->body.len, out), (const uint64_t[]){rows, 0, 0}, 3);
    (void)weir__flatbuf_put_vector(out, slot(header, ARROW_BATCH_NODES), encoder->nodes.data, encoder->nodes.len / ARROW_PAIR_BYTES,
                                   ARROW_PAIR_BYTES);
    (void)weir__flatbuf_put_vector(out, slot(header, ARROW_BATCH_BUFFERS), encoder->buffers.data, encoder->buffers.len / ARROW_PAIR_BYTES,
                                   ARROW_PAIR_BYTES);
    end_message(start, out);
    weir_buf_put_slice(out, weir_buf_slice(&encoder->body));
}

enum weir_rc weir_arrow_put_batch(const struct weir_batch *batch, bool with_kinds, struct weir_buf *out, struct weir_error *err)
{
    struct weir_batch *selected = batch->sel != NULL ? weir_batch_repeat(batch, weir_batch_sel(batch), batch->nsel) : NULL;
    const struct weir_batch *rows = selected != NULL ? selected : batch;
    struct encoder encoder = {0};
    if (with_kinds) {
        add_node(&encoder, rows->nrows, 0);
        (void)add_buffer(&encoder, 0);
        uint8_t *kinds = add_buffer(&encoder, rows->nrows);
        if (rows->row_kinds != NULL) {
            memcpy(kinds, rows->row_kinds->data, rows->nrows);
        }
    }
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < rows->ncols; i++) {
        const char *name = weir_schema_field(rows->schema, i)->name;
        put_column(&encoder, &rows->cols[i], rows->nrows);
        if (encoder.has_null_key) {
            rc = weir_error_set(err, WEIR_DATA,
                                "column \"%s\" has a map with a NULL key, which Arrow cannot hold; replace it with COALESCE", name);
        } else if (encoder.body.len > INT32_MAX) {
            rc = weir_error_set(err, WEIR_LIMIT, "a batch exceeds Arrow's limit of 2 GiB at column \"%s\"; select smaller values", name);
        }
    }
    if (rc == WEIR_OK) {
        put_message(&encoder, rows->nrows, out);
    }
    weir_buf_fini(&encoder.nodes);
    weir_buf_fini(&encoder.buffers);
    weir_buf_fini(&encoder.body);
    weir_batch_unref(selected);
    return rc;
}
