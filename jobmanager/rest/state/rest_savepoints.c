#include "jobmanager/rest/state/rest_savepoints.h"

#include "common/base/cause.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/net/http_server.h"
#include "jobmanager/daemon/services/jm_savepoints.h"
#include "jobmanager/release/repeated_rows.h"
#include "jobmanager/rest/rest_flink_throwable.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

/* A command from its arrival to its answer. */
struct command {
    struct weir_rest_request *request;
    json_t *body;
    char id[WEIR_JOB_ID_TEXT + 1];
};

static const char *text_of(const struct command *command, const char *key)
{
    return json_string_value(json_object_get(command->body, key));
}

static enum weir_rc check_body(const struct command *command, const char *known, struct weir_error *err)
{
    if (!json_is_object(command->body)) {
        return weir_error_set(err, WEIR_INVALID, "expected a JSON object with some of: %s", known);
    }
    for (void *member = json_object_iter(command->body); member != NULL; member = json_object_iter_next(command->body, member)) {
        const char *key = json_object_iter_key(member);
        const json_t *value = json_object_iter_value(member);
        bool is_flag = strcmp(key, "drain") == 0 || strcmp(key, "cancel-job") == 0 || strcmp(key, "now") == 0;
        if (weir_route_check_field(key, known, err) != WEIR_OK) {
            return err->rc;
        }
        if (!json_is_null(value) && (is_flag ? !json_is_boolean(value) : !json_is_string(value))) {
            return weir_error_set(err, WEIR_INVALID, "\"%s\": expected %s", key, is_flag ? "true or false" : "a string");
        }
    }
    const char *id = text_of(command, "triggerId"), *format = text_of(command, "formatType");
    if (id != NULL && (strlen(id) != WEIR_JOB_ID_TEXT || strspn(id, "0123456789abcdef") != WEIR_JOB_ID_TEXT)) {
        return weir_error_set(err, WEIR_INVALID, "\"triggerId\": expected 32 lower-case hex digits");
    }
    if (format != NULL && strcmp(format, "CANONICAL") != 0 && strcmp(format, "NATIVE") != 0) {
        return weir_error_set(err, WEIR_INVALID, "\"formatType\": expected CANONICAL or NATIVE, which are the same here");
    }
    if (json_is_true(json_object_get(command->body, "drain"))) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "\"drain\", which fires all open windows, is not supported; without it "
                              "they stay in the savepoint");
    }
    return WEIR_OK;
}

static void command_destroy(struct command *command)
{
    json_decref(command->body);
    weir_free(command);
}

static void command_on_done(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    struct command *command = ctx;
    if (rc == WEIR_OK) {
        weir_rest_reply_json_take(command->request, 202, json_pack("{s:s}", "request-id", command->id));
    } else {
        weir_rest_reply_failure(command->request, err);
    }
    command_destroy(command);
}

/* needed: a field that the body must have, or NULL. Returns NULL if the request is answered. */
static struct command *command_create(struct weir_rest_request *request, const char *known, const char *needed)
{
    struct weir_slice body = weir_http_request_body(request->http);
    struct command *command = weir_calloc(1, sizeof(*command));
    command->request = request;
    command->body = body.len == 0 ? json_object() : json_loadb((const char *)body.data, body.len, JSON_REJECT_DUPLICATES, NULL);
    struct weir_error err;
    enum weir_rc rc = check_body(command, known, &err);
    if (rc == WEIR_OK && needed != NULL && text_of(command, needed) == NULL) {
        rc = weir_error_set(&err, WEIR_INVALID, "expected a JSON object with \"%s\"", needed);
    }
    if (rc != WEIR_OK) {
        command_on_done(command, rc, &err);
        return NULL;
    }
    const struct weir_clock *clock = weir_jm_clock(request->jm);
    (void)snprintf(command->id, sizeof(command->id), "%016" PRIx64 "%016" PRIx64, (uint64_t)weir_clock_wall_ms(clock),
                   (uint64_t)weir_clock_mono_ns(clock));
    if (text_of(command, "triggerId") != NULL) {
        memcpy(command->id, text_of(command, "triggerId"), WEIR_JOB_ID_TEXT);
    }
    return command;
}

static void ask_job(struct weir_rest_request *request, const char *known, const char *dir_key, enum weir_save_then then)
{
    struct weir_job_view job;
    struct command *command = weir_rest_find_job(request, &job) ? command_create(request, known, NULL) : NULL;
    if (command != NULL) {
        bool cancels = json_is_true(json_object_get(command->body, "cancel-job"));
        struct weir_savepoint_order order = {command->id, text_of(command, dir_key), cancels ? WEIR_SAVE_THEN_CANCEL : then,
                                             json_is_true(json_object_get(command->body, "now"))};
        weir_jm_savepoint_request(request->jm, &job, &order, command_on_done, command);
    }
}

void weir_rest_savepoints_post(struct weir_rest_request *request)
{
    ask_job(request, "target-directory cancel-job formatType triggerId", "target-directory", WEIR_SAVE_THEN_GO_ON);
}

void weir_rest_savepoints_stop(struct weir_rest_request *request)
{
    ask_job(request, "targetDirectory drain formatType triggerId now", "targetDirectory", WEIR_SAVE_THEN_FINISH);
}

