#include "taskmanager/functions/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* Rights and scopes that the headers of Debian 12 lack. */
enum { ACCESS_TRUNCATE = 1 << 14, ACCESS_REFER = 1 << 13, SCOPES_ALL = 3 };

enum {
    ACCESS_READ = LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR,
    ACCESS_OF_FILES = LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE,
    LIFE_FD = 4,
    GIVEN_FDS = 5,
};

/* Neither /etc nor /usr/local is here as a whole, since Weir's settings and keys may lie there.
 * Landlock itself guards the memory, environment and descriptors of other processes in /proc. */
static const char *const system_paths[] = {
    "/bin",
    "/lib",
    "/lib64",
    "/usr/bin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/share",
    "/usr/local/bin",
    "/usr/local/lib",
    "/usr/local/lib64",
    "/usr/local/share",
    "/proc",
    "/sys/devices/system/cpu",
    "/sys/devices/system/node",
    "/sys/fs/cgroup",
    "/sys/kernel/mm",
    "/dev/zero",
    "/dev/random",
    "/dev/urandom",
    "/etc/ld.so.cache",
    "/etc/localtime",
    "/etc/timezone",
    "/etc/hosts",
    "/etc/host.conf",
    "/etc/resolv.conf",
    "/etc/nsswitch.conf",
    "/etc/gai.conf",
    "/etc/services",
    "/etc/protocols",
    "/etc/passwd",
    "/etc/group",
    "/etc/mime.types",
    "/etc/os-release",
    "/etc/ssl/certs",
    "/etc/ssl/openssl.cnf",
    "/etc/pki/ca-trust",
    "/etc/pki/tls/certs",
    NULL,
};

int weir_confine_landlock_version(void)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    return version > 0 ? (int)version : 0;
}

/* A path that cannot be opened or allowed stays forbidden. */
static void allow(int rules, const char *path, uint64_t access)
{
    struct landlock_path_beneath_attr rule = {.allowed_access = access, .parent_fd = open(path, O_PATH | O_CLOEXEC)};
    struct stat status;
    if (rule.parent_fd < 0) {
        return;
    }
    if (fstat(rule.parent_fd, &status) == 0 && !S_ISDIR(status.st_mode)) {
        rule.allowed_access &= ACCESS_OF_FILES;
    }
    (void)syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    (void)close(rule.parent_fd);
}

static int make_rules(const struct weir_confined *confined)
{
    int version = weir_confine_landlock_version();
    uint64_t all = (ACCESS_REFER - 1U) | (version >= 2 ? ACCESS_REFER : 0U) | (version >= 3 ? ACCESS_TRUNCATE : 0U);
    const uint64_t handled[] = {all, 0, version >= WEIR_LANDLOCK_WITH_SIGNALS ? SCOPES_ALL : 0}; /* files, ports, scopes */
    int rules = (int)syscall(SYS_landlock_create_ruleset, handled, sizeof(handled), 0);
    if (rules < 0) {
        return rules;
    }
    for (const char *const *path = system_paths; *path != NULL; path++) {
        allow(rules, *path, ACCESS_READ);
    }
    for (const char *const *path = confined->readable; *path != NULL; path++) {
        allow(rules, *path, ACCESS_READ);
    }
    for (const char *const *path = confined->writable; path != NULL && *path != NULL; path++) {
        allow(rules, *path, all);
    }
    allow(rules, "/dev/null", all);
    allow(rules, confined->dir, all);
    return rules;
}

/* --- between vfork and exec: only system calls, and no write to the parent's memory --- */

struct child {
    const struct weir_confined *confined;
    int fds[GIVEN_FDS];
    int rules;     /* -1: none */
    int report_fd; /* gets a struct report, or ends at the exec */
};

struct report {
    const char *step; /* a literal */
    int errnum;
};

/* Linux may give each session an equal share of the CPU, so a hundred of them would starve the daemons.
 * A host therefore gets its own session only if there may be a terminal to leave. */
