/*
 * Starts a program so that a fault in it harms little. Every function may block; any thread.
 *
 * [CONFINE-1] The program leads a new process group without a terminal, which neither it nor its children can leave. So one
 *     signal to its process group ends them all. The kernel sends that signal when this process dies.
 * [CONFINE-2] It has only the given environment and descriptors, no capabilities and no core files.
 *     It is the first choice of the kernel's OOM killer.
 * [CONFINE-3] With Landlock, it can read the system's libraries and the named paths, and write only
 *     in its folder and the writable paths. It cannot look into other processes, and from Linux 6.12 on not signal them.
 */
#ifndef WEIR_TASKMANAGER_FUNCTIONS_CONFINE_H
#define WEIR_TASKMANAGER_FUNCTIONS_CONFINE_H

#include "common/base/error.h"

#include <stdbool.h>
#include <sys/types.h>

enum { WEIR_LANDLOCK_WITH_SIGNALS = 6 };

struct weir_confined {
    const char *const *argv, *const *env, *const *readable; /* each ends with NULL */
    const char *const *writable;                            /* likewise; may be NULL */
    const char *dir;                                        /* its working folder */
    bool keeps_cwd; /* it starts in the working directory of its parent instead, without gaining access to that */
    bool uses_landlock;
    int input_fd;  /* becomes descriptor 0; -1: /dev/null */
    int output_fd; /* becomes 1 and 2 */
    int socket_fd; /* becomes 3 */
};

/* The kernel's version of Landlock, or 0 if it has none. */
int weir_confine_landlock_version(void);

/* Closing *out_life_fd kills the process group. The caller reaps the process. EXTERNAL, RESOURCE. */
enum weir_rc weir_confine_start(const struct weir_confined *confined, pid_t *out_pid, int *out_life_fd, struct weir_error *err)
    WEIR_CHECKED;

#endif
