#include "taskmanager/operators/row_queue.h"

#include "common/base/assert.h"
#include "common/base/vec.h"

enum weir_rc weir_row_parts_decode(const struct weir_row_layout *layout, const struct weir_row_parts *rows,
                                   struct weir_mem *mem, struct weir_batch **out_batch, struct weir_error *err)
{
    struct weir_column *cols = weir_calloc(weir_schema_count(layout->output), sizeof(*cols));
    uint32_t ncols = 0;
    enum weir_rc rc = WEIR_OK;
    for (uint32_t part = 0; part < 2 && layout->parts[part] != NULL; part++) {
        const bool *wanted = rows->wanted == NULL ? NULL : rows->wanted + ncols;
        rc = weir_rowbytes_decode(layout->parts[part], rows->parts[part], rows->count, wanted, mem, cols + ncols, err);
        if (rc != WEIR_OK) {
            goto out;
        }
        ncols += weir_schema_count(layout->parts[part]);
    }
    if (ncols < weir_schema_count(layout->output)) {
        cols[ncols] = (struct weir_column){.type = weir_type_of(WEIR_TYPE_BIGINT), .values = weir_buffer_ref(rows->numbers)};
    }
    *out_batch = weir_batch_make_take(layout->output, cols, rows->count, NULL, 0, weir_buffer_ref(rows->kinds), mem);
    ncols = 0;
out:
    for (uint32_t i = 0; i < ncols; i++) {
        weir_column_unref(&cols[i]);
    }
    weir_free(cols);
    return rc;
}

void weir_row_queue_init(struct weir_row_queue *queue, struct weir_row_layout layout, struct weir_mem *mem)
{
    *queue = (struct weir_row_queue){.priv = {.layout = layout, .mem = mem, .copies = weir_arena_create(0)}};
}

void weir_row_queue_fini(struct weir_row_queue *queue)
{
    weir_arena_destroy(queue->priv.copies);
    weir_free(queue->priv.changes);
}

static size_t change_bytes(const struct weir_row_change *change)
{
    return change->parts[0].len + change->parts[1].len;
}

void weir__row_queue_grow(struct weir_row_queue *queue)
{
    queue->priv.changes = weir_vec_grow(queue->priv.changes, &queue->priv.cap, sizeof(*queue->priv.changes), queue->priv.count + 1);
}

struct weir_slice weir_row_queue_keep(struct weir_row_queue *queue, struct weir_slice bytes)
{
    return weir_arena_slice(queue->priv.copies, bytes);
}

/* Removes the rows of one batch, and notes the change that each comes from. Returns their number. */
static uint32_t take_rows(struct weir_row_queue *queue, const struct weir_row_change **out_rows)
{
    uint32_t count = 0;
    size_t bytes = 0;
    while (queue->priv.next < queue->priv.count && count + 2 <= WEIR_BATCH_ROWS_MAX && bytes < WEIR_BATCH_BYTES_MAX) {
        struct weir_row_change *change = &queue->priv.changes[queue->priv.next];
        uint32_t together = change->kind == WEIR_UPDATE_BEFORE ? 2 : 1;
        weir_assert(queue->priv.next + together <= queue->priv.count);
        for (uint32_t i = 0; i < together; i++) {
            out_rows[count++] = &change[i];
            bytes += change_bytes(&change[i]);
        }
        queue->priv.next += --change->times == 0 ? together : 0;
    }
    return count;
}

enum weir_rc weir_row_queue_pop(struct weir_row_queue *queue, struct weir_batch **out_batch, struct weir_error *err)
{
    weir_assert(!weir_row_queue_is_empty(queue));
    const struct weir_row_change *taken[WEIR_BATCH_ROWS_MAX];
    uint32_t count = take_rows(queue, taken);
    struct weir_slice *parts = weir_malloc(2 * sizeof(*parts) * count);
    struct weir_buffer *numbers = weir_buffer_create(count * sizeof(int64_t), queue->priv.mem);
    struct weir_buffer *kinds = weir_buffer_create(count, queue->priv.mem);
    struct weir_row_parts rows = {.parts = {parts, parts + count}, .numbers = numbers, .count = count};
    for (uint32_t i = 0; i < count; i++) {
        parts[i] = taken[i]->parts[0];
        parts[count + i] = taken[i]->parts[1];
        memcpy(numbers->data + i * sizeof(int64_t), &taken[i]->number, sizeof(int64_t));
        kinds->data[i] = (uint8_t)taken[i]->kind;
        rows.kinds = taken[i]->kind == WEIR_INSERT ? rows.kinds : kinds;
    }
    enum weir_rc rc = weir_row_parts_decode(&queue->priv.layout, &rows, queue->priv.mem, out_batch, err);
    weir_buffer_unref(kinds);
    weir_buffer_unref(numbers);
    weir_free(parts);
    if (queue->priv.next == queue->priv.count) {
        queue->priv.next = queue->priv.count = queue->priv.bytes = 0;
        weir_arena_reset(queue->priv.copies);
    }
    return rc;
}
