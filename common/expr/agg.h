/*
 * Aggregate functions: accumulators of a fixed size that lie inline in a state slot.
 *
 * An accumulator is plain bytes without pointers, and zeros are the empty one. An aggregate that
 * keeps strings or lists has a handle into a heap (weir_agg_heap), which its owner serialises along.
 *
 * A bound call has at most one argument: binding puts several into a ROW. docs/reference/sql/aggregates.md
 * lists the functions and their types. A new one is a row in agg.c and a struct weir_agg.
 */
#ifndef WEIR_COMMON_EXPR_AGG_H
#define WEIR_COMMON_EXPR_AGG_H

#include "common/data/batch.h"
#include "common/expr/expr.h"

enum { WEIR_AGG_BYTES_MAX = 64 };

/* Owns the strings and lists of accumulators; one per state table. One thread. */
struct weir_agg_heap;
struct weir_agg_heap *weir_agg_heap_create(struct weir_mem *mem);
void weir_agg_heap_destroy(struct weir_agg_heap *heap);
/* The memory that its values take. */
uint64_t weir_agg_heap_bytes(const struct weir_agg_heap *heap);
/* The length of the longest value that the heap has ever held. */
uint32_t weir_agg_heap_longest_bytes(const struct weir_agg_heap *heap);

/* The values that decide a result. After a retraction, an aggregate that cannot take rows back is
 * computed anew from these. */
enum weir_agg_reads {
    WEIR_AGG_READS_ALL, /* in the order of their arrival */
    WEIR_AGG_READS_FIRST,
    WEIR_AGG_READS_LAST,
    WEIR_AGG_READS_MIN,
    WEIR_AGG_READS_MAX,
};

/* One aggregate with its kernels: static table row chosen by function and argument type. */
struct weir_agg {
    const char *name;
    uint32_t acc_bytes; /* multiple of 8, at most WEIR_AGG_BYTES_MAX */
    bool retractable;   /* whether -U/-D rows can be applied (COUNT, SUM, AVG; MIN and MAX cannot) */
    bool uses_heap;
    bool takes_nulls; /* NULL counts as a value */
    bool is_ordered;  /* the result depends on the order of rows; merge puts `from` behind `into` */
    bool has_sort_key; /* the argument is ROW(BYTES, value, ...), and equal bytes mean equal values */
    bool grows;       /* the accumulator grows with its values, so aggregating early saves little */
    enum weir_agg_reads reads;

    /*
     * Adds rows: for i in [0, count): the accumulator at accs[i] + offset takes the value of physical row rows[i] of `arg` (NULL for
     * COUNT(*)). NULL values are skipped, unless takes_nulls.
     * sign[i] is +1 or -1 when sign is not NULL (a retraction). Several i may name one
     * accumulator. DATA: overflow. RESOURCE.
     */
    enum weir_rc (*update)(uint8_t *const *accs, uint32_t offset, const struct weir_column *arg, const uint16_t *rows, uint32_t count,
                           const int8_t *sign, struct weir_agg_heap *heap, struct weir_error *err);
    /* into += from. */
    enum weir_rc (*merge)(uint8_t *into, const uint8_t *from, struct weir_agg_heap *into_heap, const struct weir_agg_heap *from_heap,
                          struct weir_error *err);
    /* Like merge, but a sum wraps around instead of failing: returns 1 or -1 if it did, by direction,
     * else 0. After several calls the sum is exact if these add up to 0. NULL where merge cannot fail. */
    int (*merge_wrapping)(uint8_t *into, const uint8_t *from);
    /* Writes the result at `row` of a builder column of the result type. */
    enum weir_rc (*result)(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_type type, struct weir_column_builder *col,
                           uint32_t row, struct weir_error *err);
    /* For a column whose values have 8 bytes: writes the result of accs[i] + offset at rows[i].
     * False: some of them need `result`. May be NULL. */
    bool (*results_i64)(uint8_t *const *accs, uint32_t offset, const uint16_t *rows, uint32_t count,
                        struct weir_column_builder *col);
    /* Frees what acc holds in the heap. NULL when uses_heap is false. */
    void (*release)(uint8_t *acc, struct weir_agg_heap *heap);
    /* Partial accumulator to bytes and back, version 1 (exchange between local and global aggregation, snapshots). NULL when the
     * accumulator's own acc_bytes bytes (little endian) are the encoding. decode: CORRUPT. */
    void (*encode)(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_buf *out);
    enum weir_rc (*decode)(struct weir_slice bytes, uint8_t *acc, struct weir_agg_heap *heap, struct weir_error *err);
};

/* The implementation for a bound aggregate (name and argument type; arg_type ignored for COUNT(*)). INVALID: none, with what exists.
 * DISTINCT is refused with UNSUPPORTED. Static; any thread. */
enum weir_rc weir_agg_find(const struct weir_expr *bound_agg, const struct weir_agg **out_agg, struct weir_error *err) WEIR_CHECKED;

/* The implementation for a caller that sees to DISTINCT itself. If rows will be retracted, sums of
 * doubles are compensated, and each retractable accumulator returns to zeros with its last value. */
const struct weir_agg *weir_agg_choose(const struct weir_expr *bound_agg, bool retracts);

/* True if the call needs its values kept beside its accumulator: because it is DISTINCT, or because
 * it cannot take retracted rows back. */
bool weir_agg_keeps_values(const struct weir_expr *bound_agg, bool retracts);

/* The first level at which a cluster has the aggregate for this type of argument. */
uint32_t weir_agg_level(const struct weir_expr *bound_agg);

/* The result type of aggregate `name` over an argument (used by binding). */
enum weir_rc weir_agg_result_type(const char *name, bool star, struct weir_type arg, struct weir_type *out_type, struct weir_error *err)
    WEIR_CHECKED;

#endif
