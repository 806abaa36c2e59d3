#undef _FORTIFY_SOURCE /* it would define poll inline */

#include "taskmanager/connectors/kafka/kafka_spin.h"

#include "common/base/assert.h"

#include <poll.h>
#include <stdbool.h>

enum { EMPTY_POLLS_MAX = 4 };

static const char interceptor[] = "weir-spin";

static _Thread_local bool is_broker_thread;
static _Thread_local int empty_polls; /* consecutive ones with a zero timeout */

/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters,readability-inconsistent-declaration-parameter-name) */
int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    int wait_ms = timeout_ms == 0 && empty_polls == EMPTY_POLLS_MAX ? 1 : timeout_ms;
    const struct timespec wait = {.tv_sec = wait_ms / 1000, .tv_nsec = wait_ms % 1000 * 1000000L};
    int ready = ppoll(fds, count, wait_ms < 0 ? NULL : &wait, NULL);
    if (!is_broker_thread || timeout_ms != 0 || ready != 0) {
        empty_polls = 0;
    } else if (empty_polls < EMPTY_POLLS_MAX) {
        empty_polls++;
    }
    return ready;
}

/* A library that was built with _FORTIFY_SOURCE calls this instead. */
int weir__kafka_spin_checked_poll(struct pollfd *fds, nfds_t count, int timeout_ms, size_t bytes) __asm__("__poll_chk");
/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters) */
int weir__kafka_spin_checked_poll(struct pollfd *fds, nfds_t count, int timeout_ms, size_t bytes)
{
    weir_assert(count <= bytes / sizeof(*fds));
    return poll(fds, count, timeout_ms);
}

static rd_kafka_resp_err_t on_thread_start(rd_kafka_t *handle, rd_kafka_thread_type_t type, const char *name, void *ctx)
{
    (void)handle, (void)name, (void)ctx;
    is_broker_thread = type == RD_KAFKA_THREAD_BROKER;
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* NOLINTNEXTLINE(readability-non-const-parameter) */
static rd_kafka_resp_err_t on_new(rd_kafka_t *handle, const rd_kafka_conf_t *conf, void *ctx, char *text, size_t text_max)
{
    (void)conf, (void)text, (void)text_max;
    return rd_kafka_interceptor_add_on_thread_start(handle, interceptor, on_thread_start, ctx);
}

void weir__kafka_spin_prevent(rd_kafka_conf_t *conf)
{
    (void)rd_kafka_conf_interceptor_add_on_new(conf, interceptor, on_new, NULL);
}
