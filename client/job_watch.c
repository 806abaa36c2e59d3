#include "client/job_watch.h"

#include "client/interrupt.h"
#include "client/remote_job.h"
#include "client/render.h"
#include "client/warning_lines.h"
#include "common/base/local_mode.h"
#include "common/base/mem.h"

#include <jansson.h>
#include <poll.h>
#include <unistd.h>

enum { POLL_INTERVAL_MS_MIN = 2, POLL_INTERVAL_MS = 100, CHECKPOINT_LOOK_MS = 1000, POLL_DEADLINE_MS = 1000 };

/* A check of the checkpoint directory is waited for until it is this old. Submissions share one that
 * is under way, so a directory that never answers delays only the first. */
enum { DIR_CHECK_WAIT_MS = 1000, DIR_CHECK_LOOK_MS = 10 };

enum { SERVER_CHECK_WAIT_MS = 4000, SERVER_CHECK_LOOK_MS = 50 };

static int64_t now_ms(void)
{
    return weir_clock_mono_ms(weir_clock_real());
}

/* Under --local, a small job is over in a few milliseconds, and looks cost a cluster nothing. */
static void pause_between_looks(const struct weir_watch *watch, int64_t began_ms, int64_t pause_ms)
{
    int64_t short_ms = POLL_INTERVAL_MS_MIN + (now_ms() - began_ms) / 4;
    (void)poll(NULL, 0, (int)(weir_gateway_is_local(watch->gateway) && short_ms < pause_ms ? short_ms : pause_ms));
}

/* (JOB-12) Under --state, a job that has failed does not end. */
static bool awaits_next_run(const struct weir_watch *watch)
{
    return strcmp(weir_json_text(watch->job, "waiting-for"), WEIR_LOCAL_AWAITS_NEXT_RUN) == 0;
}

void weir_watch_init(struct weir_watch *watch, struct weir_gateway *gateway, const char *job_id, bool as_json)
{
    *watch = (struct weir_watch){
        .gateway = gateway, .job_id = job_id, .quiet = as_json, .terminal = isatty(STDERR_FILENO) == 1, .warnings = json_array(),
        .heard_ms = now_ms(), .checkpoints_ms = now_ms()};
}

void weir_watch_fini(struct weir_watch *watch)
{
    json_decref(watch->job);
    json_decref(watch->warnings);
}

/* What --json prints: the job's newest document, or only its id, and the warnings if there are any. */
static json_t *result_document(const struct weir_watch *watch, const char *id_key)
{
    json_t *document = watch->job != NULL ? json_copy(watch->job) : json_pack("{s:s}", id_key, watch->job_id);
    if (json_array_size(watch->warnings) > 0) {
        (void)json_object_set(document, "warnings", watch->warnings);
    }
    return document;
}

/* The line for a job that is left alone; weir_free. fate: such as "goes on running". */
static char *parting_line(const char *job_id, const char *fate)
{
    return weir_strfmt("job %s %s; `weir status %s` shows it, `weir cancel %s` ends it\n", job_id, fate, job_id, job_id);
}

void weir_watch_prepare_interrupt(const struct weir_watch *watch, const char *fate)
{
    char *line = parting_line(watch->job_id, fate);
    struct weir_buf text = {0};
    struct weir_last_words words = {.out = weir_slice_str(line)};
    if (watch->quiet) {
        json_t *document = result_document(watch, "jid");
        weir_json_put(&text, document);
        json_decref(document);
        words = (struct weir_last_words){.out = weir_buf_slice(&text), .err = weir_slice_str(line)};
    }
    weir_interrupt_set(words);
    weir_buf_fini(&text);
    weir_free(line);
}

/* Adds a warning if the JobManager cannot write checkpoints: the first one may be minutes away. A job
 * without checkpoints, a JobManager of 0.1.0 and a directory that is slow give none. */
