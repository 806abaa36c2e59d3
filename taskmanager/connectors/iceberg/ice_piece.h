/*
 * Reads those rows of a piece of a data file that one snapshot has and another does not. A snapshot
 * has a row if it lists the file, and none of its deletes removes the row. Calls block, as those of
 * ice_files.h do.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PIECE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PIECE_H

#include "taskmanager/connectors/iceberg/ice_data.h"
#include "taskmanager/connectors/iceberg/ice_equality.h"

/* What all pieces of a source are read with. */
struct ice_reading {
    struct ice_files *files;
    const struct ice_table *table;
    const struct ice_binding *binding;
};

/* The file in one snapshot. */
struct ice_side {
    const struct ice_listed *listed; /* NULL: the snapshot does not have it */
    const struct ice_listing *listing;
    struct ice_equalities *equalities;
};

struct ice_piece_reader;

/* The reader borrows what the arguments point to. `having` lists the file. */
enum weir_rc weir__ice_piece_open(struct ice_reading reading, struct ice_side having, struct ice_side lacking, struct ice_read_range range,
                                  struct ice_piece_reader **out_reader, struct weir_error *err) WEIR_CHECKED;
void weir__ice_piece_close(struct ice_piece_reader *reader); /* accepts NULL */

/* Reads on for one batch of the file. The caller gets the wanted rows as a selection of the binding's
 * columns, or NULL, and the position with which to go on. END. DATA: the row before that position is
 * wanted but bad; reading may go on. */
enum weir_rc weir__ice_piece_next(struct ice_piece_reader *reader, struct weir_batch **out_batch, int64_t *out_next_row,
                                  struct weir_error *err) WEIR_CHECKED;

#endif
