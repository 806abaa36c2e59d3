#include "common/data/rowbytes.h"

#include "common/base/assert.h"
#include "common/base/bitmap.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "values are copied as they lie in columns");

/* Where a column lies in a row. */
struct cell {
    uint32_t column;
    uint32_t offset;
    uint32_t width;
};

static uint32_t cell_width(enum weir_type_id id)
{
    return id == WEIR_TYPE_BOOLEAN ? 1 : weir_type_is_view(id) ? sizeof(uint32_t) : weir_type_width(id);
}

static uint32_t first_offset(const struct weir_schema *schema)
{
    return (uint32_t)weir_bitmap_bytes(weir_schema_count(schema));
}

static uint32_t fixed_bytes(const struct weir_schema *schema)
{
    uint32_t bytes = first_offset(schema);
    for (uint32_t c = 0; c < weir_schema_count(schema); c++) {
        bytes += cell_width(weir_schema_field(schema, c)->type.id);
    }
    return bytes;
}

/* The common widths are copied without a call. */
static inline void copy_cell(uint8_t *to, const uint8_t *from, uint32_t width)
{
    if (width == 8) {
        memcpy(to, from, 8);
    } else if (width == 4) {
        memcpy(to, from, 4);
    } else if (width == 16) {
        memcpy(to, from, 16);
    } else {
        memcpy(to, from, width);
    }
}

/* --- encoding --------------------------------------------------------------------------------- */

struct encoder {
    const uint16_t *rows;
    uint32_t count;
    uint8_t **starts;
    struct weir_slice *made; /* len is how far the row has been written */
};

static void add_string_bytes(struct encoder encoder, const struct weir_column *col)
{
    const struct weir_strview *views = WEIR_COLUMN_VALUES(col, const struct weir_strview);
    for (uint32_t i = 0; i < encoder.count; i++) {
        uint32_t row = encoder.rows == NULL ? i : encoder.rows[i];
        encoder.made[i].len += weir_column_is_null(col, row) ? 0 : views[row].len;
    }
}

/* The most common width has a loop without branches on the type. */
static void encode_words(struct encoder encoder, const struct weir_column *col, struct cell cell)
{
    const uint64_t *words = WEIR_COLUMN_VALUES(col, const uint64_t);
    const uint8_t *validity = col->validity == NULL ? NULL : col->validity->data;
    for (uint32_t i = 0; i < encoder.count; i++) {
        uint32_t row = encoder.rows == NULL ? i : encoder.rows[i];
        if (validity == NULL || weir_bitmap_get(validity, row)) {
            memcpy(encoder.starts[i] + cell.offset, &words[row], 8);
        } else {
            weir_bitmap_set(encoder.starts[i], cell.column);
        }
    }
}

static void encode_column(struct encoder encoder, struct weir_column col, struct cell cell)
{
    bool is_view = weir_type_is_view(col.type.id);
    const uint8_t *values = col.values->data;
    if (cell.width == 8) {
        encode_words(encoder, &col, cell);
        return;
    }
    for (uint32_t i = 0; i < encoder.count; i++) {
        uint32_t row = encoder.rows == NULL ? i : encoder.rows[i];
        uint8_t *to = encoder.starts[i];
        if (weir_column_is_null(&col, row)) {
            weir_bitmap_set(to, cell.column);
        } else if (is_view) {
            struct weir_slice string = weir_column_slice(&col, row);
            uint32_t len = (uint32_t)string.len;
            memcpy(to + cell.offset, &len, sizeof(len));
            memcpy(to + encoder.made[i].len, string.data, len);
            encoder.made[i].len += len;
        } else if (col.type.id == WEIR_TYPE_BOOLEAN) {
            to[cell.offset] = weir_bitmap_get(values, row);
        } else {
            copy_cell(to + cell.offset, values + (size_t)row * cell.width, cell.width);
        }
    }
}

struct weir_slice *weir_rowbytes_encode(const struct weir_batch *batch, const uint16_t *rows, uint32_t count,
                                        struct weir_arena *arena)
{
    weir_assert(rows != NULL || count <= batch->nrows);
    struct encoder encoder = {
        .rows = rows,
        .count = count,
        .starts = weir_arena_alloc(arena, count * sizeof(*encoder.starts)),
        .made = weir_arena_zalloc(arena, count * sizeof(*encoder.made)),
    };
    for (uint32_t c = 0; c < batch->ncols; c++) {
        if (weir_type_is_view(batch->cols[c].type.id)) {
            add_string_bytes(encoder, &batch->cols[c]);
        }
    }
    size_t fixed = fixed_bytes(batch->schema);
    size_t total = count * fixed;
    for (uint32_t i = 0; i < count; i++) {
        total += encoder.made[i].len;
    }
    uint8_t *at = weir_arena_zalloc(arena, total);
    for (uint32_t i = 0; i < count; i++) {
        encoder.starts[i] = at;
        at += fixed + encoder.made[i].len;
        encoder.made[i] = weir_slice(encoder.starts[i], fixed);
    }
    struct cell cell = {.offset = first_offset(batch->schema)};
    for (; cell.column < batch->ncols; cell.column++, cell.offset += cell.width) {
        cell.width = cell_width(batch->cols[cell.column].type.id);
        encode_column(encoder, batch->cols[cell.column], cell);
    }
    return encoder.made;
}