static bool start_group(void)
{
    bool has_no_terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC) < 0 && errno == ENXIO;
    return has_no_terminal ? setpgid(0, 0) == 0 : setsid() >= 0;
}

/* The kernel signals the owner of a pipe's reading end when the last writer is gone (CONFINE-1). */
static bool tie_to_parent(int life_fd)
{
    pid_t self = (pid_t)syscall(SYS_getpid);
    return start_group() && fcntl(life_fd, F_SETOWN, -self) == 0 && fcntl(life_fd, F_SETSIG, SIGKILL) == 0 &&
           fcntl(life_fd, F_SETFL, O_ASYNC | O_NONBLOCK) == 0;
}

/* It guards against libraries that start daemons. A kernel without seccomp goes without it. */
static void forbid_leaving_group(void)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setsid, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_setpgid, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
    };
    struct sock_fprog filter = {.len = sizeof(steps) / sizeof(steps[0]), .filter = steps};
    (void)prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter);
}

static bool drop_privileges(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0}};
    const struct rlimit no_core = {0, 0};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(SYS_capset, &header, none) == 0 && setrlimit(RLIMIT_CORE, &no_core) == 0;
}

/* Libraries of the parent may have opened descriptors without O_CLOEXEC. */
static bool arrange_descriptors(const int *fds)
{
    int copies[GIVEN_FDS];
    for (int i = 0; i < GIVEN_FDS; i++) {
        copies[i] = fcntl(fds[i], F_DUPFD, GIVEN_FDS);
    }
    for (int i = 0; i < GIVEN_FDS; i++) {
        if (dup2(copies[i], i) < 0) {
            return false;
        }
    }
    if (syscall(SYS_close_range, GIVEN_FDS, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
        for (long fd = sysconf(_SC_OPEN_MAX) - 1; fd >= GIVEN_FDS; fd--) {
            (void)fcntl((int)fd, F_SETFD, FD_CLOEXEC);
        }
    }
    return true;
}

static void reset_signals(void)
{
    const uint64_t default_action[4] = {0}, none = 0; /* the kernel's struct, so that no sanitizer notes it for the parent */
    for (int number = 1; number < NSIG; number++) {
        (void)syscall(SYS_rt_sigaction, number, default_action, NULL, sizeof(none));
    }
    (void)syscall(SYS_rt_sigprocmask, SIG_SETMASK, &none, NULL, sizeof(none));
}

/* Returns the step that has failed. */
static const char *become_program(const struct child *child)
{
    char cwd[PATH_MAX];
    bool stays = child->confined->keeps_cwd && syscall(SYS_getcwd, cwd, sizeof(cwd)) > 0; /* which fails if it was deleted */
    if (!tie_to_parent(child->fds[LIFE_FD]) || (!stays && chdir(child->confined->keeps_cwd ? "/" : child->confined->dir) != 0)) {
        return "prepare a process for";
    }
    if (!drop_privileges() || (child->rules >= 0 && syscall(SYS_landlock_restrict_self, child->rules, 0) != 0)) {
        return "confine";
    }
    forbid_leaving_group();
    if (!arrange_descriptors(child->fds)) {
        return "pass descriptors to";
    }
    reset_signals();
    (void)syscall(SYS_execve, child->confined->argv[0], child->confined->argv, child->confined->env);
    return "run";
}

__attribute__((noinline, noreturn)) static void run_child(const struct child *child)
{
    int report_fd = fcntl(child->report_fd, F_DUPFD_CLOEXEC, GIVEN_FDS);
    struct report report = {.step = become_program(child)};
    report.errnum = errno;
    _exit(syscall(SYS_write, report_fd, &report, sizeof(report)) < 0 ? 126 : 127);
}

/* --- the parent --- */

/* A fork would copy the page tables of all state, and posix_spawn can confine nothing. */
__attribute__((noinline)) static pid_t start_child(const struct child *child)
{
    pid_t pid = vfork(); /* NOLINT(bugprone-unsafe-functions,cert-msc24-c,cert-msc33-c) */
    if (pid == 0) {
        run_child(child);
    }
    return pid;
}

static void prefer_as_victim(pid_t pid)
{
    char path[sizeof("/proc/2147483647/oom_score_adj")];
    (void)snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", (int)pid);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!write(fd, "1000", strlen("1000"));
        (void)close(fd);
    }
}

