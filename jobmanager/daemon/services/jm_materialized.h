/*
 * What scripts and front doors may ask about materialized views (docs/internals/views.md). The leader's
 * thread; results are borrowed as those of jm_api.h are.
 */
#ifndef WEIR_JOBMANAGER_DAEMON_SERVICES_JM_MATERIALIZED_H
#define WEIR_JOBMANAGER_DAEMON_SERVICES_JM_MATERIALIZED_H

#include "common/base/arena.h"
#include "jobmanager/api/jm_api.h"
#include "jobmanager/ha/meta.h"

enum { WEIR_VIEW_SCANS_MAX = 32 }; /* of views by jobs at the same time, in the whole cluster */

struct weir_jm_view_jobs_of {
    const struct weir_stored_entry *entry; /* NULL: the view was dropped */
    const struct weir_meta_job *serving, *candidate;
};

struct weir_jm_view_jobs_of weir_jm_view_jobs(const struct weir_jm *jm, uint64_t view_id);

/* The role of the job of that name that has not ended. */
enum weir_view_role weir_jm_view_role_of_name(const struct weir_jm *jm, const char *job_name);

/* For people. Texts may be NULL, except the first two. */
struct weir_view_status {
    const char *name;
    const char *status; /* STARTING, RUNNING, FINISHED, STOPPED or FAILED */
    int64_t as_of_ms;   /* when the served checkpoint began; 0: there is none */
    const char *job_id, *job_name;
    const char *next; /* a sentence about the job that is to replace the serving one */
    const char *next_job_id;
};

struct weir_view_status weir_jm_view_status(const struct weir_jm *jm, uint64_t view_id, struct weir_arena *arena);

/* Among the view's jobs that are still listed; INT64_MAX without any. */
int64_t weir_jm_view_first_submission_ms(const struct weir_jm *jm, uint64_t view_id);

/* Finds the job to read. AGAIN: its first checkpoint is still to come. STATE: none will come. NOT_FOUND. */
enum weir_rc weir_jm_view_find_readable(const struct weir_jm *jm, uint64_t view_id, const char *name, const struct weir_meta_job **out_job,
                                        struct weir_error *err) WEIR_CHECKED;

/* What every reader must be told, as a static text that follows the view's name; or NULL. */
const char *weir_jm_view_warning(struct weir_jm *jm, const char *serving_job_id);

/* Checks that all views that the graph reads are readable. STALE: one has other columns by now. */
enum weir_rc weir_jm_view_check_sources(struct weir_jm *jm, const struct weir_jobgraph *graph, struct weir_error *err) WEIR_CHECKED;

/* Follows that check at once. Puts the served checkpoints into the graph, and holds them until the job
 * with this id has ended. AGAIN: too many scans are under way. */
enum weir_rc weir_jm_view_pin_sources(struct weir_jm *jm, const char *job_id, struct weir_jobgraph *graph, struct weir_error *err)
    WEIR_CHECKED;

/* Makes the candidate serve, whether or not it has caught up. It may serve, and has a checkpoint. */
void weir_jm_view_switch(struct weir_jm *jm, const struct weir_meta_job *candidate, weir_jm_done_fn *done, void *ctx);

#endif