/* --- decoding --------------------------------------------------------------------------------- */

struct decoder {
    const struct weir_slice *rows;
    uint32_t count;
    size_t *read; /* for each row, where its next string begins */
    uint8_t nulls; /* find_nulls of the present eight columns */
    struct weir_mem *mem;
};

/* A bit for each of the eight columns from `first` on: whether any row has NULL there. */
static uint8_t find_nulls(struct decoder decoder, uint32_t first)
{
    uint8_t nulls = 0;
    for (uint32_t i = 0; i < decoder.count; i++) {
        nulls |= decoder.rows[i].len == 0 ? 0xff : decoder.rows[i].data[first / 8];
    }
    return nulls;
}

static struct weir_buffer *decode_validity(struct decoder decoder, struct cell cell)
{
    struct weir_buffer *validity = NULL;
    for (uint32_t i = 0; i < decoder.count; i++) {
        if (decoder.rows[i].len > 0 && !weir_bitmap_get(decoder.rows[i].data, cell.column)) {
            continue;
        }
        if (validity == NULL) {
            validity = weir_buffer_create(weir_bitmap_bytes(decoder.count), decoder.mem);
            weir_bitmap_fill(validity->data, 0, decoder.count, true);
        }
        weir_bitmap_clear(validity->data, i);
    }
    return validity;
}

static void decode_fixed(struct decoder decoder, struct cell cell, struct weir_column *col)
{
    bool is_boolean = col->type.id == WEIR_TYPE_BOOLEAN;
    size_t bytes = is_boolean ? weir_bitmap_bytes(decoder.count) : (size_t)decoder.count * cell.width;
    col->values = weir_buffer_create(bytes, decoder.mem);
    uint8_t *values = col->values->data;
    if (cell.width == 8 && col->validity == NULL) {
        for (size_t i = 0; i < decoder.count; i++) {
            memcpy(values + i * 8, decoder.rows[i].data + cell.offset, 8);
        }
        return;
    }
    for (uint32_t i = 0; i < decoder.count; i++) {
        if (decoder.rows[i].len == 0) {
            continue;
        }
        const uint8_t *from = decoder.rows[i].data + cell.offset;
        if (is_boolean) {
            weir_bitmap_put(values, i, *from != 0);
        } else {
            copy_cell(values + (size_t)i * cell.width, from, cell.width);
        }
    }
}

static uint32_t string_length(struct weir_slice row, struct cell cell)
{
    uint32_t len = 0;
    if (row.len > 0) {
        memcpy(&len, row.data + cell.offset, sizeof(len));
    }
    return len;
}

/* False if a string goes beyond its row. */
static bool skip_strings(struct decoder decoder, struct cell cell)
{
    for (uint32_t i = 0; i < decoder.count; i++) {
        decoder.read[i] += string_length(decoder.rows[i], cell);
        if (decoder.read[i] > decoder.rows[i].len) {
            return false;
        }
    }
    return true;
}

/* Sets the lengths of the views, and gives the column room for its long strings. False if a string
 * goes beyond its row. */
static bool decode_lengths(struct decoder decoder, struct cell cell, struct weir_column *col)
{
    col->values = weir_buffer_create(decoder.count * sizeof(struct weir_strview), decoder.mem);
    struct weir_strview *views = WEIR_COLUMN_VALUES(col, struct weir_strview);
    size_t long_bytes = 0;
    for (uint32_t i = 0; i < decoder.count; i++) {
        views[i].len = string_length(decoder.rows[i], cell);
        if (views[i].len > decoder.rows[i].len - decoder.read[i]) {
            return false;
        }
        long_bytes += views[i].len > sizeof(views[i].u.inlined) ? views[i].len : 0;
    }
    weir_assert(long_bytes <= UINT32_MAX); /* callers decode about a batch's bytes at a time */
    if (long_bytes > 0) {
        col->data = weir_malloc(sizeof(struct weir_buffer *));
        col->data[col->ndata++] = weir_buffer_create(long_bytes, decoder.mem);
    }
    return true;
}

