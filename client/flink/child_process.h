/*
 * A child process that cannot outlive this one. Call these functions on the main thread.
 */
#ifndef WEIR_CLIENT_FLINK_CHILD_PROCESS_H
#define WEIR_CLIENT_FLINK_CHILD_PROCESS_H

#include "common/base/error.h"

#include <stdbool.h>
#include <sys/types.h>

/* A process that was asked to end is killed after this time. */
enum { WEIR_CHILD_STOP_MS = 5000 };

struct weir_child {
    pid_t pid;  /* 0 once it has ended */
    int status; /* as from waitpid, once it has ended */
};

/* argv[0] is a path. The child's standard output is output_fd. IO. */
enum weir_rc weir_child_start(struct weir_child *child, const char *const *argv, int output_fd, struct weir_error *err) WEIR_CHECKED;

/* Waits for at most that time, and returns true if the child has ended. */
bool weir_child_await(struct weir_child *child, int timeout_ms);

/* Sends SIGTERM and later SIGKILL, unless the child has ended. Returns when it has. */
void weir_child_stop(struct weir_child *child);

/* INVALID unless the child has exited with 0. `name` is what the message calls it. */
enum weir_rc weir_child_check(const struct weir_child *child, const char *name, struct weir_error *err) WEIR_CHECKED;

#endif
