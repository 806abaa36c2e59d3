/*
 * The connection to one host: frames out and in, with a deadline. One thread at a time.
 *
 * [HOSTLINK-1] Each wait also ends when the process does, or when `cancel_fd` becomes readable.
 * [HOSTLINK-2] After an error the link is broken, and repeats that error. A host that misses its
 *     deadline is killed.
 */
#ifndef WEIR_TASKMANAGER_FUNCTIONS_HOST_LINK_H
#define WEIR_TASKMANAGER_FUNCTIONS_HOST_LINK_H

#include "taskmanager/functions/host_frames.h"
#include "taskmanager/functions/launcher.h"

struct weir_host_link {
    struct weir_launcher *launcher;
    struct weir_host_process *process;
    int fd;
    int cancel_fd;      /* borrowed; -1: none */
    int64_t timeout_ms; /* of each later exchange */
    const char *advice; /* ends the message about a missed deadline */
    bool is_closing;    /* a missed deadline kills nothing, since other tasks may still use the process */
    bool has_hung_up;
    int64_t deadline_ms;
    struct weir_error broken; /* rc is OK while the link works */
    struct weir_buf out;      /* the caller begins a frame here, and appends its payload */
    struct weir_buf in;
    size_t taken_bytes; /* at the front of `in`: frames that were handed out */
    struct weir_launcher_alarm alarm;
};

/* Gets a process from the launcher, connects and says HELLO. The caller has set launcher, cancel_fd,
 * timeout_ms and advice, and closes the link also after an error. */
enum weir_rc weir_host_link_open(struct weir_host_link *link, struct weir_host_start start, const char *owner, struct weir_error *err)
    WEIR_CHECKED;

/* Ends the host's input, even in the middle of a request, or after a cancellation. Its remaining frames can
 * be received until `timeout_ms` has passed, and END follows them. */
void weir_host_link_hang_up(struct weir_host_link *link);

/* A host whose link works gets a moment to exit by itself. */
void weir_host_link_close(struct weir_host_link *link);

/* Sends the frame in `out`. The time-out begins here. */
enum weir_rc weir_host_link_send(struct weir_host_link *link, struct weir_error *err) WEIR_CHECKED;

/* The next frame, whose payload is valid until the link is used again. AGAIN, unless it `waits`. */
enum weir_rc weir_host_link_receive(struct weir_host_link *link, bool waits, uint32_t *out_frame, struct weir_slice *out_payload,
                                    struct weir_error *err) WEIR_CHECKED;

/* Breaks the link with the caller's error, and returns its code. */
enum weir_rc weir_host_link_break(struct weir_host_link *link, const struct weir_error *err);

#endif
