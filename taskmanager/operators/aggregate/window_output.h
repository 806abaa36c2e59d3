/* The output of an operator that aggregates by windows: window_start, window_end, keys and results. */
#ifndef WEIR_TASKMANAGER_OPERATORS_AGGREGATE_WINDOW_OUTPUT_H
#define WEIR_TASKMANAGER_OPERATORS_AGGREGATE_WINDOW_OUTPUT_H

#include "taskmanager/operators/aggregate/agg_keys.h"
#include "taskmanager/operators/aggregate/agg_set.h"

struct weir_window_output {
    struct weir_op *op;
    const struct weir_agg_set *set;
    const struct weir_state *state; /* of the accumulators; no batch is made larger than it */
    uint32_t *key_columns;
    bool has_views; /* some column's values have no fixed size */
    struct weir_batch_builder builder;
    bool building; /* rows wait in the builder */
};

/* The result of a COUNT that is not in the payload. */
struct weir_window_count {
    uint32_t call;
    int64_t value;
};

struct weir_window_counts {
    const struct weir_window_count *items;
    uint32_t count;
};

struct weir_window_row {
    int64_t start_ms, end_ms;
    struct weir_slice key;
    const uint8_t *payload;
    struct weir_window_counts counts;
};

void weir_window_output_init(struct weir_window_output *output, struct weir_op *op, const struct weir_agg_set *set,
                             const struct weir_state *state);
void weir_window_output_fini(struct weir_window_output *output); /* accepts zeroed */

/* Writes a row, and emits the batch if that fills it. DATA, CORRUPT. */
enum weir_rc weir_window_output_add(struct weir_window_output *output, const struct weir_window_row *row,
                                    struct weir_error *err) WEIR_CHECKED;

/* Emits the rows that wait, if any. */
enum weir_rc weir_window_output_flush(struct weir_window_output *output, struct weir_error *err) WEIR_CHECKED;

#endif
