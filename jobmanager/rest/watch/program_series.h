/*
 * Writes the metrics that Flink programs have registered, in Prometheus format. Their bytes come from user
 * code (docs/internals/hosted-chains.md), and one invalid or repeated series would make Prometheus reject
 * the whole page. So those are left out. Pure.
 */
#ifndef WEIR_JOBMANAGER_REST_WATCH_PROGRAM_SERIES_H
#define WEIR_JOBMANAGER_REST_WATCH_PROGRAM_SERIES_H

#include "common/base/buf.h"

struct weir_program_value;

/* It is {0} at first. */
struct weir_program_series {
    struct weir_program_value *values;
    size_t count, cap;
};

void weir_program_series_fini(struct weir_program_series *series);

/* Adds the metrics of one task. Its labels begin with the opening brace, and lack the closing one. */
void weir_program_series_add(struct weir_program_series *series, struct weir_slice task_labels, struct weir_slice metrics);

/* Appends all series, grouped by name. A name that one of Weir's own metrics has gets the suffix _program. */
void weir_program_series_put(struct weir_program_series *series, struct weir_buf *out);

#endif
