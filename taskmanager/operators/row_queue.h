/*
 * The output of an operator that keeps rows as bytes (common/data/rowbytes.h). The operator adds
 * changes one by one, and the queue turns them into batches, column by column.
 *
 * [ROWQUEUE-1] A change takes constant memory, however often it is repeated.
 * [ROWQUEUE-2] The -U of an update stands directly before its +U, in the same batch.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_ROW_QUEUE_H
#define WEIR_TASKMANAGER_OPERATORS_ROW_QUEUE_H

#include "common/base/assert.h"
#include "common/data/rowbytes.h"

/* An output row consists of one or two rows as bytes, and maybe a number. The bytes are borrowed
 * until the queue is empty. An empty slice stands for NULLs. */
struct weir_row_change {
    enum weir_row_kind kind;
    struct weir_slice parts[2];
    int64_t number;
    int64_t times; /* at least 1 */
};

struct weir_row_layout {
    const struct weir_schema *output;   /* the parts' columns; one more column takes the number */
    const struct weir_schema *parts[2]; /* the second may be NULL */
};

struct weir_row_queue {
    struct {
        struct weir_row_layout layout;
        struct weir_mem *mem;
        struct weir_arena *copies;
        struct weir_row_change *changes;
        size_t next, count, cap;
        size_t bytes;
    } priv;
};

/* Makes a batch of rows whose parts are in parts[0] and parts[1]. `wanted` is as for
 * weir_rowbytes_decode. numbers and kinds may be NULL, and are referenced. CORRUPT. */
struct weir_row_parts {
    const struct weir_slice *parts[2];
    struct weir_buffer *numbers, *kinds;
    const bool *wanted;
    uint32_t count;
};
enum weir_rc weir_row_parts_decode(const struct weir_row_layout *layout, const struct weir_row_parts *rows,
                                   struct weir_mem *mem, struct weir_batch **out_batch, struct weir_error *err) WEIR_CHECKED;

void weir_row_queue_init(struct weir_row_queue *queue, struct weir_row_layout layout, struct weir_mem *mem);
void weir_row_queue_fini(struct weir_row_queue *queue); /* accepts zeroed */

void weir__row_queue_grow(struct weir_row_queue *queue);

/* Adds a change. A -U must be followed by a +U with the same `times`. */
static inline void weir_row_queue_add(struct weir_row_queue *queue, const struct weir_row_change *change)
{
    weir_assert(change->times > 0);
    if (queue->priv.count == queue->priv.cap) {
        weir__row_queue_grow(queue);
    }
    /* Copied as a whole, the change would be built on the stack and read back in wider words, which stalls. */
    struct weir_row_change *added = &queue->priv.changes[queue->priv.count++];
    added->kind = change->kind;
    added->parts[0] = weir_slice(change->parts[0].data, change->parts[0].len);
    added->parts[1] = weir_slice(change->parts[1].data, change->parts[1].len);
    added->number = change->number;
    added->times = change->times;
    queue->priv.bytes += change->parts[0].len + change->parts[1].len;
}

/* Adds a change of a row that has one part. */
static inline void weir_row_queue_add_row(struct weir_row_queue *queue, enum weir_row_kind kind, struct weir_slice row,
                                          int64_t times)
{
    weir_row_queue_add(queue, &(struct weir_row_change){.kind = kind, .parts = {row}, .times = times});
}

/* Copies the bytes of a change that is about to be added. The copy lasts until the queue is empty. */
struct weir_slice weir_row_queue_keep(struct weir_row_queue *queue, struct weir_slice bytes);

static inline bool weir_row_queue_is_empty(const struct weir_row_queue *queue)
{
    return queue->priv.count == 0;
}

/* True from half a batch on, and until the queue has been emptied. It still accepts changes. */
static inline bool weir_row_queue_is_full(const struct weir_row_queue *queue)
{
    return queue->priv.count >= WEIR_BATCH_ROWS_MAX / 2 || queue->priv.bytes >= WEIR_BATCH_BYTES_MAX / 2;
}

/* Removes the first changes of a queue that is not empty, and gives them as a batch. CORRUPT. */
enum weir_rc weir_row_queue_pop(struct weir_row_queue *queue, struct weir_batch **out_batch, struct weir_error *err)
    WEIR_CHECKED;

#endif
