/*
 * Finds the files that a table needs no more, and makes them the author's litter. Both functions take
 * a committer that is loaded and owns the cursor, and leave it so unless they fail. After an error, or
 * a crash, some files stay as orphans. They block.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EXPIRY_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_EXPIRY_H

#include "taskmanager/connectors/iceberg/ice_commit.h"

/* Expires the snapshots that ice_upkeep.h chooses. Their files go only when a load has shown that they
 * are gone, and only those in the table's own folders that no snapshot needs. */
enum weir_rc weir__ice_expire(struct ice_committer *committer, struct weir_error *err) WEIR_CHECKED;

/* Finds what earlier attempts of this sink wrote since their last commit, and no snapshot names. The
 * fence has made sure that none ever will (LAKE-4). */
enum weir_rc weir__ice_find_orphans(struct ice_committer *committer, struct weir_error *err) WEIR_CHECKED;

#endif
