/*
 * Connects the holds on checkpoints (checkpoint/ckpt_holds.h) with the cluster log, the clock and the
 * sweeps. The mailbox thread.
 */
#ifndef WEIR_JOBMANAGER_DAEMON_JM_HOLDS_H
#define WEIR_JOBMANAGER_DAEMON_JM_HOLDS_H

#include "jobmanager/checkpoint/ckpt_holds.h"

struct weir_jm;

/* Holds the checkpoint if the job retains it; checkpoint 0 stands for all that the job retains.
 * The reader passes the result to weir__jm_release_hold. */
uint64_t weir__jm_hold(struct weir_jm *jm, const char *job_id, uint64_t checkpoint);

/* Holds a checkpoint that the job retains, or that another hold has at this moment. */
uint64_t weir__jm_hold_kept(struct weir_jm *jm, const char *job_id, uint64_t checkpoint);

/* False once the hold has been released or has expired. */
bool weir__jm_has_hold(const struct weir_jm *jm, uint64_t hold);

/* Accepts 0, and a hold that has ended. */
void weir__jm_release_hold(struct weir_jm *jm, uint64_t hold);

/* Tells a sweep that begins now which checkpoints are held. The list lies in the arena. */
void weir__jm_spare_held(struct weir_jm *jm, struct weir_arena *arena, struct weir_ckpt_roots *roots);

#endif