static json_t *location_of(const char *dir)
{
    char *location = weir_strfmt("%s%s", dir[0] == '/' ? "file:" : "", dir);
    json_t *text = weir_rest_text(weir_slice_str(location));
    weir_free(location);
    return text;
}

/* operation_take: NULL while it is in progress. */
static void reply_status(struct weir_rest_request *request, json_t *operation_take)
{
    const char *status = operation_take == NULL ? "IN_PROGRESS" : "COMPLETED";
    weir_rest_reply_json_take(request, 200, json_pack("{s:{s:s}, s:o?}", "status", "id", status, "operation", operation_take));
}

static json_t *describe_savepoint(const struct weir_job_view *job, const struct weir_ha_savepoint *savepoint)
{
    json_t *operation = json_pack("{s:o}", "location", location_of(savepoint->dir));
    if (savepoint->reuses_checkpoint) {
        struct weir_arena *arena = weir_arena_create(0);
        const char *twice = job->graph != NULL ? weir_repeated_rows_describe(job->graph, job->id, arena) : NULL;
        (void)json_object_set_new(operation, "reusedCheckpoint", json_integer((json_int_t)savepoint->checkpoint_id));
        (void)json_object_set_new(operation, "twice", twice != NULL ? weir_rest_text(weir_slice_str(twice)) : json_null());
        weir_arena_destroy(arena);
    }
    return operation;
}

/* A stop is complete when the job has ended, so that its name is free for the next one. */
void weir_rest_savepoints_get(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (!weir_rest_find_job(request, &job)) {
        return;
    }
    const struct weir_ha_savepoint *asked = weir_jm_savepoint_find(request->jm, job.id, request->params.text[1]);
    if (asked == NULL) {
        weir_rest_reply_errors(request, 404, "this job has no request for a savepoint with that id");
        return;
    }
    bool is_ending = asked->then != WEIR_SAVE_THEN_GO_ON && asked->checkpoint_id != 0 && !weir_job_state_terminal(job.state);
    if (is_ending || asked->status <= WEIR_SAVE_TAKEN) {
        reply_status(request, NULL);
    } else if (asked->status == WEIR_SAVE_DONE) {
        reply_status(request, describe_savepoint(&job, asked));
    } else {
        bool is_repeatable = weir_jm_savepoint_is_repeatable(request->jm, job.id, asked);
        reply_status(request, json_pack("{s:o, s:s*}", "failure-cause", weir_rest_throwable("SavepointFailure", asked->failure),
                                        "failureCode", is_repeatable ? weir_cause_code(WEIR_CAUSE_RELEASE_REPEATABLE) : NULL));
    }
}

static void from_on_done(void *ctx, struct weir_savepoint *savepoint_take, const struct weir_error *err)
{
    struct command *command = ctx;
    if (savepoint_take == NULL) {
        command_on_done(command, err->rc, err);
        return;
    }
    weir_rest_reply_json_take(command->request, 200, json_pack("{s:s, s:o}", "jobid", savepoint_take->job_id, "location",
                                                               location_of(savepoint_take->dir)));
    weir_savepoint_destroy(savepoint_take);
    command_destroy(command);
}

void weir_rest_savepoints_from(struct weir_rest_request *request)
{
    struct command *command = command_create(request, "from target-directory triggerId", "from");
    if (command != NULL) {
        struct weir_savepoint_order order = {.id = command->id, .parent = text_of(command, "target-directory")};
        weir_jm_savepoint_from(request->jm, text_of(command, "from"), &order, from_on_done, command);
    }
}

void weir_rest_savepoints_dispose(struct weir_rest_request *request)
{
    struct command *command = command_create(request, "savepoint-path", "savepoint-path");
    if (command != NULL) {
        weir_jm_savepoint_dispose(request->jm, text_of(command, "savepoint-path"), command_on_done, command);
    }
}

/* A disposal gets its id only when it has succeeded. */
void weir_rest_savepoints_get_disposal(struct weir_rest_request *request)
{
    reply_status(request, json_object());
}

void weir_rest_savepoints_add_latest(const struct weir_jm *jm, const struct weir_job_view *job, json_t *checkpoints)
{
    json_t *latest = json_object_get(checkpoints, "latest");
    const struct weir_ha_savepoint *newest = weir_jm_savepoint_find(jm, job->id, NULL);
    if (newest != NULL) {
        (void)json_object_set_new(latest, "savepoint", json_pack(
            "{s:s, s:I, s:s, s:b, s:s, s:I, s:s, s:o, s:b}", "className", "completed", "id", (json_int_t)newest->checkpoint_id,
            "status", "COMPLETED", "is_savepoint", true, "savepointFormat", "NATIVE", "trigger_timestamp", (json_int_t)newest->requested_ms,
            "checkpoint_type", newest->then == WEIR_SAVE_THEN_GO_ON ? "SAVEPOINT" : "SYNC_SAVEPOINT",
            "external_path", location_of(newest->dir), "discarded", false));
    }
    if (job->graph != NULL && job->graph->settings.start.dir != NULL && json_is_null(json_object_get(latest, "restored"))) {
        (void)json_object_set_new(latest, "restored", json_pack(
            "{s:i, s:I, s:b, s:o}", "id", 0, "restore_timestamp", (json_int_t)job->start_ms, "is_savepoint", true,
            "external_path", location_of(job->graph->settings.start.dir)));
    }
}
