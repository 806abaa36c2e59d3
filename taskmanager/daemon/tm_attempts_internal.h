/*
 * What the files of tm_attempts share: tm_attempts.c (which attempts there are, and their fate), tm_attempts_build.c (making their tasks and channels, and
 * taking them down), tm_samples.c (telling how they are doing), tm_shares.c and tm_memory_read.c (what their memory is used for).
 */
#ifndef WEIR_TASKMANAGER_DAEMON_TM_ATTEMPTS_INTERNAL_H
#define WEIR_TASKMANAGER_DAEMON_TM_ATTEMPTS_INTERNAL_H

#include "taskmanager/daemon/tm_attempts.h"
#include "taskmanager/task/crowding.h"
#include "taskmanager/task/mux_thread.h"
#include "taskmanager/task/task_rates.h"

/* One task with what the owner's thread knows of it. */
struct held_task {
    struct attempt *attempt;
    uint32_t vertex;
    uint32_t subtask;
    uint32_t ordered;                /* its place in the order's tasks */
    struct weir_task_thread *thread; /* NULL until it is made */
    struct weir_log *log;
    Weir__Control__TaskState state;
    struct weir_error failure;
    bool started; /* its thread: who ends it is the thread itself */
    bool over;
    bool acked; /* the JobManager knows the final state */
    struct weir_rate_meter rates;
    uint64_t rejected_told;   /* how many of its bad records the leader has heard of, */
    uint64_t rejected_losses; /* unless the samples' count of losses is no longer this */
};

/* One for all regions of a deployment. */
struct shared_graph {
    struct weir_jobgraph *graph;
    uint32_t refs;
};

/* Of a region. */
struct attempt {
    struct weir_tm_attempts *owner;
    char *job_id;
    char *checkpoints_dir;
    uint32_t region;
    uint32_t number;
    uint32_t run; /* of the deployment */
    struct shared_graph *shared;
    const struct weir_jobgraph *graph; /* shared's */
    struct weir_task_host host;
    struct weir_crowding crowding;
    struct weir_log *log;
    struct held_task *tasks;
    uint32_t ntasks;
    struct weir_mux_thread **muxes;
    size_t nmuxes, muxes_cap;
    uint32_t found; /* the task that was asked for last */
    uint64_t charged_bytes; /* for its channels */
    bool canceled;
};

struct build;

struct weir_tm_attempts {
    struct weir_tm_attempts_options options;
    _Atomic uint32_t cluster_level; /* read by the tasks' threads; 0: not heard yet */
    uint32_t deployed_level;        /* of the newest deployment; the cluster's is at least that */
    struct attempt **items;
    size_t count;
    size_t cap;
    struct weir_hmap *tombstones; /* job id, or "<job id>/<region>" -> (void *)(uintptr_t) highest canceled attempt */
    struct build *builds;         /* deployments that are being made, in their order */
    struct attempt **leaving;     /* forgotten attempts that are being taken down */
    size_t nleaving;
    size_t leaving_cap;
    uint64_t channel_bytes; /* charged for all attempts */
    struct weir_timer timer; /* the next piece */
};

/* --- tm_attempts_build.c --- */

/* Makes the regions of the order, each an attempt of its own; what does not fit into the first piece is made later. On error nothing of it is left. */
enum weir_rc weir__tm_build(struct weir_tm_attempts *attempts, const Weir__Control__DeployRequest *order, const uint32_t *regions, uint32_t nregions,
                            struct shared_graph *shared, struct weir_error *err) WEIR_CHECKED;

/* Takes the attempt down, which is in no list any more and whose tasks are over, in pieces. */
void weir__tm_build_take_down(struct attempt *attempt);

void weir__tm_build_init(struct weir_tm_attempts *attempts);
/* Takes all that is left down, at once. */
void weir__tm_build_fini(struct weir_tm_attempts *attempts);

/* --- tm_attempts_wire.c --- */

/* Where the tasks of a deployment run. The first two are indexed by a task's index in the graph. */
struct wiring {
    const char **addresses;  /* of their data planes; the order's */
    struct held_task **here; /* those that are made here; valid for regions that are not forgotten */
    struct edge_wiring *edges;
    struct weir_arena *arena;
};

struct channel_count {
    uint64_t local, remote;
};

void weir__tm_wiring_init(struct wiring *wiring, const Weir__Control__DeployRequest *order, const struct weir_jobgraph *graph);
void weir__tm_wiring_fini(struct wiring *wiring);

/* The channels of the attempt that have an end here, each once. */
struct channel_count weir__tm_wiring_count(const struct wiring *wiring, const struct attempt *attempt);

/* Each is called for all tasks before the next one is. The first and the last deal with the multiplexers of
 * the groups that the task leads. The second makes the task's channels, and returns how many. */
enum weir_rc weir__tm_wiring_make(const struct wiring *wiring, const struct held_task *task, struct weir_error *err) WEIR_CHECKED;
uint32_t weir__tm_wiring_connect(const struct wiring *wiring, const struct held_task *task);
enum weir_rc weir__tm_wiring_start(const struct wiring *wiring, const struct held_task *task, struct weir_error *err) WEIR_CHECKED;

/* --- tm_attempts.c --- */

void weir__tm_attempts_on_phase(void *ctx, struct weir_task_thread *thread, enum weir_task_phase phase, const struct weir_error *failure);
void weir__tm_attempts_on_snapshot(void *ctx, struct weir_task_thread *thread, const struct weir_task_snapshot *snapshot);

/* A task whose thread was never started is over. failure: NULL when it was canceled. */
void weir__tm_attempts_end_unstarted(struct held_task *task, const struct weir_error *failure);

void weir__tm_attempts_unref_graph(struct shared_graph *shared);

#endif
