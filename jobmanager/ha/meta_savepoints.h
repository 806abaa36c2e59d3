/*
 * The savepoints that were asked of one job, as the replicated state has them.
 *
 *   REQUESTED --> TAKEN      CKPT_COMPLETE names the request; the checkpoint's draft is durable
 *   (a record) -> TAKEN      a stop that reuses the job's newest checkpoint; it has no draft yet
 *   TAKEN ------> DONE       the draft is sealed
 *   REQUESTED|TAKEN --> FAILED   by a record, or because the job has ended
 *
 * [SAVES-1] Only the newest request can be open, that is REQUESTED or TAKEN. A request whose id is
 *     known is ignored, so a client may repeat it.
 * [SAVES-2] A record that closes a request names the checkpoint that the leader knew of. So a
 *     request that was given up too late, after it was TAKEN, stays open.
 * [SAVES-3] A stop reuses a checkpoint only if that is still the job's newest. Otherwise the job has
 *     committed later output, and the request becomes an ordinary one.
 *
 * Pure.
 */
#ifndef WEIR_JOBMANAGER_HA_META_SAVEPOINTS_H
#define WEIR_JOBMANAGER_HA_META_SAVEPOINTS_H

#include "proto/ha_codec.h"

enum { WEIR_META_SAVEPOINTS_MAX = 16 }; /* older requests are forgotten; their folders stay */

/* Zeroed when empty. */
struct weir_meta_savepoints {
    struct weir_ha_savepoint *items; /* oldest first; their texts are owned */
    size_t count, cap;
};

void weir_meta_savepoints_fini(struct weir_meta_savepoints *savepoints);

/* Each returns false if it changed nothing. A snapshot adds requests of every status. `reusable_id` is the
 * checkpoint that a stop may reuse, or 0. */
bool weir_meta_savepoints_add(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *request);
bool weir_meta_savepoints_request(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *request, uint64_t reusable_id);
bool weir_meta_savepoints_mark_taken(struct weir_meta_savepoints *savepoints, const char *id, uint64_t checkpoint_id);
bool weir_meta_savepoints_close(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *outcome);

/* Fails the open request, if there is one. */
void weir_meta_savepoints_end_job(struct weir_meta_savepoints *savepoints);

/* Each may return NULL. `stop` is the request whose checkpoint has stopped the job. */
const struct weir_ha_savepoint *weir_meta_savepoints_find(const struct weir_meta_savepoints *savepoints, const char *id);
const struct weir_ha_savepoint *weir_meta_savepoints_open(const struct weir_meta_savepoints *savepoints);
const struct weir_ha_savepoint *weir_meta_savepoints_stop(const struct weir_meta_savepoints *savepoints);

/* True if a stop has halted the job's tasks at its barrier, so that they have written nothing after it. */
bool weir_meta_savepoints_have_halted(const struct weir_meta_savepoints *savepoints);

#endif
