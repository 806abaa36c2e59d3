/*
 * LOOKUP and PREDICT call an outside system with some columns of each row, the arguments, and append
 * its answer as a column of matches (spec_matches.h). LOOKUP gets the table's rows that have this
 * key. PREDICT gets one row of the model's outputs, or none if it falls back to NULL.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_CALL_H
#define WEIR_COMMON_PLAN_SPEC_CALL_H

#include "common/plan/spec_matches.h"

enum {
    WEIR_CALL_CAPACITY_DEFAULT = 2 * WEIR_BATCH_ROWS_MAX,
    WEIR_CALL_COUNT_MAX = 1000000,          /* of capacity and miss_retries */
    WEIR_CALL_WAIT_MAX_MS = 24 * 3600 * 1000, /* of timeout_ms and miss_delay_ms */
};

/* What the hint LOOKUP or the configuration of ML_PREDICT says. */
struct weir_call_options {
    uint32_t capacity;     /* input stops when so many rows wait; no more calls than that are under way */
    uint32_t timeout_ms;   /* of a request; 0: the connector's own */
    bool unordered;        /* a row that has its answer need not wait for earlier ones */
    uint32_t miss_retries; /* how often a key without rows is looked up again */
    uint32_t miss_delay_ms;
};

struct weir_call_spec {
    const struct weir_table_spec *table;  /* or the model; a match has the columns of its schema */
    const struct weir_schema *parameters; /* the table's key columns, or the model's INPUT */
    const uint32_t *arguments;            /* the input's column for each parameter */
    uint32_t narguments;
    const uint32_t *spread; /* the columns by which the input is hashed, if any */
    uint32_t nspread;
    struct weir_call_options options;
    const char *database; /* of a model in the stored catalog, which ALTER MODEL can change; else NULL */
};

/* The table or model that the operator calls, or NULL if it is of another kind. */
const struct weir_table_spec *weir_call_table(const struct weir_opspec *op);

/* Appends the options that differ from their defaults. */
void weir_call_options_format(const struct weir_call_options *options, struct weir_buf *out);

#endif
