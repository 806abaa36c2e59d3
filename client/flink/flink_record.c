#include "client/flink/flink_record.h"

#include "client/command.h"
#include "client/flink/flink_session.h"
#include "client/flink/state_check.h"
#include "common/base/source_map.h"

#include <jansson.h>
#include <unistd.h>

struct recording {
    const char *path;
    const struct weir_flink_planner *planner;
    struct weir_buf *script;
    bool has_job;
};

/* The first mark names the program for lines that have no other, and tells the text from YAML. */
static void put_script(const struct recording *recording, const json_t *request, struct weir_buf *out)
{
    weir_buf_put_fmt(out, WEIR_SOURCE_LINE_MARK "%.*s:0\n", (int)strcspn(recording->path, "\r\n"), recording->path);
    weir_buf_put_str(out, weir_json_text(request, "session"));
    weir_buf_put_slice(out, weir_flink_request_text(request));
}

/* (FLINK-RECORD-1) Here a session is the text of the statements so far. Of the results, the program
 * needs only that of its last statement. */
static enum weir_flink_verdict plan(const struct recording *recording, const json_t *request, struct weir_buf *answer,
                                    struct weir_error *err)
{
    struct weir_buf script = {0};
    put_script(recording, request, &script);
    json_t *planned = recording->planner->plan(recording->planner->ctx, weir_buf_slice(&script), recording->path, err);
    weir_buf_fini(&script);
    if (planned == NULL) {
        return WEIR_FLINK_REFUSED;
    }
    const json_t *results = json_object_get(planned, "results");
    json_t *session = json_sprintf("%s%s\n;\n", weir_json_text(request, "session"), weir_json_text(request, "text"));
    json_t *document = json_pack("{s:O*, s:O*, s:o}", "errors", json_object_get(planned, "errors"), "result",
                                 json_array_get(results, json_array_size(results) - 1), "session", session);
    json_decref(planned);
    return weir_flink_answer_take(answer, document);
}

static enum weir_flink_verdict recording_on_request(void *ctx, const json_t *request, struct weir_buf *answer, struct weir_error *err)
{
    struct recording *recording = ctx;
    if (weir_flink_request_is(request, "step")) {
        (void)json_array_append(recording->planner->steps, json_object_get(request, "step"));
        return weir_flink_answer_take(answer, json_object());
    }
    if (weir_flink_request_is(request, "predecessor") || weir_flink_request_is(request, "replaced") ||
        weir_flink_request_is(request, "incompatible")) {
        return weir_state_check_serve(recording->planner->state_check, request, answer, err);
    }
    if (weir_takeover_serves(request)) {
        struct weir_state_check *check = recording->planner->state_check;
        return weir_takeover_serve(check != NULL ? &check->takeover : NULL, check != NULL ? check->gateway : NULL, request, answer, err);
    }
    if (!weir_flink_request_is(request, "sql")) {
        (void)weir_error_set(err, WEIR_UNSUPPORTED, "no job runs while a program is checked or released");
        return WEIR_FLINK_REFUSED;
    }
    if (!json_is_true(json_object_get(request, "job"))) {
        return plan(recording, request, answer, err);
    }
    put_script(recording, request, recording->script);
    weir_buf_put_str(recording->script, "\n;\n");
    recording->has_job = true;
    return WEIR_FLINK_STOP;
}

enum weir_rc weir_flink_record(const char *path, const struct weir_options *options, const struct weir_flink_planner *planner,
                               struct weir_buf *out_script, struct weir_error *err)
{
    struct recording recording = {.path = path, .planner = planner, .script = out_script};
    const struct weir_flink_backend backend = {
        .handle = recording_on_request, .ctx = &recording, .is_recording = true, .output_fd = STDERR_FILENO};
    if (weir_flink_serve(path, options, &backend, err) != WEIR_OK) {
        return err->rc;
    }
    if (!recording.has_job) {
        return weir_error_set(err, WEIR_INVALID, "%s has ended without starting a job; it must call execute, or executeSql with an INSERT",
                              path);
    }
    return WEIR_OK;
}
