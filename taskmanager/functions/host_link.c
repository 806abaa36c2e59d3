#include "taskmanager/functions/host_link.h"

#include "common/base/clock.h"
#include "taskmanager/functions/host_failure.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    READ_BYTES = 256 << 10,
    KEPT_BYTES_MAX = 4 << 20, /* of a buffer between calls */
    EXIT_PATIENCE_MS = 1000,
};

static int64_t now_ms(void)
{
    return weir_clock_mono_ms(weir_clock_real());
}

enum weir_rc weir_host_link_break(struct weir_host_link *link, const struct weir_error *err)
{
    link->broken = *err;
    return err->rc;
}

static enum weir_rc break_at_end(struct weir_host_link *link, struct weir_error *err)
{
    (void)weir_host_process_explain_end(link->process, err);
    return weir_host_link_break(link, err);
}

/* Waits until the descriptor may be ready. */
static enum weir_rc await(struct weir_host_link *link, int fd, short events, struct weir_error *err)
{
    struct pollfd fds[] = {{.fd = fd, .events = events},
                           {.fd = link->cancel_fd, .events = POLLIN},
                           {.fd = weir_host_process_end_fd(link->process), .events = POLLIN}};
    int64_t left_ms = link->deadline_ms - now_ms();
    int ready = poll(fds, sizeof(fds) / sizeof(fds[0]), left_ms > 0 ? (int)left_ms : 0);
    if (fds[1].revents != 0) {
        (void)weir_error_set(err, WEIR_CANCELED, "its task was cancelled");
        return weir_host_link_break(link, err);
    }
    if (fds[0].revents == 0 && fds[2].revents != 0) {
        return break_at_end(link, err);
    }
    if ((ready == 0 || left_ms < 0) && link->is_closing) {
        (void)weir_error_set(err, WEIR_TIMEOUT, "it did not close within %" PRId64 " ms", link->timeout_ms);
        return weir_host_link_break(link, err);
    }
    if (ready == 0) {
        bool in_seconds = link->timeout_ms % 1000 == 0;
        (void)weir_error_set(err, WEIR_TIMEOUT, "its process was killed, since it gave no answer for %" PRId64 " %s; %s",
                             in_seconds ? link->timeout_ms / 1000 : link->timeout_ms, in_seconds ? "s" : "ms", link->advice);
        weir_host_process_kill(link->process, err);
        return weir_host_link_break(link, err);
    }
    return WEIR_OK;
}

/* Appends what the socket has. AGAIN: nothing. END: it has ended. */
static enum weir_rc fill(struct weir_host_link *link)
{
    struct weir_buf *in = &link->in;
    if (link->taken_bytes > 0) {
        in->len -= link->taken_bytes;
        memmove(in->data, in->data + link->taken_bytes, in->len);
        link->taken_bytes = 0;
    }
    if (in->len == 0 && in->cap > KEPT_BYTES_MAX) {
        weir_buf_fini(in);
    }
    ssize_t count = recv(link->fd, weir_buf_reserve(in, READ_BYTES), READ_BYTES, 0);
    in->len += count > 0 ? (size_t)count : 0;
    return count > 0 ? WEIR_OK : count < 0 && (errno == EAGAIN || errno == EINTR) ? WEIR_AGAIN : WEIR_END;
}

/* An asynchronous host may send while it is sent to, so a full socket is read meanwhile. A host
 * that has gone may have sent FAILED first, so only receiving reports its end. */
