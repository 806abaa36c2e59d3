/*
 * Turns the records of a sink log into data files. With a primary key, only the newest change of each
 * key counts, and each file is sorted by key. The rows are sorted by partition too, so one file is
 * open at a time, however many partitions there are. All calls block.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_ROWS_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_ROWS_H

#include "taskmanager/connectors/iceberg/ice_data.h"
#include "taskmanager/connectors/iceberg/ice_edit.h"
#include "taskmanager/io/exactly_once/sink_log.h"

/* Writes batches into files of the table's target size, and adds these to an edit. */
struct ice_output {
    const struct ice_author *author;
    const struct ice_table *table;
    const struct ice_binding *binding;
    struct ice_edit *edit;
    struct ice_writer *writer; /* NULL: no file is open */
    struct weir_buf partition; /* of the open file */
};

/* All rows are of one partition. The file must be ended before another partition begins. */
enum weir_rc weir__ice_output_write(struct ice_output *output, int32_t spec_id, struct weir_slice partition, struct weir_batch *batch,
                                    struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_output_end_file(struct ice_output *output, struct weir_error *err) WEIR_CHECKED;
void weir__ice_output_fini(struct ice_output *output);

/* The bytes by which the sink knows the key of each logical row, in the arena. With `columns` NULL the
 * key is the batch's first `count` columns. */
const struct weir_slice *weir__ice_keys_of(const struct weir_batch *batch, const uint32_t *columns, uint32_t count,
                                           struct weir_arena *arena);

typedef enum weir_rc ice_key_fn(void *ctx, struct weir_slice key, struct weir_error *err);

/* Writes the cut that is open, and adds the files to the edit. `each_key` gets each key that was
 * written or deleted, once and in order. INVALID: no schema of the table fits the job's columns. */
enum weir_rc weir__ice_rows_write(const struct ice_author *author, const struct ice_table *table, struct weir_cut_reader *reader,
                                  struct ice_edit *edit, ice_key_fn *each_key, void *ctx, struct weir_error *err) WEIR_CHECKED;

#endif
