/*
 * What the HTTP API may ask of the leader about savepoints. The rules of jm_api.h hold. Paths are as
 * users write them (weir_savepoint_parse_path), and all texts are copied.
 *
 * What is wrong with a folder is NOT_FOUND or INVALID, since asking again would not help. With
 * UNKNOWN the JobManager is stopping, and `done` may be called on any thread.
 */
#ifndef WEIR_JOBMANAGER_DAEMON_SERVICES_JM_SAVEPOINTS_H
#define WEIR_JOBMANAGER_DAEMON_SERVICES_JM_SAVEPOINTS_H

#include "jobmanager/api/jm_commands.h"
#include "proto/savepoint_file.h"

/* The folder in which weir_jm_savepoint_request would make the job's savepoint, by the settings. The caller frees it.
 * NULL: the settings name no valid folder. */
char *weir_jm_savepoint_dir_copy(struct weir_jm *jm, const struct weir_job_view *job, const char *request_id, struct weir_error *err);

/* The job's request with that id, or for NULL its newest one that is DONE. Borrowed as a view is; may be NULL. */
const struct weir_ha_savepoint *weir_jm_savepoint_find(const struct weir_jm *jm, const char *job_id, const char *id);

/* True if the job's crash loop has made this stop fail, so that the next one takes its last checkpoint. */
bool weir_jm_savepoint_is_repeatable(const struct weir_jm *jm, const char *job_id, const struct weir_ha_savepoint *request);

/* Gets a savepoint whose files are all there, or NULL and an error. */
typedef void weir_jm_savepoint_fn(void *ctx, struct weir_savepoint *savepoint_take, const struct weir_error *err);

void weir_jm_savepoint_open(struct weir_jm *jm, const char *path, weir_jm_savepoint_fn *done, void *ctx);

struct weir_flink_offsets;

/* The same, but if the savepoint is Flink's, the error comes with its offsets. Otherwise they are NULL. */
typedef void weir_jm_any_savepoint_fn(void *ctx, struct weir_savepoint *savepoint_take, struct weir_flink_offsets *offsets_take,
                                      const struct weir_error *err);

void weir_jm_savepoint_open_any(struct weir_jm *jm, const char *path, weir_jm_any_savepoint_fn *done, void *ctx);

/* A piece of a file in a savepoint of Flink (common/store/flink_savepoint.h). The last two members are the answer. */
struct weir_jm_flink_piece {
    const char *dir, *file;
    uint64_t offset, bytes_max;
    struct weir_slice bytes;
    uint64_t file_bytes;
};

/* Gets a borrowed piece, or NULL and an error. */
typedef void weir_jm_flink_piece_fn(void *ctx, const struct weir_jm_flink_piece *piece, const struct weir_error *err);

/* STATE: the savepoint is Flink's, but the cluster's level is below WEIR_LEVEL_0_16. */
void weir_jm_savepoint_read_flink(struct weir_jm *jm, const struct weir_jm_flink_piece *wanted, weir_jm_flink_piece_fn *done, void *ctx);

/* Makes a savepoint of a checkpoint. `from` is its folder, or the id or name of a job for its newest. */
void weir_jm_savepoint_from(struct weir_jm *jm, const char *from, const struct weir_savepoint_order *order,
                            weir_jm_savepoint_fn *done, void *ctx);

struct weir_meta_line;

/* True if a job has started from the savepoint and is live or has no newer state, or if a listed release of another
 * line than `ignored`, which may be NULL, has started from it. They may need it for a restart or a rollback. */
bool weir_jm_savepoint_is_used(struct weir_jm *jm, const char *dir, const struct weir_meta_line *ignored);

void weir_jm_savepoint_dispose(struct weir_jm *jm, const char *path, weir_jm_done_fn *done, void *ctx);

/* See taskmanager/task/savepoint/state_reader.h. */
struct weir_jm_state_question {
    const char *path, *uid, *key;
    uint32_t slice, slices;
    uint64_t from;
    bool only_counts;
};

/* Asks a TaskManager. done gets its JSON. */
void weir_jm_state_read(struct weir_jm *jm, const struct weir_jm_state_question *question, weir_jm_logs_fn *done, void *ctx);

struct weir_secret_keeper;

/* Plans a job file as a submission would at that level, or with 0 at the newest. The keeper is NULL
 * if the job will not run. Any thread. */
enum weir_rc weir_jm_plan_job_file(const struct weir_jm *jm, struct weir_slice text, const char *file_name, uint32_t parallelism,
                                   uint32_t level, struct weir_secret_keeper *keeper, struct weir_jobgraph **out_graph,
                                   struct weir_error *err) WEIR_CHECKED;

#endif