static void check_checkpoint_dir(struct weir_watch *watch)
{
    char *path = weir_job_path(watch->job_id, "/checkpoints/dir-check");
    struct weir_gateway_request request = {.method = "POST", .path = path};
    struct weir_error err;
    json_t *answer = NULL;
    weir_gateway_set_deadline(watch->gateway, WEIR_GATEWAY_ANSWER_MS);
    int looks_left = DIR_CHECK_WAIT_MS / DIR_CHECK_LOOK_MS;
    while (looks_left-- > 0 && weir_gateway_call_json(watch->gateway, &request, &answer, &err) == WEIR_OK) {
        int64_t pending_ms = weir_json_int(answer, "pending-ms");
        (void)json_array_extend(watch->warnings, json_object_get(answer, "errors"));
        json_decref(answer);
        if (pending_ms < 0 || pending_ms >= DIR_CHECK_WAIT_MS) {
            break;
        }
        request.method = "GET";
        (void)poll(NULL, 0, DIR_CHECK_LOOK_MS);
    }
    weir_gateway_set_deadline(watch->gateway, 0);
    weir_free(path);
}

/* Waits a little until the job has tried the servers behind its tables, and adds the warnings.
 * Returns the final answer, which the caller frees, or NULL. */
static json_t *check_servers(struct weir_watch *watch)
{
    int64_t began_ms = now_ms();
    struct weir_error err;
    json_t *answer = NULL, *last = NULL;
    bool is_pending = true;
    weir_gateway_set_deadline(watch->gateway, WEIR_GATEWAY_ANSWER_MS);
    while (is_pending && weir_remote_job_get(watch->gateway, watch->job_id, "/server-check", &answer, &err) == WEIR_OK) {
        /* The TaskManager of --local may not have registered yet. */
        json_t *lack = weir_gateway_is_local(watch->gateway) ? NULL : json_object_get(answer, "lack-of-slots");
        is_pending = json_is_true(json_object_get(answer, "pending")) && !weir_interrupt_pending() &&
                     now_ms() < began_ms + SERVER_CHECK_WAIT_MS;
        if (is_pending) {
            pause_between_looks(watch, began_ms, SERVER_CHECK_LOOK_MS);
        } else {
            (void)json_array_extend(watch->warnings, json_object_get(answer, "warnings"));
            (void)json_array_append(watch->warnings, lack); /* which takes no NULL */
            watch->failed_at_once = json_is_true(json_object_get(answer, "failed"));
            last = json_incref(answer);
        }
        json_decref(answer);
    }
    weir_gateway_set_deadline(watch->gateway, 0);
    return last;
}

/* A local job ends with the command, so its details cannot be requested later. */
static void print_warning(const struct weir_watch *watch, const json_t *document, const char *text)
{
    if (weir_warning_lines_repeats(document, text, watch->changes)) {
        return;
    }
    const char *shown = weir_gateway_is_local(watch->gateway) ? text : weir_warning_lines_summary(document, text);
    if (strcmp(shown, text) == 0) {
        weir_print_warning(text);
    } else {
        weir_printf(stderr, "weir: warning: %s; see `weir status %s --details`\n", shown, watch->job_id);
    }
}

void weir_watch_print_warnings(struct weir_watch *watch)
{
    check_checkpoint_dir(watch);
    json_t *checked = check_servers(watch);
    for (size_t i = 0; i < json_array_size(watch->warnings); i++) {
        const char *text = json_string_value(json_array_get(watch->warnings, i));
        print_warning(watch, checked, text != NULL ? text : "?");
    }
    json_decref(checked);
}

void weir_watch_announce(const struct weir_watch *watch, bool detached)
{
    if (!watch->quiet) {
        weir_printf(detached ? stdout : stderr, "%s%s\n", detached ? "" : "submitted job ", watch->job_id);
    } else if (detached) {
        weir_print_json_take(result_document(watch, "jobid"));
    }
}

