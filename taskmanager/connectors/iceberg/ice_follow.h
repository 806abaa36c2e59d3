/*
 * A subtask of a sink that does not commit. It writes its rows up to the checkpoint that the lead has
 * ordered (ice_lead.h), posts a receipt, and waits until the lead has seen them in the table.
 *
 * The log's drain thread. The calls block, and wait out what may pass.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_FOLLOW_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_FOLLOW_H

#include "taskmanager/connectors/iceberg/ice_bulletin.h"

/* {.author = ...} has not recovered yet. */
struct ice_follower {
    struct ice_author *author;
    struct ice_bulletin bulletin; /* as read last */
    uint64_t fenced_position;
    uint64_t answered, published; /* checkpoints */
};

/* Waits for the lead's fence, and gives this subtask's cursor. */
enum weir_rc weir__ice_follower_recover(struct ice_follower *follower, uint64_t *out_cursor, struct weir_error *err) WEIR_CHECKED;

/* Takes part in one round, which may be that of another mark. */
enum weir_rc weir__ice_follower_publish(struct ice_follower *follower, const struct weir_log_mark *mark, struct weir_cut_reader *reader,
                                        uint64_t *out_checkpoint, struct weir_error *err) WEIR_CHECKED;

#endif
