/*
 * The sink "collect" keeps the rows of a SELECT until the client fetches them. Rows are numbered
 * from 0. A fetch from row N tells that the client has all earlier rows, which are then dropped.
 *
 * [COLLECT-1] A fetch can be repeated, and the sink finishes only when the client has every row. So
 *     a lost answer loses no row, and the end of the job is the end of the result.
 * [COLLECT-2] A fetch cannot begin behind the rows that this sink has handed out. So a client that
 *     has rows of an earlier attempt gets an error, not those rows again.
 * [COLLECT-3] A sink that holds WEIR_COLLECT_BUFFER_BYTES takes no further batch.
 */
#ifndef WEIR_TASKMANAGER_IO_COLLECT_H
#define WEIR_TASKMANAGER_IO_COLLECT_H

#include "common/base/buf.h"
#include "common/base/error.h"

enum {
    WEIR_COLLECT_BUFFER_BYTES = 2 << 20,
    WEIR_COLLECT_PAGE_BYTES = 1 << 20, /* a fetch adds no more rows once it has that much */
    WEIR_COLLECT_ROW_BYTES_MAX = 8 << 20,
};

/* The open collect sinks of one process. It outlives them. */
struct weir_collectors;

struct weir_collectors *weir_collectors_create(void);
void weir_collectors_destroy(struct weir_collectors *collectors); /* accepts NULL */

struct weir_collect_fetch {
    const char *job_id;
    uint32_t attempt;
    uint64_t from;
    uint32_t rows_max;
};

/* Appends the rows that are ready as JSON objects (common/plan/result_table.h), with ",\n" between
 * them, or as an Arrow stream of whole batches if the table asks for that.
 * A sink that is not open has no rows. Any thread; does not wait. STATE: the rows from there
 * on cannot be given. */
enum weir_rc weir_collectors_fetch(struct weir_collectors *collectors, const struct weir_collect_fetch *fetch,
                                   struct weir_buf *out, uint32_t *out_nrows, struct weir_error *err) WEIR_CHECKED;

#endif
