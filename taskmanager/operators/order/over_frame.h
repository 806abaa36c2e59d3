/* Where the rows of an ordered partition stand to each other, and to the bounds of a frame. Pure. */
#ifndef WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_FRAME_H
#define WEIR_TASKMANAGER_OPERATORS_ORDER_OVER_FRAME_H

#include "common/data/rowbytes.h"
#include "common/plan/spec_over.h"

struct weir_over_row {
    int64_t position; /* in its partition, from 0 */
    struct weir_slice bytes;
};

/* Whether the order of the OVER `op` does not tell two rows apart. */
bool weir_over_are_peers(const struct weir_opspec *op, struct weir_over_row a, struct weir_over_row b);

struct weir_over_order {
    const struct weir_opspec *op;
    bool is_by_time; /* the frame is a RANGE, and the only sort key is an ascending time */
    struct weir_rowbytes_cell time;
};

struct weir_over_order weir_over_order_of(const struct weir_opspec *op);

int weir__over_compare_to_bound(const struct weir_opspec *op, struct weir_over_row row, struct weir_over_row current, int64_t distance);

/* Negative, 0 or positive, as `row` stands before, at or behind a bound of the current row's frame. */
static inline __attribute__((always_inline)) int weir_over_compare_to_bound(const struct weir_over_order *order, struct weir_over_row row,
                                                                            struct weir_over_row current, int64_t distance)
{
    if (order->is_by_time) {
        struct weir_slice time = weir_rowbytes_read(&order->time, row.bytes), base = weir_rowbytes_read(&order->time, current.bytes);
        if (time.data != NULL && base.data != NULL) {
            __int128 beyond_us =
                (__int128)(int64_t)weir_le_get_u64(time.data) - (int64_t)weir_le_get_u64(base.data) - (__int128)distance * 1000;
            return beyond_us == 0 ? 0 : (distance == 0 ? row.position < current.position : beyond_us < 0) ? -1 : 1;
        }
    }
    return weir__over_compare_to_bound(order->op, row, current, distance);
}

#endif
