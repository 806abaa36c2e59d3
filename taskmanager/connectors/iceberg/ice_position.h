/*
 * Where a source stands in a table. Pure.
 *
 * A source reads in *steps*. A step gives what has changed from one snapshot to another; one from no
 * snapshot gives all rows. A batch read is one such step, and a stream mostly has one for each snapshot of its
 * branch. A step consists of *pieces* of data files, in an order that follows from its two snapshots.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_POSITION_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_POSITION_H

#include "common/plan/table_spec.h"
#include "taskmanager/connectors/iceberg/ice_metadata.h"

enum ice_phase { ICE_DELETING, ICE_ADDING, ICE_RESTORING };

/* Pieces are ordered by these numbers. The file's place is that in the step's older snapshot while
 * deleting, and otherwise in the newer one. */
struct ice_piece_id {
    uint32_t phase, manifest, entry, part;
};

struct ice_position {
    int64_t from_id;           /* the snapshot whose rows have been given; may be ICE_NO_SNAPSHOT */
    int64_t to_id;             /* ICE_NO_SNAPSHOT: no step is under way */
    struct ice_piece_id piece; /* the step goes on with the first piece that is not before this one */
    int64_t row;               /* the position in that very piece's file */
};

/* What a source's split says. The pieces of a step are dealt out to `shares` splits. */
struct ice_split {
    struct weir_slice uuid;
    int32_t schema_id; /* in which the columns are looked up */
    uint32_t share, shares;
    struct ice_position start;
};

int weir__ice_piece_compare(struct ice_piece_id a, struct ice_piece_id b);
uint32_t weir__ice_piece_share(struct ice_piece_id piece, uint32_t shares);

/* Decoding borrows the bytes, and returns false if they are damaged or of a newer version. */
void weir__ice_position_encode(const struct ice_position *position, struct weir_buf *out);
bool weir__ice_position_decode(struct weir_slice bytes, struct ice_position *out_position);
void weir__ice_split_encode(const struct ice_split *split, struct weir_buf *out);
bool weir__ice_split_decode(struct weir_slice bytes, struct ice_split *out_split);

/* The branch that the options name. */
const char *weir__ice_branch_of(const struct weir_table_spec *options);

/* Chooses the start and the schema as the options say, and leaves the shares 0. INVALID: the table
 * lacks that snapshot, branch or tag. */
enum weir_rc weir__ice_split_choose(const struct weir_table_spec *options, const struct ice_table *table, struct ice_split *out_split,
                                    struct weir_error *err) WEIR_CHECKED;

/* Gives the snapshot that follows from_id on the branch, or ICE_NO_SNAPSHOT if there is none yet.
 * INVALID: it has expired, or the branch no longer descends from from_id. */
enum weir_rc weir__ice_next_snapshot(const struct ice_table *table, const char *branch, int64_t from_id, int64_t *out_id,
                                     struct weir_error *err) WEIR_CHECKED;

/* Other engines may commit an update as a snapshot that deletes and others that add, and nothing marks them as one
 * commit. If first_id is such a deleting snapshot, this returns the last of those that may belong to it; else first_id. */
int64_t weir__ice_end_of_update(const struct ice_table *table, const char *branch, int64_t first_id);

#endif
