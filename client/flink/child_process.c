#include "client/flink/child_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LOOK_MS = 5, EXIT_NOT_STARTED = 127 };

/* posix_spawn cannot ask for a signal at the parent's death. */
enum weir_rc weir_child_start(struct weir_child *child, const char *const *argv, int output_fd, struct weir_error *err)
{
    int report[2];
    if (pipe2(report, O_CLOEXEC) != 0) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot start %s", argv[0]);
    }
    (void)fflush(stdout);
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent && dup2(output_fd, STDOUT_FILENO) >= 0) {
            (void)execv(argv[0], (char *const *)(uintptr_t)argv);
        }
        int failure = errno;
        (void)!write(report[1], &failure, sizeof(failure));
        _exit(EXIT_NOT_STARTED);
    }
    int failure = pid < 0 ? errno : 0;
    (void)close(report[1]);
    while (read(report[0], &failure, sizeof(failure)) < 0 && errno == EINTR) {
    }
    (void)close(report[0]);
    *child = (struct weir_child){.pid = pid > 0 ? pid : 0};
    if (failure != 0) {
        weir_child_stop(child);
        return weir_error_errno(err, WEIR_IO, failure, "cannot start %s", argv[0]);
    }
    return WEIR_OK;
}

bool weir_child_await(struct weir_child *child, int timeout_ms)
{
    for (int left_ms = timeout_ms; child->pid != 0; left_ms -= LOOK_MS) {
        if (waitpid(child->pid, &child->status, WNOHANG) != 0) {
            child->pid = 0;
        } else if (left_ms <= 0) {
            return false;
        } else {
            (void)poll(NULL, 0, LOOK_MS);
        }
    }
    return true;
}

void weir_child_stop(struct weir_child *child)
{
    if (child->pid != 0) {
        (void)kill(child->pid, SIGTERM);
    }
    while (!weir_child_await(child, WEIR_CHILD_STOP_MS)) {
        (void)kill(child->pid, SIGKILL);
    }
}

enum weir_rc weir_child_check(const struct weir_child *child, const char *name, struct weir_error *err)
{
    if (WIFSIGNALED(child->status)) {
        const char *signal_name = sigabbrev_np(WTERMSIG(child->status));
        return weir_error_set(err, WEIR_INVALID, "%s was ended by the signal SIG%s", name, signal_name != NULL ? signal_name : "RT");
    }
    if (WEXITSTATUS(child->status) != 0) {
        return weir_error_set(err, WEIR_INVALID, "%s has failed with exit code %d", name, WEXITSTATUS(child->status));
    }
    return WEIR_OK;
}