static void print_failure(const struct weir_watch *watch)
{
    json_t *exceptions = NULL;
    struct weir_error err;
    if (weir_remote_job_get(watch->gateway, watch->job_id, "/exceptions", &exceptions, &err) == WEIR_OK &&
        weir_json_text(exceptions, "root-exception")[0] != '\0') {
        weir_printf(stderr, "weir: %s\n", weir_json_text(exceptions, "root-exception"));
    }
    json_decref(exceptions);
}

enum weir_exit weir_watch_leave(const struct weir_watch *watch)
{
    if (!watch->failed_at_once) {
        return WEIR_EXIT_OK;
    }
    print_failure(watch);
    return WEIR_EXIT_FAILED;
}

static void add_records(const json_t *job, int64_t *out_read, int64_t *out_written)
{
    size_t i;
    json_t *vertex;
    *out_read = 0;
    *out_written = 0;
    json_array_foreach (json_object_get(job, "vertices"), i, vertex) {
        const json_t *metrics = json_object_get(vertex, "metrics");
        *out_read += weir_json_int(metrics, "read-records");
        *out_written += weir_json_int(metrics, "write-records");
    }
}

/* Whether the lines differ in the seconds until a restart only. */
static bool counts_down(const char *line, const char *shown)
{
    static const char words[] = "restarts in ";
    const char *now = strstr(line, words);
    const char *before = strstr(shown, words);
    return now != NULL && before != NULL && strcmp(now + strcspn(now, ","), before + strcspn(before, ",")) == 0;
}

static void show_progress(struct weir_watch *watch)
{
    if (watch->quiet) {
        return;
    }
    char line[sizeof(watch->shown)];
    const char *waiting_for = weir_json_text(watch->job, "waiting-for");
    const char *state = weir_json_text(watch->job, "state");
    if (waiting_for[0] != '\0') {
        (void)snprintf(line, sizeof(line), "%s: waiting: %s", state, waiting_for);
    } else if (watch->terminal) {
        char duration[WEIR_RENDER_TEXT];
        int64_t read;
        int64_t written;
        add_records(watch->job, &read, &written);
        (void)snprintf(line, sizeof(line), "%s %s: %lld records in, %lld out of its tasks", state,
                       weir_render_duration(weir_json_int(watch->job, "duration"), duration), (long long)read, (long long)written);
    } else {
        (void)snprintf(line, sizeof(line), "%s", state);
    }
    if (strcmp(line, watch->shown) != 0 && (watch->terminal || !counts_down(line, watch->shown))) {
        /* A line that wraps on the terminal could not be written over. */
        size_t columns = watch->terminal ? weir_terminal_columns() : 0;
        int len = columns > 0 && columns < sizeof(line) ? (int)columns - 1 : (int)sizeof(line);
        (void)fputs(watch->terminal ? "\r\033[K" : "", stderr);
        weir_printf(stderr, watch->terminal ? "%.*s" : "%.*s\n", len, line);
        (void)snprintf(watch->shown, sizeof(watch->shown), "%s", line);
    }
}

static void end_progress(const struct weir_watch *watch)
{
    if (watch->terminal && !watch->quiet && watch->shown[0] != '\0') {
        (void)fputs("\r\033[K", stderr);
    }
}

/* Says so when checkpoints begin to fail, since the job stays RUNNING and commits nothing. */
static void look_at_checkpoints(struct weir_watch *watch)
{
    json_t *checkpoints = NULL;
    struct weir_error err;
    if (weir_remote_job_get(watch->gateway, watch->job_id, "/checkpoints", &checkpoints, &err) != WEIR_OK) {
        return;
    }
    const json_t *failed = weir_remote_job_failing_checkpoint(checkpoints);
    if (failed != NULL && !watch->checkpoints_fail) {
        end_progress(watch);
        weir_printf(stderr, "weir: warning: checkpoint %lld failed, and nothing is committed until one succeeds: %s\n",
                    (long long)weir_json_int(failed, "id"), weir_json_text(failed, "failure_message"));
    }
    watch->checkpoints_fail = failed != NULL;
    json_decref(checkpoints);
}

