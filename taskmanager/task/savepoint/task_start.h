/*
 * Starts a task from its job's savepoint (weir_job_start), in every attempt until the job has a
 * checkpoint of its own. Each operator takes the state that common/layout/state_match.h gives it,
 * whichever vertex had it.
 *
 * [START-1] No checkpoint refers to the savepoint (SHARED-8), and nothing is written into it.
 * [START-2] A source that is restored has the saved job's splits, not a new listing. So it goes on
 *     exactly as that job would have after a rescale.
 */
#ifndef WEIR_TASKMANAGER_TASK_SAVEPOINT_TASK_START_H
#define WEIR_TASKMANAGER_TASK_SAVEPOINT_TASK_START_H

#include "taskmanager/operators/source.h"
#include "taskmanager/task/chain.h"

/* A task's parts, all open and unused. They stay borrowed. */
struct weir_task_start_options {
    const struct weir_jobgraph *graph;
    const struct weir_op_ctx *ctx;
    struct weir_chain *chain;
    struct weir_source_op *source; /* may be NULL; it has no splits yet */
    const struct weir_split *splits;
    uint32_t nsplits;
    const uint32_t *in_flight; /* counts the task's work with the executor */
};

struct weir_books;
struct weir_task_start;

/* These three run on the task's thread. destroy accepts NULL, and no work is in flight then. */
struct weir_task_start *weir_task_start_create(const struct weir_task_start_options *options);
void weir_task_start_destroy(struct weir_task_start *start);
/* OK: the task may run. AGAIN: call again after a wake, or a while. */
enum weir_rc weir_task_start_step(struct weir_task_start *start, struct weir_error *err) WEIR_CHECKED;

/* The saved books of the source's splits if the job maintains a materialized view, else empty. */
const struct weir_books *weir_task_start_saved_splits(const struct weir_task_start *start);

/* Lists the saved splits of the source that heads the vertex (START-2). Blocks. END: the source
 * starts with nothing, so its connector lists them. */
enum weir_rc weir_task_start_list_splits(const struct weir_jobgraph *graph, uint32_t vertex, struct weir_fs *fs,
                                         void (*add)(void *add_ctx, struct weir_split split), void *add_ctx,
                                         struct weir_error *err) WEIR_CHECKED;

#endif
