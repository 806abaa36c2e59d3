#include "client/flink/flink_session.h"

#include "client/command.h"
#include "client/flink/client_properties.h"
#include "client/flink/flink_folder.h"
#include "client/flink/flink_launch.h"
#include "client/flink/statement_outline.h"
#include "client/interrupt.h"
#include "client/uploaded_main.h"
#include "common/base/flink_runtime.h"
#include "common/base/mem.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define SOCKET_NAME "session"

enum { LOOK_MS = 50, READ_BYTES = 64 << 10, REQUEST_BYTES_MAX = 64 << 20, SEND_TIMEOUT_S = 600 };

struct session {
    const char *path;
    const struct weir_options *options;
    const struct weir_flink_backend *backend;
    const struct weir_run_folder *folder;
    struct weir_flink_launch launch;
    struct weir_child child;
    int listener, link;        /* -1 while there is none */
    struct weir_buf received;  /* the beginning of a request */
    bool is_stopped;           /* by the back end */
    bool needs_2_2;            /* the program was stopped, and must run again on that runtime */
    struct weir_error failure; /* that the program has reported */
};

bool weir_flink_request_is(const json_t *request, const char *name)
{
    return strcmp(weir_json_text(request, "do"), name) == 0;
}

struct weir_slice weir_flink_request_text(const json_t *request)
{
    const json_t *text = json_object_get(request, "text");
    return json_is_string(text) ? weir_slice(json_string_value(text), json_string_length(text)) : weir_slice_str("");
}

enum weir_flink_verdict weir_flink_answer_take(struct weir_buf *answer, json_t *document)
{
    weir_json_put_line(answer, document);
    json_decref(document);
    return WEIR_FLINK_ANSWERED;
}

/* --- requests --- */

static void append_settings(const struct weir_options *options, const struct weir_flag *flag, const char *prefix, json_t *pairs)
{
    for (uint32_t i = 0; i < weir_options_count(options, flag); i++) {
        const char *pair = weir_options_text_at(options, flag, i);
        if (strncmp(pair, prefix, strlen(prefix)) == 0) {
            (void)json_array_append_new(pairs, weir_json_string_of(weir_slice_str(pair)));
        }
    }
}

/* Without a cluster, -D belongs to the daemons. Their settings are the jobs' defaults, except for the credentials of S3. */
static json_t *list_settings(const struct session *session)
{
    const struct weir_options *options = session->options;
    bool is_local =
        session->backend->is_recording || weir_options_has(options, &weir_flag_local) || weir_options_has(options, &weir_flag_state);
    json_t *pairs = json_array();
    append_settings(options, &weir_flag_define, is_local ? "s3." : "", pairs);
    append_settings(options, &weir_flag_configure, "", pairs);
    return pairs;
}

static json_t *describe_command(const struct session *session)
{
    return json_pack("{s:o, s:o, s:i, s:b, s:b, s:b, s:b, s:o}", "program", weir_json_string_of(weir_slice_str(session->path)), "folder",
                     weir_json_string_of(weir_slice_str(session->folder->path)), "parallelism",
                     (int)weir_options_number(session->options, &weir_flag_parallelism), "detached",
                     weir_options_has(session->options, &weir_flag_detached), "recording", session->backend->is_recording, "uploaded",
                     weir_uploaded_main_is(), "provisional", session->launch.is_provisional, "settings", list_settings(session));
}

/* (FLINK-SESSION-2) A cluster before 0.16.1 does not tell a job's runtime, so there it is the one that its own client chooses. */
static enum weir_flink_verdict settle_runtime(struct session *session, const json_t *request, struct weir_buf *answer,
                                              struct weir_error *err)
{
    if (!session->launch.is_provisional) {
        return weir_flink_answer_take(answer, json_object());
    }
    session->launch.is_provisional = false; /* later jobs follow the first, which may have started */
    json_t *question = json_pack("{s:s, s:s}", "do", "predecessor", "name", weir_json_text(request, "name"));
    enum weir_flink_verdict verdict = session->backend->handle(session->backend->ctx, question, answer, err);
    json_decref(question);
    if (verdict != WEIR_FLINK_ANSWERED) {
        return verdict;
    }
    json_t *steps = json_loadb((const char *)answer->data, answer->len, 0, NULL);
    bool is_untold = json_is_true(json_object_get(steps, "oldCluster")) ||
                     (json_object_get(steps, "hosted") != NULL && json_object_get(steps, "flink") == NULL);
    session->needs_2_2 = is_untold || strcmp(weir_json_text(steps, "flink"), weir_flink_name(WEIR_FLINK_2_2)) == 0;
    json_decref(steps);
    if (session->needs_2_2) {
        weir_printf(stderr,
                    "weir: warning: %s starts again on Flink 2.2, %s. That runtime never calls its open(Configuration). "
                    "To use 1.20, which may not read the state of 2.2, pass --flink 1.20 to `weir release` or `weir run`\n",
                    session->path,
                    is_untold ? "since this older cluster does not tell the runtime of the job that it continues"
                              : "the runtime of the job that it continues");
    }
    return session->needs_2_2 ? WEIR_FLINK_STOP : WEIR_FLINK_ANSWERED;
}