static void decode_strings(struct decoder decoder, const struct weir_column *col)
{
    struct weir_strview *views = WEIR_COLUMN_VALUES(col, struct weir_strview);
    uint32_t offset = 0;
    for (uint32_t i = 0; i < decoder.count; i++) {
        struct weir_strview *view = &views[i];
        if (view->len == 0) {
            continue;
        }
        const uint8_t *from = decoder.rows[i].data + decoder.read[i];
        decoder.read[i] += view->len;
        if (view->len <= sizeof(view->u.inlined)) {
            memcpy(view->u.inlined, from, view->len);
        } else {
            memcpy(view->u.ref.prefix, from, sizeof(view->u.ref.prefix));
            memcpy(col->data[0]->data + offset, from, view->len);
            view->u.ref.offset = offset;
            offset += view->len;
        }
    }
}

static bool decode_column(struct decoder decoder, struct cell cell, struct weir_column *col)
{
    col->validity = weir_bitmap_get(&decoder.nulls, cell.column % 8) ? decode_validity(decoder, cell) : NULL;
    if (!weir_type_is_view(col->type.id)) {
        decode_fixed(decoder, cell, col);
        return true;
    }
    if (!decode_lengths(decoder, cell, col)) {
        return false;
    }
    decode_strings(decoder, col);
    return true;
}

enum weir_rc weir_rowbytes_decode(const struct weir_schema *schema, const struct weir_slice *rows, uint32_t count,
                                  const bool *wanted, struct weir_mem *mem, struct weir_column *out_cols,
                                  struct weir_error *err)
{
    weir_assert(count <= WEIR_BATCH_ROWS_MAX);
    size_t read[WEIR_BATCH_ROWS_MAX];
    struct decoder decoder = {.rows = rows, .count = count, .read = read, .mem = mem};
    size_t fixed = fixed_bytes(schema);
    bool fits = true;
    for (uint32_t i = 0; i < count; i++) {
        read[i] = rows[i].len == 0 ? 0 : fixed;
        fits = fits && read[i] <= rows[i].len;
    }
    struct weir_buffer *zeros = wanted == NULL ? NULL : weir_buffer_create(count * sizeof(struct weir_strview), mem);
    struct cell cell = {.offset = first_offset(schema)};
    for (; fits && cell.column < weir_schema_count(schema); cell.column++, cell.offset += cell.width) {
        out_cols[cell.column] = (struct weir_column){.type = weir_schema_field(schema, cell.column)->type};
        cell.width = cell_width(out_cols[cell.column].type.id);
        decoder.nulls = cell.column % 8 == 0 ? find_nulls(decoder, cell.column) : decoder.nulls;
        if (wanted == NULL || wanted[cell.column]) {
            fits = decode_column(decoder, cell, &out_cols[cell.column]);
        } else {
            out_cols[cell.column].values = weir_buffer_ref(zeros);
            fits = !weir_type_is_view(out_cols[cell.column].type.id) || skip_strings(decoder, cell);
        }
    }
    weir_buffer_unref(zeros);
    for (uint32_t i = 0; i < count; i++) {
        fits = fits && read[i] == rows[i].len;
    }
    if (fits) {
        return WEIR_OK;
    }
    for (uint32_t c = 0; c < cell.column; c++) {
        weir_column_unref(&out_cols[c]);
    }
    return weir_error_set(err, WEIR_CORRUPT, "a row in the state does not have the %u columns of the operator's input",
                          weir_schema_count(schema));
}

/* --- single values ---------------------------------------------------------------------------- */

struct weir_item weir_rowbytes_item(const struct weir_schema *schema, struct weir_slice row, uint32_t column)
{
    const struct weir_item null = {.is_null = true};
    size_t strings_before = 0;
    struct cell cell = {.offset = first_offset(schema)};
    for (;; cell.column++, cell.offset += cell.width) {
        enum weir_type_id id = weir_schema_field(schema, cell.column)->type.id;
        cell.width = cell_width(id);
        if (cell.offset + cell.width > row.len) {
            return null;
        }
        bool is_view = weir_type_is_view(id);
        size_t len = is_view ? string_length(row, cell) : cell.width;
        if (cell.column == column) {
            size_t at = is_view ? fixed_bytes(schema) + strings_before : cell.offset;
            bool is_null = weir_bitmap_get(row.data, column) || at + len > row.len;
            return is_null ? null : (struct weir_item){.bytes = weir_slice(row.data + at, len)};
        }
        strings_before += is_view ? len : 0;
    }
}

struct weir_rowbytes_cell weir_rowbytes_cell(const struct weir_schema *schema, uint32_t column)
{
    enum weir_type_id id = weir_schema_field(schema, column)->type.id;
    struct weir_rowbytes_cell cell = {schema, column, first_offset(schema), weir_type_is_view(id) ? 0 : cell_width(id)};
    for (uint32_t c = 0; c < column; c++) {
        cell.offset += cell_width(weir_schema_field(schema, c)->type.id);
    }
    return cell;
}
