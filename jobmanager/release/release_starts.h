/*
 * Lists where the next release of a job could start, the newest state first: the job's own state, the
 * savepoint that the job has started from, and those that earlier releases have started from. Each
 * start says how the job must be ended for it, and whether results would be written twice. Pure.
 */
#ifndef WEIR_JOBMANAGER_RELEASE_RELEASE_STARTS_H
#define WEIR_JOBMANAGER_RELEASE_RELEASE_STARTS_H

#include "jobmanager/api/jm_api.h"
#include "jobmanager/ha/meta.h"

/* A job without a completed checkpoint is not asked for a savepoint once a checkpoint takes longer. */
enum { WEIR_RELEASE_FIRST_CHECKPOINT_MS = 10000 };

enum weir_release_state {
    WEIR_RELEASE_FROM_STOP,       /* the savepoint that stops the job */
    WEIR_RELEASE_FROM_CHECKPOINT, /* a savepoint that is to be made of the job's last checkpoint */
    WEIR_RELEASE_FROM_FOLDER,     /* the savepoint in `dir` */
    WEIR_RELEASE_FROM_NOTHING,
};

struct weir_release_start {
    enum weir_release_state from;
    enum weir_release_way way;
    const char *dir;
    const char *reads; /* a sentence: from where the new job reads */
    const char *twice; /* a sentence about results that are written twice, or NULL */
    bool is_stale;     /* the job has got beyond this state, so even exactly-once sinks write twice */
};

struct weir_release_starts {
    struct weir_release_start items[WEIR_META_RELEASES_MAX + 2];
    uint32_t count;
    struct weir_release_start scratch; /* for a release that wants no state */
    uint64_t stop_checkpoint;          /* that a stop is to reuse (crash_loop.h), or 0 */
};

/* The view has a graph, and `line` may be NULL. The result borrows only from the arena.
 * may_abandon is for the way back: a job that seems unable to take a savepoint is not asked for one,
 * and is left with its last checkpoint instead. */
struct weir_release_starts weir_release_starts_list(const struct weir_meta_job *job, const struct weir_job_view *view,
                                                    const struct weir_meta_line *line, bool may_abandon, uint32_t level,
                                                    int64_t now_ms, struct weir_arena *arena);

#endif