static const char *advice_for(int errnum)
{
    return errnum == ENOEXEC  ? "; it must be a program for the architecture of the TaskManager"
           : errnum == EACCES ? "; taskmanager.tmp.dir must allow programs, and an interpreter in an unusual place needs functions.paths"
           : errnum == ENOENT ? "; the loader or interpreter that it names is missing on the TaskManager"
                              : "";
}

static enum weir_rc start(struct child *child, pid_t *out_pid, struct weir_error *err)
{
    int reports[2];
    if (pipe2(reports, O_CLOEXEC) != 0) {
        return weir_error_errno(err, WEIR_RESOURCE, errno, "cannot make a pipe");
    }
    child->report_fd = reports[1];
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = start_child(child);
    struct report report = {.step = "start a process for", .errnum = errno};
    (void)close(reports[1]);
    bool has_failed = pid < 0 || read(reports[0], &report, sizeof(report)) > 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)close(reports[0]);
    if (!has_failed) {
        prefer_as_victim(pid);
        *out_pid = pid;
        return WEIR_OK;
    }
    if (pid > 0) {
        (void)waitpid(pid, NULL, 0);
    }
    struct weir_error cause;
    (void)weir_error_errno(&cause, WEIR_EXTERNAL, report.errnum, "cannot %s %s", report.step, strrchr(child->confined->argv[0], '/') + 1);
    enum weir_rc rc = report.errnum == ETXTBSY ? WEIR_AGAIN : WEIR_EXTERNAL;
    return weir_error_wrap(err, pid < 0 ? WEIR_RESOURCE : rc, &cause, "%s%s", cause.text, advice_for(report.errnum));
}

/* A program that was just fetched is busy while the child of another thread still has the descriptor
 * that wrote it. That ends when the child runs its own program. */
static enum weir_rc start_when_free(struct child *child, pid_t *out_pid, struct weir_error *err)
{
    enum { TRIES_MAX = 500, PAUSE_MS = 10 };
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        enum weir_rc rc = start(child, out_pid, err);
        if (rc != WEIR_AGAIN) {
            return rc;
        }
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return err->rc = WEIR_EXTERNAL;
}

enum weir_rc weir_confine_start(const struct weir_confined *confined, pid_t *out_pid, int *out_life_fd, struct weir_error *err)
{
    int life[2] = {-1, -1};
    int null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    int rules = confined->uses_landlock ? make_rules(confined) : -1;
    enum weir_rc rc = WEIR_OK;
    if (null_fd < 0 || (confined->uses_landlock && rules < 0) || pipe2(life, O_CLOEXEC) != 0) {
        rc = weir_error_errno(err, WEIR_RESOURCE, errno, "cannot prepare a confined process");
    } else {
        int input_fd = confined->input_fd >= 0 ? confined->input_fd : null_fd;
        struct child child = {.confined = confined,
                              .rules = rules,
                              .fds = {input_fd, confined->output_fd, confined->output_fd, confined->socket_fd, life[0]}};
        rc = start_when_free(&child, out_pid, err);
    }
    const int spent[] = {null_fd, rules, life[0], rc == WEIR_OK ? -1 : life[1]};
    for (size_t i = 0; i < sizeof(spent) / sizeof(spent[0]); i++) {
        if (spent[i] >= 0) {
            (void)close(spent[i]);
        }
    }
    *out_life_fd = rc == WEIR_OK ? life[1] : -1;
    return rc;
}
