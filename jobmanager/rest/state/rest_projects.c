#include "jobmanager/rest/state/rest_projects.h"

#include "common/base/level.h"
#include "common/net/http_server.h"
#include "jobmanager/daemon/services/jm_releases.h"

#include <jansson.h>

/* False: the request was refused. */
static bool check_level(struct weir_rest_request *request)
{
    struct weir_jm_level_view level;
    struct weir_error err;
    weir_jm_level_view(request->jm, &level);
    if (level.level < WEIR_LEVEL_0_11 && weir_jm_refuse_below_level("`weir apply`", WEIR_LEVEL_0_11, &err) != WEIR_OK) {
        weir_rest_reply_failure(request, &err);
        return false;
    }
    return true;
}

void weir_rest_projects_get(struct weir_rest_request *request)
{
    if (!check_level(request)) {
        return;
    }
    json_t *jobs = json_array();
    for (uint32_t i = 0; i < weir_jm_job_count(request->jm); i++) {
        const char *id = weir_jm_job_id(request->jm, i);
        const char *project = weir_meta_line_project(weir_jm_releases_line(request->jm, id), id);
        if (project != NULL) {
            json_t *name = weir_rest_text(weir_slice_str(weir_jm_releases_job(request->jm, id)->name));
            json_array_append_new(jobs, json_pack("{s:s, s:o, s:s}", "jid", id, "name", name, "project", project));
        }
    }
    json_t *savepoints = json_array();
    size_t count = 0;
    const struct weir_meta_pruned *pruned = weir_jm_releases_pruned(request->jm, &count);
    for (size_t i = 0; i < count; i++) {
        json_array_append_new(savepoints, json_pack("{s:o, s:o}", "name", weir_rest_text(weir_slice_str(pruned[i].name)), "savepoint",
                                                    weir_rest_text(weir_slice_str(pruned[i].savepoint))));
    }
    weir_rest_reply_json_take(request, 200, json_pack("{s:o, s:o}", "jobs", jobs, "pruned", savepoints));
}

static void assign_on_done(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    if (rc == WEIR_OK) {
        weir_rest_reply_json_take(ctx, 200, json_object());
    } else {
        weir_rest_reply_failure(ctx, err);
    }
}

void weir_rest_projects_put(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (!check_level(request) || !weir_rest_find_job(request, &job)) {
        return;
    }
    struct weir_slice text = weir_http_request_body(request->http);
    json_t *body = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
    const char *project = json_string_value(json_object_get(body, "project"));
    struct weir_error err;
    if (project == NULL || json_object_size(body) != 1 || strlen(project) > WEIR_RELEASE_PROJECT_MAX) {
        (void)weir_error_set(&err, WEIR_INVALID, "expected {\"project\": NAME} with at most %d bytes, or \"\" for none",
                             WEIR_RELEASE_PROJECT_MAX);
        weir_rest_reply_failure(request, &err);
    } else {
        weir_jm_releases_assign(request->jm, job.id, project, assign_on_done, request);
    }
    json_decref(body);
}
