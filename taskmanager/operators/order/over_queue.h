/*
 * The values that one aggregate of OVER keeps by position (OVERAGG-2), as a double-ended queue in a MAP.
 *
 * Changes are collected while a partition is computed, and are then written together. So a value that a
 * later row of the same watermark displaces is never stored, and each end is erased as one range.
 *
 *     u32 prefix | position -> u8 1 and the value's bytes, or nothing for NULL
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_QUEUE_H
#define WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_QUEUE_H

#include "taskmanager/state/state.h"

enum weir_queue_end { WEIR_QUEUE_FRONT, WEIR_QUEUE_BACK };

struct weir_over_value {
    int64_t position;
    struct weir_slice item; /* as weir_rowbytes_read gives it */
};

/* Which partition's values are meant. It changes only when all queues have been written. */
struct weir_over_values {
    struct weir_state *map;
    struct weir_state_rows key;
};

struct weir_over_queue;

struct weir_over_queue *weir_over_queue_create(const struct weir_over_values *values, uint32_t prefix);
void weir_over_queue_destroy(struct weir_over_queue *queue); /* accepts NULL */

/* Returns the value at an end, which is borrowed until the next call, or NULL. `pop` may follow, and removes it. */
const struct weir_over_value *weir_over_queue_peek(struct weir_over_queue *queue, enum weir_queue_end end);
enum weir_rc weir_over_queue_pop(struct weir_over_queue *queue, enum weir_queue_end end, struct weir_error *err) WEIR_CHECKED;

/* Appends a value, whose bytes are borrowed until the queue is written. */
enum weir_rc weir_over_queue_push(struct weir_over_queue *queue, int64_t position, struct weir_slice item, struct weir_error *err)
    WEIR_CHECKED;

/* Applies the changes to the MAP. `pop` and `push` do so when there are many. RESOURCE, CORRUPT. */
enum weir_rc weir_over_queue_write(struct weir_over_queue *queue, struct weir_error *err) WEIR_CHECKED;

/* Begins a scan of all values of a queue that has been written. */
void weir_over_queue_scan(const struct weir_over_queue *queue, struct weir_state_scan *scan);

/* A value to its stored form, and back. */
void weir_over_item_encode(struct weir_buf *out, struct weir_slice item);
struct weir_slice weir_over_item_decode(struct weir_slice stored);

#endif
