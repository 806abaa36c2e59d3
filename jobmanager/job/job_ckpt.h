/*
 * Between a job and its checkpoint coordinator: the coordinator's effects become records, orders to TaskManagers and work on the disk.
 */
#ifndef WEIR_JOBMANAGER_JOB_JOB_CKPT_H
#define WEIR_JOBMANAGER_JOB_JOB_CKPT_H

#include "jobmanager/checkpoint/coordinator.h"
#include "jobmanager/ha/meta.h"
#include "jobmanager/job/effect.h"
#include "jobmanager/job/execgraph.h"

struct weir_job_ckpt_env {
    struct weir_effects *effects;
    void (*propose)(void *ctx, const struct weir_ha_record *record);
    bool (*tm_registered)(void *ctx, const char *tm_id);
    uint32_t (*level)(void *ctx);
    void *ctx;
    uint32_t retained_max;
    const uint32_t *parallelism_max, *run; /* of the present attempt */
    const struct weir_pins *pins;          /* of the present attempt */
    const uint64_t *newest_id;             /* of the completed checkpoints that count */
    /* Too many checkpoints failed in a row: the job is to restart. */
    void (*fail)(void *job, struct weir_failure failure, struct weir_now now);
    void (*fail_save)(void *job, const char *text);
    const struct weir_meta_savepoints *savepoints;
    const struct weir_meta_past *past;
    void *job;
};

struct weir_job_ckpt;

/* NULL when the job takes no checkpoints. exec and its graph are borrowed. */
struct weir_job_ckpt *weir_job_ckpt_create(const struct weir_job_ckpt_env *env, const char *job_id, const struct weir_execgraph *exec);
void weir_job_ckpt_destroy(struct weir_job_ckpt *ckpt); /* accepts NULL */

/* The job has ended. Frees what only further checkpoints would need. */
void weir_job_ckpt_end(struct weir_job_ckpt *ckpt);

/* The attempt to come has other tasks, those of exec. Before weir_job_ckpt_attempt. */
void weir_job_ckpt_resize(struct weir_job_ckpt *ckpt, const struct weir_execgraph *exec, struct weir_now now);

/* By vertex, how many subtasks it had in a checkpoint; borrowed until the next event. NULL unless
 * this leader has begun the checkpoint, and still lists it. */
const uint32_t *weir_job_ckpt_subtasks(const struct weir_job_ckpt *ckpt, uint64_t id);

/* Asks the source in that vertex to load one of its tables again, with the news of the next checkpoint. True if this request is
 * committed. Until then only this leader knows of it, so the caller repeats it. */
bool weir_job_ckpt_ask_reload(struct weir_job_ckpt *ckpt, uint32_t vertex, const char *table, uint64_t request);

/* Likewise asks that source to verify tables. True once it has accepted this request. It has one at a time, so another must wait. */
struct weir_verify_request;
bool weir_job_ckpt_ask_verify(struct weir_job_ckpt *ckpt, uint32_t vertex, const struct weir_verify_request *request);

/* For events that are the coordinator's own. */
struct weir_ckpt_coordinator *weir_job_ckpt_coordinator(const struct weir_job_ckpt *ckpt);

/* meta's attempt was applied just now (fresh), or is taken up from an earlier leader; exec has begun it. begun: by region, those that it
 * begins anew; NULL: all. */
void weir_job_ckpt_attempt(struct weir_job_ckpt *ckpt, const struct weir_meta_job *meta, const bool *begun, bool fresh, struct weir_now now);

/* Removes what the log does not need any more: all checkpoints of an ended job that keeps none (retention.h); else those that are
 * neither retained nor pending. */
void weir_job_ckpt_sweep(struct weir_effects *effects, const struct weir_meta_job *meta);

/* The same for a job that is about to be forgotten, which ends its grace period. It also loses its undo logs. */
void weir_job_ckpt_sweep_last(struct weir_effects *effects, const struct weir_meta_job *meta);

/* The oldest barrier whose undo logs are kept (SWEEP-6). The job needs those behind its checkpoints.
 * Another job needs them if it starts from the last checkpoint of one that was canceled, or from a
 * savepoint behind which this one went on for a short while, or from the same savepoint as one that
 * never took a checkpoint. */
uint64_t weir_job_ckpt_undo_from(const struct weir_meta_job *meta, bool is_forgotten);

/* How many of meta->ckpts a sweep keeps: all or none. */
uint32_t weir_job_ckpt_count_kept(const struct weir_meta_job *meta);
/* The lowest id of a checkpoint that has not ended; UINT64_MAX if the job is over. */
uint64_t weir_job_ckpt_first_open(const struct weir_meta_job *meta);

/* Holds a manifest against the job's newest completed checkpoint, which may be of another parallelism than the graph has now. CORRUPT. */
enum weir_rc weir_job_ckpt_check(const struct weir_jobgraph *graph, const char *job_id, uint64_t checkpoint_id, uint32_t parallelism_max,
                                 const struct weir_pins *pins, const struct weir_ckpt_manifest *manifest, struct weir_error *err) WEIR_CHECKED;

#endif
