/*
 * The process of a host, with its folder and its output. Its starter and the launcher's thread use
 * it at once, and the tasks of a job share that of a shared runtime. So any thread may call.
 */
#ifndef WEIR_TASKMANAGER_FUNCTIONS_HOST_PROCESS_H
#define WEIR_TASKMANAGER_FUNCTIONS_HOST_PROCESS_H

#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/expr/spec_function.h"
#include "taskmanager/functions/runtime.h"

struct weir_host_process;

/* Where the files of functions come from. `get` gives the path of a local file with that hash, which
 * the caller frees. It may block; any thread. It is NULL where there are no files. */
struct weir_code_source {
    enum weir_rc (*get)(void *ctx, const struct weir_code_hash *hash, char **out_path_copy, struct weir_error *err);
    void *ctx;
};

/* Everything is borrowed for the start only, except the context of `code`. */
struct weir_host_start {
    const struct weir_runtime *runtime;
    const struct weir_function_def *def; /* the first function */
    const struct weir_config *config;
    struct weir_code_source code;
    const char *parent_dir;
    const char *cache_dir; /* as in struct weir_launch */
    _Atomic(char *) *memo; /* as in struct weir_launch */
    bool uses_landlock;
    bool is_for_describe;
    uint64_t memory_bytes;
    struct weir_mem *mem;       /* is charged what the process really uses; may be NULL */
    const struct weir_log *log; /* may be NULL */
};

/* Blocks on files. */
enum weir_rc weir_host_process_start(const struct weir_host_start *start, struct weir_host_process **out_process, struct weir_error *err)
    WEIR_CHECKED;

/* Gives the process up to `patience_ms` to exit by itself. Then kills its group, logs its last
 * output and removes its folder. Blocks. */
void weir_host_process_destroy(struct weir_host_process *process, int patience_ms);

/* A non-blocking socket to a host in the process, which the caller closes. AGAIN: a shared process
 * has not connected yet, and the caller waits for weir_host_process_listener. Each AGAIN but the
 * first has `is_repeated`. */
enum weir_rc weir_host_process_connect(struct weir_host_process *process, bool is_repeated, int *out_fd, struct weir_error *err)
    WEIR_CHECKED;
int weir_host_process_listener(const struct weir_host_process *process);

/* Is readable once the process has ended; -1 on a kernel that cannot tell. */
int weir_host_process_end_fd(const struct weir_host_process *process);
bool weir_host_process_has_ended(struct weir_host_process *process);

/* Puts a function's files where the process can read them. Their paths lie in the arena. Blocks. */
enum weir_rc weir_host_process_add_code(struct weir_host_process *process, const struct weir_function_def *def, struct weir_arena *arena,
                                        const char *const **out_paths, struct weir_error *err) WEIR_CHECKED;

/* Logs new output, measures the memory, and kills the process if that is too much. Never waits. */
void weir_host_process_watch(struct weir_host_process *process);
uint64_t weir_host_process_memory_bytes(const struct weir_host_process *process);

/* Kills the group. The first reason is kept for all users of the process. */
void weir_host_process_kill(struct weir_host_process *process, const struct weir_error *reason);

/* For a caller whose socket has ended: says why, in words that begin with "its process". It may wait
 * a second for the process to end. */
enum weir_rc weir_host_process_explain_end(struct weir_host_process *process, struct weir_error *err);

#endif
