/*
 * Rows as records of a sink log. A record is one byte, with the format's version in its upper half
 * and the row's kind in its lower half, followed by the row (common/data/rowbytes.h). The log has
 * the checksums. Pure.
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_ONCE_ROWS_H
#define WEIR_TASKMANAGER_IO_CLIENT_ONCE_ROWS_H

#include "taskmanager/io/exactly_once/sink_log.h"

/* At most a batch of records. {.mem = ...} is empty. */
struct weir__once_rows {
    struct weir_mem *mem; /* is charged with the bytes */
    struct weir_buf bytes;
    uint32_t count;
    uint32_t ends[WEIR_BATCH_ROWS_MAX];
};

/* Frees the records; the struct stays usable. */
void weir__once_rows_clear(struct weir__once_rows *rows);

/* Appends a record for each logical row of the batch, and says where each ends. */
void weir__once_rows_encode(const struct weir_batch *batch, struct weir_buf *out, uint32_t *out_ends);

/* Appends the chunk's records [first, first + count). */
void weir__once_rows_add(struct weir__once_rows *rows, const struct weir_drain_chunk *chunk, uint32_t first, uint32_t count);

/* The enum weir_row_kind of one of the chunk's records. */
uint8_t weir__once_rows_kind(const struct weir_drain_chunk *chunk, uint32_t record);

/* As weir_log_record_split. */
enum weir_rc weir__once_rows_split(struct weir_slice record, enum weir_row_kind *out_kind, struct weir_slice *out_row,
                                   struct weir_error *err) WEIR_CHECKED;

/* CORRUPT: the records are not rows of this schema. */
enum weir_rc weir__once_rows_decode(const struct weir__once_rows *rows, const struct weir_schema *schema,
                                    struct weir_batch **out_batch, struct weir_error *err) WEIR_CHECKED;

#endif