enum weir_rc weir_host_link_send(struct weir_host_link *link, struct weir_error *err)
{
    if (link->broken.rc != WEIR_OK) {
        *err = link->broken;
        return err->rc;
    }
    if (weir_host_frame_end(&link->out, err) != WEIR_OK) {
        return err->rc;
    }
    link->deadline_ms = now_ms() + link->timeout_ms;
    for (size_t done = 0; done < link->out.len;) {
        ssize_t count = send(link->fd, link->out.data + done, link->out.len - done, MSG_NOSIGNAL);
        if (count > 0) {
            done += (size_t)count;
            continue;
        }
        bool has_room = link->in.len - link->taken_bytes < WEIR_USER_FRAME_BYTES_MAX;
        if ((errno != EAGAIN && errno != EINTR) || (has_room && fill(link) == WEIR_END)) {
            break;
        }
        if (await(link, link->fd, has_room ? POLLIN | POLLOUT : POLLOUT, err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (link->out.cap > KEPT_BYTES_MAX) {
        weir_buf_fini(&link->out);
    }
    return WEIR_OK;
}

enum weir_rc weir_host_link_receive(struct weir_host_link *link, bool waits, uint32_t *out_frame, struct weir_slice *out_payload,
                                    struct weir_error *err)
{
    while (link->broken.rc == WEIR_OK) {
        size_t have = link->in.len - link->taken_bytes;
        const uint8_t *header = have >= WEIR_HOST_HEADER_BYTES ? link->in.data + link->taken_bytes : NULL;
        size_t bytes = header != NULL ? weir_le_get_u32(header) : 0;
        if (bytes > WEIR_USER_FRAME_BYTES_MAX) {
            (void)weir_error_set(err, WEIR_EXTERNAL, "its process has sent more than %d MiB at once, or an invalid response",
                                 WEIR_USER_FRAME_BYTES_MAX >> 20);
            return weir_host_link_break(link, err);
        }
        if (header != NULL && have - WEIR_HOST_HEADER_BYTES >= bytes) {
            *out_frame = weir_le_get_u32(header + sizeof(uint32_t));
            *out_payload = weir_slice(header + WEIR_HOST_HEADER_BYTES, bytes);
            link->taken_bytes += WEIR_HOST_HEADER_BYTES + bytes;
            return WEIR_OK;
        }
        if (waits && await(link, link->fd, POLLIN, err) != WEIR_OK) {
            return err->rc;
        }
        enum weir_rc rc = fill(link);
        if (rc == WEIR_END) {
            return link->has_hung_up ? WEIR_END : break_at_end(link, err);
        }
        if (rc == WEIR_AGAIN && !waits) {
            return weir_host_process_has_ended(link->process) && fill(link) != WEIR_OK ? break_at_end(link, err) : WEIR_AGAIN;
        }
    }
    *err = link->broken;
    return err->rc;
}

static enum weir_rc say_hello(struct weir_host_link *link, struct weir_error *err)
{
    weir_host_frame_begin(WEIR_USER_HELLO, &link->out);
    weir_buf_put_u32(&link->out, WEIR_HOST_VERSION_MIN);
    weir_buf_put_u32(&link->out, WEIR_HOST_VERSION);
    uint32_t frame = 0;
    struct weir_slice payload = {0};
    if (weir_host_link_send(link, err) != WEIR_OK || weir_host_link_receive(link, true, &frame, &payload, err) != WEIR_OK) {
        return weir_error_prefix(err, "its host did not start");
    }
    struct weir_host_failure failure;
    struct weir_reader in = weir_reader(payload);
    uint32_t version = weir_read_u32(&in);
    if (frame == WEIR_USER_FAILED && weir_host_read_failure(payload, &failure)) {
        enum { MESSAGE_BYTES_MAX = 400 };
        struct weir_buf text = {0};
        weir_host_put_text(failure.message, MESSAGE_BYTES_MAX, &text);
        (void)weir_error_set(err, WEIR_EXTERNAL, "its host did not start: %.*s", (int)text.len,
                             text.len > 0 ? (const char *)text.data : "");
        weir_buf_fini(&text);
    } else if (frame != WEIR_USER_DONE || version < WEIR_HOST_VERSION_MIN || version > WEIR_HOST_VERSION) {
        (void)weir_error_set(err, WEIR_UNSUPPORTED,
                             "its host does not speak version %d of the protocol; build it with the library of this release",
                             WEIR_HOST_VERSION);
    } else {
        return WEIR_OK;
    }
    return weir_host_link_break(link, err);
}

enum weir_rc weir_host_link_open(struct weir_host_link *link, struct weir_host_start start, const char *owner, struct weir_error *err)
{
    link->fd = -1;
    if (weir_launcher_acquire(link->launcher, start, owner, &link->process, err) != WEIR_OK) {
        return weir_host_link_break(link, err);
    }
    link->deadline_ms = now_ms() + link->timeout_ms;
    enum weir_rc rc = weir_host_process_connect(link->process, false, &link->fd, err);
    while (rc == WEIR_AGAIN) {
        if (await(link, weir_host_process_listener(link->process), POLLIN, err) != WEIR_OK) {
            return weir_error_prefix(err, "its host did not start");
        }
        rc = weir_host_process_connect(link->process, true, &link->fd, err);
    }
    if (rc != WEIR_OK) {
        return weir_host_link_break(link, err);
    }
    link->alarm.fd = link->fd;
    return say_hello(link, err);
}

void weir_host_link_hang_up(struct weir_host_link *link)
{
    (void)shutdown(link->fd, SHUT_WR);
    link->broken.rc = WEIR_OK;
    link->has_hung_up = true;
    link->deadline_ms = now_ms() + link->timeout_ms;
}

void weir_host_link_close(struct weir_host_link *link)
{
    weir_launcher_remove_alarm(link->launcher, &link->alarm);
    if (link->fd >= 0) {
        (void)close(link->fd);
    }
    if (link->process != NULL) {
        weir_launcher_release(link->launcher, link->process, link->broken.rc == WEIR_OK ? EXIT_PATIENCE_MS : 0);
    }
    weir_buf_fini(&link->out);
    weir_buf_fini(&link->in);
}
