/*
 * Serves the requests of a Flink program while it runs. The program's JVM connects to a Unix socket in
 * the private folder (flink_folder.h), so tokens, TLS and the search for the leader stay in this process.
 * docs/internals/host-protocol.md lists the requests. What becomes of SQL and jobs is up to a *back
 * end*: flink_run.h runs them, and flink_record.h only plans them. Main thread.
 *
 * [FLINK-SESSION-1] When weir_flink_serve returns, the program and its JVM have ended.
 * [FLINK-SESSION-2] A jar that earlier releases ran on the runtime 2.2 stays there if it continues such a job.
 */
#ifndef WEIR_CLIENT_FLINK_FLINK_SESSION_H
#define WEIR_CLIENT_FLINK_FLINK_SESSION_H

#include "client/options.h"
#include "common/base/buf.h"

struct json_t;

enum weir_flink_verdict {
    WEIR_FLINK_ANSWERED,
    WEIR_FLINK_REFUSED, /* the program gets the error as an exception */
    WEIR_FLINK_STOP,    /* the program has done what was needed, and is ended without an answer */
};

struct weir_flink_backend {
    /* Appends the answer, which is a JSON object, or else fills in the error. */
    enum weir_flink_verdict (*handle)(void *ctx, const struct json_t *request, struct weir_buf *answer, struct weir_error *err);
    void (*tick)(void *ctx); /* is called several times a second; may be NULL */
    void *ctx;
    bool is_recording;
    int output_fd; /* the program's standard output */
};

/* Runs the program to its end, or until the back end stops it. CANCELED: by a deferred Ctrl-C. INVALID:
 * the program has failed. Also the errors of weir_flink_launch. */
enum weir_rc weir_flink_serve(const char *path, const struct weir_options *options, const struct weir_flink_backend *backend,
                              struct weir_error *err) WEIR_CHECKED;

/* For back ends. */
bool weir_flink_request_is(const struct json_t *request, const char *name);
struct weir_slice weir_flink_request_text(const struct json_t *request);
enum weir_flink_verdict weir_flink_answer_take(struct weir_buf *answer, struct json_t *document);

#endif