/* Says why the job restarts, once for a cause that repeats: it may restart for ever. */
static void look_at_failure(struct weir_watch *watch)
{
    json_t *exceptions = NULL;
    struct weir_error err;
    if (weir_remote_job_get(watch->gateway, watch->job_id, "/exceptions", &exceptions, &err) != WEIR_OK) {
        return;
    }
    const char *cause = weir_json_text(exceptions, "root-exception");
    if (cause[0] != '\0' && strncmp(cause, watch->cause, sizeof(watch->cause) - 1) != 0) {
        end_progress(watch);
        weir_printf(stderr, "weir: warning: the job restarts: %s\n", cause);
        (void)snprintf(watch->cause, sizeof(watch->cause), "%s", cause);
    }
    json_decref(exceptions);
}

/* Prints the warnings in the job's document that have not been printed yet. */
static void look_at_warnings(struct weir_watch *watch)
{
    const json_t *warnings = json_object_get(watch->job, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        json_t *warning = json_array_get(warnings, i);
        bool is_new = json_is_string(warning);
        for (size_t k = 0; is_new && k < json_array_size(watch->warnings); k++) {
            is_new = !json_equal(json_array_get(watch->warnings, k), warning);
        }
        if (is_new) {
            end_progress(watch);
            print_warning(watch, watch->job, json_string_value(warning));
            (void)json_array_append(watch->warnings, warning);
        }
    }
}

/* Reads the job's document once. *out_is_over: it has ended, or runs though it is unbounded. */
static enum weir_rc look(struct weir_watch *watch, bool shows_progress, bool *out_is_over, struct weir_error *err)
{
    json_t *job = NULL;
    enum weir_rc rc = weir_remote_job_get(watch->gateway, watch->job_id, "", &job, err);
    if (weir_remote_gives_up(rc, &watch->heard_ms)) {
        return weir_error_prefix(err, "job %s was submitted, but its state is not known", watch->job_id);
    }
    *out_is_over = false;
    if (rc != WEIR_OK) {
        return WEIR_OK;
    }
    if (strcmp(weir_json_text(job, "state"), "RESTARTING") == 0 &&
        strcmp(weir_json_text(job, "waiting-for"), weir_json_text(watch->job, "waiting-for")) != 0) {
        look_at_failure(watch);
    }
    json_decref(watch->job);
    watch->job = job;
    look_at_warnings(watch);
    if (shows_progress && !awaits_next_run(watch)) {
        show_progress(watch);
    }
    bool runs = strcmp(weir_json_text(job, "state"), "RUNNING") == 0;
    bool awaited = watch->until_end || weir_gateway_is_local(watch->gateway) || strcmp(weir_json_text(job, "job-type"), "BATCH") == 0;
    *out_is_over = weir_remote_job_ended(job) || awaits_next_run(watch) || (runs && !awaited);
    if (*out_is_over) {
        return WEIR_OK;
    }
    weir_watch_prepare_interrupt(watch, "keeps running");
    if (runs && now_ms() - watch->checkpoints_ms >= CHECKPOINT_LOOK_MS) {
        watch->checkpoints_ms = now_ms();
        look_at_checkpoints(watch);
    }
    return WEIR_OK;
}

enum weir_rc weir_watch_look(struct weir_watch *watch, struct weir_error *err)
{
    bool is_over = false;
    watch->until_end = true;
    return look(watch, false, &is_over, err);
}

bool weir_watch_has_failed(const struct weir_watch *watch)
{
    return strcmp(weir_json_text(watch->job, "state"), "FAILED") == 0 || awaits_next_run(watch);
}

