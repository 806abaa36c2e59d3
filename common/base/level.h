/*
 * The level: one number for a whole cluster. It says which formats its daemons may write: log records, messages, frames, files in checkpoints.
 *
 * Each release that changes a format has a level of its own, and reads everything that earlier levels wrote. While a cluster is upgraded, daemons of
 * two releases run side by side, and the level stays that of the older one; so either can take over from the other, and the upgrade can be undone.
 * The level rises once all daemons know the higher one (jobmanager/daemon/peers/level_raise.h), and never falls.
 *
 * [LEVEL-1] Code that writes something 0.1.0 could not read asks for the level, never for its own release:
 *          if (level >= WEIR_LEVEL_0_2) { write the new form } else { write what 0.1.0 wrote }
 *      On a JobManager the level is weir_meta_level(meta), in the replicated state; jobs have it as job->env->level(job->env->ctx). On a TaskManager it is
 *      weir_conn_ctx.level, which operators reach as op->ctx->conn.level: the level at which the attempt was deployed. It stays the same while the
 *      task lives, even if the cluster's rises meanwhile. Code that can change over at any moment, and must not wait
 *      for the job's next restart, also reads weir_conn_ctx.cluster_level.
 * [LEVEL-2] Code that reads does not ask for the level: what was written says itself which version
 *     it has, and every version is read for ever.
 * [LEVEL-3] Where a message or file has no level, it is WEIR_LEVEL_0_1: release 0.1.0 knew of none.
 */
#ifndef WEIR_COMMON_BASE_LEVEL_H
#define WEIR_COMMON_BASE_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/slice.h"

/* Each level is named after the first release that knows it. Numbers are on disk: append. */
enum {
    WEIR_LEVEL_0_1 = 1,
    WEIR_LEVEL_0_2 = 2,
    WEIR_LEVEL_0_3 = 3,
    WEIR_LEVEL_0_4 = 4,
    WEIR_LEVEL_0_5 = 5,
    WEIR_LEVEL_0_6 = 6,
    WEIR_LEVEL_0_7 = 7,
    WEIR_LEVEL_0_8 = 8,
    WEIR_LEVEL_0_9 = 9,
    WEIR_LEVEL_0_10 = 10,
    WEIR_LEVEL_0_11 = 11,
    WEIR_LEVEL_0_12 = 12,
    WEIR_LEVEL_0_13 = 13,
    WEIR_LEVEL_0_14 = 14,
    WEIR_LEVEL_0_15 = 15,
    WEIR_LEVEL_0_16 = 16,

    /* What this build can work at. */
    WEIR_LEVEL_OLDEST = WEIR_LEVEL_0_1,
    WEIR_LEVEL_NEWEST = WEIR_LEVEL_0_16,
};

/* The first release that knows the level, such as "0.1.0"; "a newer release" for a level that this build does not know. Static. */
const char *weir_level_release(uint32_t level);

/* The level that a field of a message holds (LEVEL-3): 0 is a field that the sender did not know. */
static inline uint32_t weir_level_from_wire(uint32_t level)
{
    return level == 0 ? WEIR_LEVEL_0_1 : level;
}

/* What a daemon says of itself to others: its release, and the levels at which it can work. */
enum { WEIR_RELEASE_BYTES_MAX = 32 };

struct weir_release {
    char name[WEIR_RELEASE_BYTES_MAX]; /* printable, without spaces */
    uint32_t oldest, newest;
};

/* Of this build. */
void weir_release_own(struct weir_release *out);
/* As it came from outside; a name that is too long is cut, and characters that are not printable become '?'. */
void weir_release_read(struct weir_slice name, uint32_t oldest, uint32_t newest, struct weir_release *out);

static inline bool weir_release_knows(const struct weir_release *release, uint32_t level)
{
    return level >= release->oldest && level <= release->newest;
}

/* Whether that daemon may take part in a cluster at that level. who: for the message, "TaskManager tm-1". REFUSED, with both releases. */
enum weir_rc weir_release_check(const struct weir_release *release, const char *who, uint32_t level, struct weir_error *err) WEIR_CHECKED;

/* Whether this build can work at that level. UNSUPPORTED: it cannot; the error names this release, and the one to start. release: the first one that
 * knows the level, as whoever sent the level named it; "" if that is unknown. */
enum weir_rc weir_level_check(uint32_t level, const char *release, struct weir_error *err) WEIR_CHECKED;

#endif
