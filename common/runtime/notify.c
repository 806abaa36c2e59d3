#include "common/runtime/notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

enum { READY_WAIT_S = 5, FEEDS_PER_PERIOD = 4 };

struct manager {
    int fd;
    struct sockaddr_un address;
    socklen_t address_len; /* 0: there is no manager */
    int64_t interval_ms;   /* 0: there is no watchdog */
    int64_t due_ms;
};

static struct manager manager;

static void log_failure(const struct weir_log *log, const char *why)
{
    weir_log(log, WEIR_LOG_WARN, "notify_failed", "why", why, NULL);
}

/* Returns 0 unless the text is a positive number. */
static int64_t parse_positive(const char *text)
{
    char *end;
    errno = 0;
    long long number = strtoll(text, &end, 10);
    return errno == 0 && *end == '\0' && number > 0 ? number : 0;
}

static void open_socket(const char *name, const struct weir_log *log)
{
    size_t len = strlen(name);
    if ((name[0] != '/' && name[0] != '@') || len >= sizeof(manager.address.sun_path)) {
        log_failure(log, "NOTIFY_SOCKET: expected an absolute path or @NAME of at most 107 bytes");
        return;
    }
    manager.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (manager.fd < 0) {
        log_failure(log, strerrordesc_np(errno));
        return;
    }
    const struct timeval wait = {.tv_sec = READY_WAIT_S};
    (void)setsockopt(manager.fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
    manager.address.sun_family = AF_UNIX;
    memcpy(manager.address.sun_path, name, len);
    if (name[0] == '@') {
        manager.address.sun_path[0] = '\0';
    }
    manager.address_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
}

static void read_watchdog(const struct weir_log *log)
{
    const char *period = getenv("WATCHDOG_USEC");
    const char *pid = getenv("WATCHDOG_PID");
    if (period == NULL || (pid != NULL && parse_positive(pid) != getpid())) {
        return;
    }
    int64_t period_us = parse_positive(period);
    if (period_us == 0) {
        log_failure(log, "WATCHDOG_USEC: expected a positive number of microseconds");
        return;
    }
    int64_t interval_ms = period_us / 1000 / FEEDS_PER_PERIOD;
    manager.interval_ms = interval_ms > 0 ? interval_ms : 1;
}

void weir_notify_open(const struct weir_log *log)
{
    const char *name = getenv("NOTIFY_SOCKET");
    if (name != NULL) {
        open_socket(name, log);
    }
    if (manager.address_len > 0) {
        read_watchdog(log);
    }
    (void)unsetenv("NOTIFY_SOCKET");
    (void)unsetenv("WATCHDOG_USEC");
    (void)unsetenv("WATCHDOG_PID");
}

/* The socket is not connected, since the manager may replace its end while the daemon runs. */
static bool send_text(const char *text, int flags)
{
    return sendto(manager.fd, text, strlen(text), flags | MSG_NOSIGNAL, (const struct sockaddr *)&manager.address, manager.address_len) >= 0;
}

void weir_notify_ready(const struct weir_log *log)
{
    if (manager.address_len > 0 && !send_text("READY=1", 0)) {
        log_failure(log, strerrordesc_np(errno));
    }
}

int64_t weir_notify_feed(int64_t now_ms)
{
    if (manager.interval_ms == 0) {
        return INT64_MAX;
    }
    if (now_ms >= manager.due_ms) {
        (void)send_text("WATCHDOG=1", MSG_DONTWAIT); /* the next one makes up for one that is lost */
        manager.due_ms = now_ms + manager.interval_ms;
    }
    return manager.due_ms;
}