static enum weir_flink_verdict dispatch(struct session *session, const json_t *request, struct weir_buf *answer, struct weir_error *err)
{
    if (weir_flink_request_is(request, "hello")) {
        return weir_flink_answer_take(answer, describe_command(session));
    }
    if (weir_flink_request_is(request, "announce")) {
        return settle_runtime(session, request, answer, err);
    }
    if (weir_flink_request_is(request, "outline")) {
        return weir_flink_answer_take(answer, weir_statement_outline(weir_flink_request_text(request)));
    }
    if (weir_flink_request_is(request, "properties")) {
        return weir_flink_answer_take(answer, weir_client_properties_judge(request));
    }
    if (weir_flink_request_is(request, "notice")) {
        weir_print_warning(weir_json_text(request, "text"));
        return weir_flink_answer_take(answer, json_object());
    }
    if (weir_flink_request_is(request, "fail")) {
        (void)weir_error_set(&session->failure, WEIR_INVALID, "%s", weir_json_text(request, "text"));
        return weir_flink_answer_take(answer, json_object());
    }
    return session->backend->handle(session->backend->ctx, request, answer, err);
}

static void close_link(struct session *session)
{
    (void)close(session->link);
    session->link = -1;
    weir_buf_clear(&session->received);
}

/* JSON has line ends only between its tokens, so any answer can be made one line. */
static void send_line(struct session *session, struct weir_buf *answer)
{
    for (size_t i = 0; i < answer->len; i++) {
        answer->data[i] = answer->data[i] == '\n' || answer->data[i] == '\r' ? ' ' : answer->data[i];
    }
    weir_buf_put_u8(answer, '\n');
    for (size_t at = 0; at < answer->len && !weir_interrupt_pending();) {
        ssize_t sent = send(session->link, answer->data + at, answer->len - at, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR) {
            close_link(session);
            return;
        }
        at += sent > 0 ? (size_t)sent : 0;
    }
}

static void serve_request(struct session *session)
{
    json_error_t where;
    json_t *request = json_loadb((const char *)session->received.data, session->received.len, JSON_ALLOW_NUL, &where);
    weir_buf_clear(&session->received);
    struct weir_buf answer = {0};
    struct weir_error err;
    enum weir_flink_verdict verdict = WEIR_FLINK_REFUSED;
    if (request == NULL) {
        (void)weir_error_set(&err, WEIR_INVALID, "the program's text cannot be read: %s", where.text);
    } else {
        verdict = dispatch(session, request, &answer, &err);
    }
    if (verdict == WEIR_FLINK_REFUSED) {
        weir_buf_clear(&answer);
        (void)weir_flink_answer_take(&answer, json_pack("{s:[o]}", "errors", weir_json_string_of(weir_slice_str(err.text))));
    }
    session->is_stopped = verdict == WEIR_FLINK_STOP;
    if (!session->is_stopped) {
        send_line(session, &answer);
    }
    (void)fflush(stdout);
    weir_buf_fini(&answer);
    json_decref(request);
}

/* The program waits for each answer, so a line end can only be the last byte received. */
static void receive(struct session *session)
{
    ssize_t got = read(session->link, weir_buf_reserve(&session->received, READ_BYTES), READ_BYTES);
    if (got < 0 && errno == EINTR) {
        return;
    }
    if (got <= 0) {
        close_link(session);
        return;
    }
    session->received.len += (size_t)got;
    if (session->received.data[session->received.len - 1] == '\n') {
        serve_request(session);
    } else if (session->received.len > REQUEST_BYTES_MAX) {
        (void)weir_error_set(&session->failure, WEIR_LIMIT, "%s has a statement of more than %d MiB; read the data from a file instead",
                             session->path, REQUEST_BYTES_MAX >> 20);
        session->is_stopped = true;
    }
}

