#include "taskmanager/io/client/once_rows.h"

#include "common/base/assert.h"
#include "common/data/rowbytes.h"

enum { FORMAT_VERSION = 1, FIRST_TAG = FORMAT_VERSION << 4 };

void weir__once_rows_clear(struct weir__once_rows *rows)
{
    weir_mem_uncharge(rows->mem, rows->bytes.len);
    weir_buf_fini(&rows->bytes);
    rows->count = 0;
}

void weir__once_rows_encode(const struct weir_batch *batch, struct weir_buf *out, uint32_t *out_ends)
{
    const uint16_t *sel = weir_batch_sel(batch);
    const uint8_t *kinds = weir_batch_kinds(batch);
    struct weir_arena *arena = weir_arena_create(0);
    uint32_t count = weir_batch_rows(batch);
    const struct weir_slice *encoded = weir_rowbytes_encode(batch, sel, count, arena);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t *record = weir_buf_reserve(out, 1 + encoded[i].len);
        record[0] = (uint8_t)(FIRST_TAG + (kinds == NULL ? WEIR_INSERT : kinds[sel == NULL ? i : sel[i]]));
        memcpy(record + 1, encoded[i].data, encoded[i].len);
        out->len += 1 + encoded[i].len;
        out_ends[i] = (uint32_t)out->len;
    }
    weir_arena_destroy(arena);
}

uint8_t weir__once_rows_kind(const struct weir_drain_chunk *chunk, uint32_t record)
{
    uint32_t start = record == 0 ? 0 : chunk->ends[record - 1];
    return start < chunk->ends[record] ? (uint8_t)(chunk->bytes[start] - FIRST_TAG) : WEIR_INSERT;
}

void weir__once_rows_add(struct weir__once_rows *rows, const struct weir_drain_chunk *chunk, uint32_t first, uint32_t count)
{
    weir_assert(count > 0);
    weir_assert(count <= WEIR_BATCH_ROWS_MAX - rows->count);
    uint32_t start = first == 0 ? 0 : chunk->ends[first - 1];
    uint32_t bytes = chunk->ends[first + count - 1] - start;
    for (uint32_t i = first; i < first + count; i++) {
        rows->ends[rows->count++] = (uint32_t)rows->bytes.len + chunk->ends[i] - start;
    }
    weir_buf_put(&rows->bytes, chunk->bytes + start, bytes);
    weir_mem_charge(rows->mem, bytes);
}

enum weir_rc weir__once_rows_split(struct weir_slice record, enum weir_row_kind *out_kind, struct weir_slice *out_row,
                                   struct weir_error *err)
{
    uint8_t tag = record.len > 0 ? record.data[0] : 0;
    if (tag < FIRST_TAG || tag > FIRST_TAG + WEIR_DELETE) {
        return weir_error_set(err, WEIR_CORRUPT, "the sink's log has a record that is no row of version %d", FORMAT_VERSION);
    }
    *out_kind = (enum weir_row_kind)(tag - FIRST_TAG);
    *out_row = weir_slice(record.data + 1, record.len - 1);
    return WEIR_OK;
}

static enum weir_rc split_records(const struct weir__once_rows *rows, uint8_t *kinds, struct weir_slice *values,
                                  struct weir_error *err)
{
    for (uint32_t i = 0, start = 0; i < rows->count; start = rows->ends[i++]) {
        enum weir_row_kind kind = WEIR_INSERT;
        if (weir__once_rows_split(weir_slice(rows->bytes.data + start, rows->ends[i] - start), &kind, &values[i], err) != WEIR_OK) {
            return err->rc;
        }
        kinds[i] = (uint8_t)kind;
    }
    return WEIR_OK;
}

enum weir_rc weir__once_rows_decode(const struct weir__once_rows *rows, const struct weir_schema *schema,
                                    struct weir_batch **out_batch, struct weir_error *err)
{
    weir_assert(rows->count > 0);
    struct weir_buffer *kinds = weir_buffer_create(rows->count, rows->mem);
    struct weir_slice *values = weir_calloc(rows->count, sizeof(*values));
    struct weir_column *cols = weir_calloc(weir_schema_count(schema), sizeof(*cols));
    enum weir_rc rc = split_records(rows, kinds->data, values, err);
    if (rc == WEIR_OK) {
        rc = weir_rowbytes_decode(schema, values, rows->count, NULL, rows->mem, cols, err);
    }
    if (rc == WEIR_OK) {
        *out_batch = weir_batch_make_take(schema, cols, rows->count, NULL, 0, weir_buffer_ref(kinds), rows->mem);
    }
    weir_free(cols);
    weir_free(values);
    weir_buffer_unref(kinds);
    return rc;
}
