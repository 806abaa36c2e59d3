/*
 * Tells a service manager such as systemd that this process is ready, and that its main loop still
 * turns (the protocol of sd_notify(3)). Without NOTIFY_SOCKET in the environment nothing is sent.
 * Only the main thread calls these functions.
 */
#ifndef WEIR_COMMON_RUNTIME_NOTIFY_H
#define WEIR_COMMON_RUNTIME_NOTIFY_H

#include "common/base/log.h"

#include <stdint.h>

/* Takes the manager's variables out of the environment, so that no child speaks for this process.
 * Call it before any thread starts. A variable that is not valid is logged and ignored. */
void weir_notify_open(const struct weir_log *log);

/* Says that the daemon listens. Waits at most five seconds for the manager, and logs a failure. */
void weir_notify_ready(const struct weir_log *log);

/* The main loop calls this in every round. It feeds the watchdog four times in each of its periods,
 * and never blocks. Returns the monotonic time by which it must be called again, or INT64_MAX. */
int64_t weir_notify_feed(int64_t now_ms);

#endif
