/*
 * Lookup joins, temporal joins and ML_PREDICT have two parts. A first operator finds the rows that
 * belong to each input row, its matches, and appends them as one column of BYTES. MATCHES then pairs
 * the row with each of them. A RECALL between the two gives a retraction the matches that its row had.
 *
 * In that column, each match is a u32 length and the row's bytes (common/data/rowbytes.h).
 */
#ifndef WEIR_COMMON_PLAN_SPEC_MATCHES_H
#define WEIR_COMMON_PLAN_SPEC_MATCHES_H

#include "common/plan/spec_keys.h"

enum { WEIR_MATCHES_BYTES_MAX = 16 << 20 }; /* of one key of a lookup table */

/* The output has the input's columns, then those of `row`. */
struct weir_matches_spec {
    uint32_t column;
    const struct weir_schema *row;
    const struct weir_expr *condition; /* a BOOLEAN over the output that a pair must meet, or NULL */
    bool outer;                        /* a row without a pair is kept, with NULLs */
};

/* For `check`: whether the operator's output is its first input and a column of matches. */
bool weir_spec_appends_matches(const struct weir_opspec *op);

#endif
