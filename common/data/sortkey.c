#include "common/data/sortkey.h"

#include "common/base/assert.h"
#include "common/data/nested.h"

#include <math.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "a value's bytes are reversed to make them big endian");

enum { TAG_NULL_FIRST = 0, TAG_VALUE = 1, TAG_NULL_LAST = 2 };

/* The most bytes that the value can take behind its tag. */
static size_t value_bytes_max(const struct weir_column *col, uint32_t row)
{
    if (weir_column_is_null(col, row)) {
        return 0;
    }
    if (weir_type_is_string(col->type.id)) {
        return 2 * weir_column_slice(col, row).len + 2;
    }
    return col->type.id == WEIR_TYPE_BOOLEAN ? 1 : col->type.id == WEIR_TYPE_FLOAT ? 8 : weir_type_width(col->type.id);
}

/* Each put_ function returns the end of what it has written. */
static uint8_t *put_string(uint8_t *to, struct weir_slice string, uint8_t flip)
{
    for (size_t i = 0; i < string.len; i++) {
        *to++ = string.data[i] ^ flip;
        if (string.data[i] == 0) {
            *to++ = (uint8_t)~flip;
        }
    }
    *to++ = flip;
    *to++ = flip;
    return to;
}

static uint8_t *put_word(uint8_t *to, uint64_t word, uint8_t flip)
{
    word = __builtin_bswap64(flip != 0 ? ~word : word);
    memcpy(to, &word, sizeof(word));
    return to + sizeof(word);
}

static uint8_t *put_double(uint8_t *to, double value, uint8_t flip)
{
    uint64_t bits = 0;
    if (isnan(value)) {
        bits = INT64_MAX;
    } else if (value != 0) {
        memcpy(&bits, &value, sizeof(bits));
    }
    return put_word(to, value < 0 ? ~bits : bits | (1ULL << 63), flip);
}

static uint8_t *put_integer(uint8_t *to, const uint8_t *value, size_t width, uint8_t flip)
{
    if (width == 8) {
        return put_word(to, weir_le_get_u64(value) ^ (1ULL << 63), flip);
    }
    for (size_t i = 0; i < width; i++) {
        to[i] = value[width - 1 - i] ^ flip;
    }
    to[0] ^= 0x80;
    return to + width;
}

static uint8_t *put_value(uint8_t *to, const struct weir_column *col, uint32_t row, struct weir_sort_key key)
{
    if (weir_column_is_null(col, row)) {
        *to = key.nulls_last ? TAG_NULL_LAST : TAG_NULL_FIRST;
        return to + 1;
    }
    *to++ = TAG_VALUE;
    uint8_t flip = key.descending ? 0xff : 0;
    if (weir_type_is_string(col->type.id)) {
        return put_string(to, weir_column_slice(col, row), flip);
    }
    if (col->type.id == WEIR_TYPE_DOUBLE) {
        return put_double(to, WEIR_COLUMN_VALUES(col, const double)[row], flip);
    }
    if (col->type.id == WEIR_TYPE_FLOAT) {
        return put_double(to, (double)WEIR_COLUMN_VALUES(col, const float)[row], flip);
    }
    if (col->type.id == WEIR_TYPE_BOOLEAN) {
        *to = (uint8_t)(weir_column_bool(col, row) ^ flip);
        return to + 1;
    }
    size_t width = weir_type_width(col->type.id);
    return put_integer(to, col->values->data + row * width, width, flip);
}

void weir_sortkey_put_value(struct weir_buf *out, const struct weir_value *value, struct weir_sort_key key)
{
    weir_buf_put_u8(out, !value->is_null ? TAG_VALUE : key.nulls_last ? TAG_NULL_LAST : TAG_NULL_FIRST);
    if (value->is_null) {
        return;
    }
    struct weir_item_room room;
    struct weir_slice bytes = weir_item_of(value, &room).bytes;
    enum weir_type_id id = value->type.id;
    uint8_t flip = key.descending ? 0xff : 0, *to = weir_buf_reserve(out, 2 * bytes.len + 2);
    uint8_t *end = weir_type_is_view(id)                             ? put_string(to, bytes, flip)
                   : id == WEIR_TYPE_DOUBLE || id == WEIR_TYPE_FLOAT ? put_double(to, value->u.f64, flip)
                                                                     : put_integer(to, bytes.data, bytes.len, flip);
    out->len += (size_t)(end - to);
}

struct weir_slice *weir_sortkeys_make(const struct weir_batch *batch, const struct weir_sort_key *keys, uint32_t nkeys,
                                      struct weir_arena *arena)
{
    uint32_t count = weir_batch_rows(batch);
    const uint16_t *sel = weir_batch_sel(batch);
    struct weir_slice *made = weir_arena_zalloc(arena, count * sizeof(*made));
    size_t total = 0;
    for (uint32_t k = 0; k < nkeys; k++) {
        weir_assert(keys[k].column < batch->ncols);
        for (uint32_t i = 0; i < count; i++) {
            size_t bytes = 1 + value_bytes_max(&batch->cols[keys[k].column], sel == NULL ? i : sel[i]);
            made[i].len += bytes;
            total += bytes;
        }
    }
    uint8_t **ends = weir_arena_alloc(arena, count * sizeof(*ends));
    uint8_t *at = weir_arena_alloc(arena, total);
    for (uint32_t i = 0; i < count; i++) {
        made[i].data = ends[i] = at;
        at += made[i].len;
    }
    for (uint32_t k = 0; k < nkeys; k++) {
        const struct weir_column col = batch->cols[keys[k].column];
        for (uint32_t i = 0; i < count; i++) {
            ends[i] = put_value(ends[i], &col, sel == NULL ? i : sel[i], keys[k]);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        made[i].len = (size_t)(ends[i] - made[i].data);
    }
    return made;
}