/* Progress is shown for the first job only, since it is one line. */
static enum weir_rc follow(struct weir_watch *watches, size_t count, size_t *out_idx, struct weir_error *err)
{
    int64_t began_ms = now_ms();
    for (size_t i = 0; i < count; i++) {
        watches[i].heard_ms = began_ms;
    }
    for (;;) {
        for (*out_idx = 0; *out_idx < count; ++*out_idx) {
            bool is_over = false;
            enum weir_rc rc = look(&watches[*out_idx], *out_idx == 0, &is_over, err);
            if (rc != WEIR_OK || is_over || weir_interrupt_pending()) {
                return rc;
            }
        }
        pause_between_looks(watches, began_ms, POLL_INTERVAL_MS);
    }
}

size_t weir_watch_await_any(struct weir_watch *watches, size_t count)
{
    size_t idx = 0;
    struct weir_error err;
    if (count > 1) {
        (void)follow(watches, count, &idx, &err); /* weir_watch_follow meets the error again */
        end_progress(watches);
    }
    return idx;
}

/* The end of the line that tells the outcome. */
static void print_losses(const json_t *job)
{
    struct weir_job_losses losses = weir_job_losses(job);
    if (losses.late_rows > 0) {
        (void)printf("; %lld late rows dropped", (long long)losses.late_rows);
    }
    if (losses.idle_split_rows > 0) {
        (void)printf("; %lld rows came from idle splits", (long long)losses.idle_split_rows);
    }
    if (losses.bad_records > 0) {
        (void)printf("; %lld bad records skipped", (long long)losses.bad_records);
    }
    (void)putchar('\n');
}

void weir_watch_print_outcome(const struct weir_watch *watch)
{
    const char *state = weir_json_text(watch->job, "state");
    if (watch->quiet) {
        weir_print_json_take(result_document(watch, "jid"));
    } else if (awaits_next_run(watch)) {
        weir_printf(stdout, "job %s %s has failed; the same command tries again from the last checkpoint\n", watch->job_id,
                    weir_json_text(watch->job, "name"));
    } else if (!weir_remote_job_ended(watch->job) && weir_gateway_is_local(watch->gateway)) {
        return; /* weir-local says what becomes of the job */
    } else if (!weir_remote_job_ended(watch->job)) {
        const char *fate = weir_interrupt_pending() ? "keeps running" : "keeps running until it is cancelled";
        char *line = parting_line(watch->job_id, fate);
        (void)fputs(line, stdout);
        weir_free(line);
    } else {
        char duration[WEIR_RENDER_TEXT];
        weir_printf(stdout, "job %s %s %s after %s", watch->job_id, weir_json_text(watch->job, "name"), state,
                    weir_render_duration(weir_json_int(watch->job, "duration"), duration));
        print_losses(watch->job);
    }
    if (weir_job_late_advice(watch->job) != NULL) {
        (void)fflush(stdout);
        weir_printf(stderr, "weir: warning: late rows were dropped; %s\n", weir_job_late_advice(watch->job));
    }
}

enum weir_rc weir_watch_follow(struct weir_watch *watch, enum weir_exit *out_exit, struct weir_error *err)
{
    weir_gateway_set_deadline(watch->gateway, POLL_DEADLINE_MS); /* it polls anyway */
    size_t idx;
    enum weir_rc rc = follow(watch, 1, &idx, err);
    weir_gateway_set_deadline(watch->gateway, 0);
    weir_interrupt_set((struct weir_last_words){0}); /* the job may have ended */
    end_progress(watch);
    const char *state = weir_json_text(watch->job, "state");
    bool has_failed = weir_watch_has_failed(watch);
    if (has_failed) {
        print_failure(watch);
    }
    bool failed = rc != WEIR_OK || has_failed || strcmp(state, "CANCELED") == 0;
    *out_exit = weir_interrupt_pending() ? WEIR_EXIT_INTERRUPTED : failed ? WEIR_EXIT_FAILED : WEIR_EXIT_OK;
    return rc;
}
