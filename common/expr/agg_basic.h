/*
 * The aggregates' kernels and what they need of the heap. Internal to common/expr.
 */
#ifndef WEIR_COMMON_EXPR_AGG_BASIC_H
#define WEIR_COMMON_EXPR_AGG_BASIC_H

#include "common/expr/agg.h"
#include "common/expr/fn.h"

enum { WEIR_AGG_AVG_SCALE_MIN = 6 }; /* of an average or a variance of DECIMALs */

#define ACC(c_type, acc) ((c_type *)(void *)(acc))
#define CONST_ACC(c_type, acc) ((const c_type *)(const void *)(acc))

/* agg_basic.c */
extern const struct weir_agg weir__agg_count;
const struct weir_agg *weir__agg_sum(enum weir_phys phys, bool average); /* of a number */
const struct weir_agg *weir__agg_extreme(enum weir_phys phys, bool greatest);

/* Writes an integer or an unscaled DECIMAL as the result of aggregate `name`. DATA: it does not fit. */
enum weir_rc weir__agg_put_exact(__int128 value, const char *name, struct weir_type type, struct weir_column_builder *col,
                                 uint32_t row, struct weir_error *err) WEIR_CHECKED;

/* Writes the sum of no values: NULL, or 0 if the type is NOT NULL, as that of SUM0 is. */
void weir__agg_put_no_sum(struct weir_type type, struct weir_column_builder *col, uint32_t row);

/* agg_stat.c */
extern const struct weir_agg weir__agg_compensated_sum, weir__agg_compensated_avg;
extern const struct weir_agg weir__agg_var_pop, weir__agg_var_samp, weir__agg_stddev_pop, weir__agg_stddev_samp;

/* agg_list.c */
extern const struct weir_agg weir__agg_first_value, weir__agg_last_value, weir__agg_single_value;
extern const struct weir_agg weir__agg_listagg, weir__agg_array_agg, weir__agg_collect;
extern const struct weir_agg weir__agg_json_array, weir__agg_json_object;
extern const struct weir_agg weir__agg_arg_min, weir__agg_arg_max, weir__agg_sorted_listagg, weir__agg_sorted_array_agg;

/* Ends the writer, and writes its value as a result. DATA: the value is too long. */
struct weir_nested_writer;
enum weir_rc weir__agg_put_nested(struct weir_nested_writer *writer, struct weir_column_builder *col, uint32_t row,
                                  struct weir_error *err) WEIR_CHECKED;

/* agg_percentile.c */
extern const struct weir_agg weir__agg_percentile, weir__agg_approx_percentile;

/* True if a DOUBLE, or each element of an ARRAY<DOUBLE>, lies between 0 and 1. */
bool weir__agg_are_percentages(const struct weir_value *value);

/* A value by its handle (never 0); borrowed until the next put or drop. */
struct weir_slice weir__agg_heap_get(const struct weir_agg_heap *heap, uint64_t handle);
/* Replaces the value of a handle, or makes one for handle 0 or one that is shared; returns the handle. */
uint64_t weir__agg_heap_put(struct weir_agg_heap *heap, uint64_t handle, struct weir_slice value);
/* Lengthens the value of a handle that is not shared, or makes one for handle 0. The caller fills
 * *out_room. DATA: the value is too long. RESOURCE. */
enum weir_rc weir__agg_heap_extend(struct weir_agg_heap *heap, uint64_t *handle, size_t bytes, uint8_t **out_room,
                                   struct weir_error *err) WEIR_CHECKED;
/* Returns DATA for a value beyond WEIR_RECORD_BYTES_MAX. */
enum weir_rc weir__agg_too_long(struct weir_error *err);
/* One more accumulator holds the handle. The value is freed when the last of them drops it. */
void weir__agg_heap_share(struct weir_agg_heap *heap, uint64_t handle);
void weir__agg_heap_drop(struct weir_agg_heap *heap, uint64_t handle);

#endif
