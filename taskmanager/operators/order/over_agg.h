/*
 * One aggregate of OVER. Rows enter its frame in order, and leave it in the same order.
 *
 * [OVERAGG-1] An accumulator follows the frame if no row leaves, or if it can take rows back. With
 *     DISTINCT, a MAP counts each value, and only its first entry and its last exit count.
 * [OVERAGG-2] Otherwise the MAP has the frame's values by position, and each result is computed from
 *     those that decide it. For MIN and MAX a value removes the worse ones before it, so the first
 *     one is the result. With DISTINCT, the MAP counts the values while a result is computed.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_AGG_H
#define WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_AGG_H

#include "common/expr/agg_user.h"
#include "taskmanager/operators/op_keyed.h"
#include "taskmanager/operators/order/over_queue.h"

/* What the aggregates of one operator share. */
struct weir_over_context {
    const struct weir_schema *input;
    struct weir_mem *mem;
    struct weir_agg_heap *heap;
    struct weir_hosts *hosts;
    struct weir_state_scan scan;
    struct weir_buf order, value;
    /* The present partition. */
    struct weir_over_values values; /* an order begins with the u32 offset of its accumulator */
    uint8_t *payload;
};

struct weir_over_agg {
    struct weir_over_context *context;
    const struct weir_expr *call;
    const struct weir_agg *agg;
    struct weir_user_agg *user;         /* NULL: the function is built in */
    uint32_t offset;                    /* of its accumulator in the payload */
    struct weir_over_queue *queue;      /* NULL unless OVERAGG-2 applies */
    struct weir_rowbytes_cell argument_cell, filter_cell;
    struct weir_batch_builder argument; /* one value, as kernels want it */
};

/* The caller has set context, call and offset. `slides`: rows will leave. */
enum weir_rc weir_over_agg_init(struct weir_over_agg *agg, bool slides, struct weir_error *err) WEIR_CHECKED;
void weir_over_agg_fini(struct weir_over_agg *agg); /* accepts zeroed */

/* The row at a position enters the frame (sign 1) or leaves it (sign -1). AGAIN: the call is to be
 * repeated. The row is borrowed until the queue is written. DATA, RESOURCE, CORRUPT. */
enum weir_rc weir_over_agg_move(struct weir_over_agg *agg, int64_t position, struct weir_slice row, int8_t sign,
                                struct weir_error *err) WEIR_CHECKED;

enum weir_rc weir_over_agg_result(struct weir_over_agg *agg, struct weir_column_builder *col, uint32_t row,
                                  struct weir_error *err) WEIR_CHECKED;

/* The accumulator's part of a weir_state_codec. */
void weir_over_agg_encode(const struct weir_over_agg *agg, const uint8_t *payload, struct weir_buf *out);
enum weir_rc weir_over_agg_decode(const struct weir_over_agg *agg, struct weir_reader *reader, uint8_t *payload,
                                  struct weir_error *err) WEIR_CHECKED;
void weir_over_agg_release(const struct weir_over_agg *agg, uint8_t *payload);

#endif