/* --- the program's life --- */

/* The path leads through the folder's descriptor, since that of a socket must be short. */
static enum weir_rc listen_in_folder(struct session *session, struct sockaddr_un *address, struct weir_error *err)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    (void)snprintf(address->sun_path, sizeof(address->sun_path), "/proc/%d/fd/%d/" SOCKET_NAME, (int)getpid(), session->folder->fd);
    (void)unlinkat(session->folder->fd, SOCKET_NAME, 0); /* that of the command's previous program */
    session->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (session->listener < 0 || bind(session->listener, (const struct sockaddr *)address, sizeof(*address)) != 0 ||
        listen(session->listener, 1) != 0) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot create a socket in %s", session->folder->path);
    }
    return WEIR_OK;
}

static void serve_until_end(struct session *session)
{
    while (!session->is_stopped && !weir_interrupt_pending() && !weir_child_await(&session->child, 0)) {
        struct pollfd source = {.fd = session->link >= 0 ? session->link : session->listener, .events = POLLIN};
        bool is_ready = poll(&source, 1, LOOK_MS) > 0;
        if (is_ready && session->link >= 0) {
            receive(session);
        } else if (is_ready) {
            session->link = accept4(session->listener, NULL, NULL, SOCK_CLOEXEC);
            (void)setsockopt(session->link, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = SEND_TIMEOUT_S}, sizeof(struct timeval));
        }
        if (session->backend->tick != NULL) {
            session->backend->tick(session->backend->ctx);
        }
    }
}

/* (FLINK-SESSION-1) PyFlink's JVM is not a child. It lives as long as the link is open, so its pid
 * cannot belong to another process yet. */
static void end_program(struct session *session)
{
    weir_child_stop(&session->child);
    struct ucred peer;
    socklen_t len = sizeof(peer);
    struct pollfd link = {.fd = session->link, .events = POLLRDHUP};
    if (session->link >= 0 && poll(&link, 1, 0) == 0 && getsockopt(session->link, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 &&
        peer.pid > 0) {
        (void)kill(peer.pid, SIGTERM);
        if (poll(&link, 1, WEIR_CHILD_STOP_MS) <= 0) {
            (void)kill(peer.pid, SIGKILL);
        }
    }
}

static enum weir_rc judge_end(const struct session *session, struct weir_error *err)
{
    if (weir_interrupt_pending()) {
        return weir_error_set(err, WEIR_CANCELED, "%s was interrupted", session->path);
    }
    if (session->failure.rc != WEIR_OK) {
        *err = session->failure;
        return err->rc;
    }
    return session->is_stopped ? WEIR_OK : weir_child_check(&session->child, session->path, err);
}

static enum weir_rc serve_program(struct session *session, struct weir_error *err)
{
    struct sockaddr_un address;
    session->launch.socket = address.sun_path;
    enum weir_rc rc = WEIR_OK;
    if (weir_flink_folder_open(&session->folder, err) != WEIR_OK || listen_in_folder(session, &address, err) != WEIR_OK ||
        weir_flink_launch(&session->launch, &session->child, err) != WEIR_OK) {
        rc = err->rc;
    } else {
        serve_until_end(session);
        end_program(session);
        rc = judge_end(session, err);
    }
    session->launch.socket = NULL;
    if (session->link >= 0) {
        close_link(session);
    }
    if (session->listener >= 0) {
        (void)close(session->listener);
    }
    weir_buf_fini(&session->received);
    return rc;
}

enum weir_rc weir_flink_serve(const char *path, const struct weir_options *options, const struct weir_flink_backend *backend,
                              struct weir_error *err)
{
    const struct session fresh = {.path = path,
                                  .options = options,
                                  .backend = backend,
                                  .launch = {.path = path, .options = options, .output_fd = backend->output_fd},
                                  .listener = -1,
                                  .link = -1};
    struct session session = fresh;
    enum weir_rc rc = serve_program(&session, err);
    if (rc != WEIR_OK || !session.needs_2_2) {
        return rc;
    }
    session = fresh;
    session.launch.keeps_2_2 = true;
    return serve_program(&session, err);
}
