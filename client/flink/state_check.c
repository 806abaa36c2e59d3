#include "client/flink/state_check.h"

#include "client/command.h"
#include "client/remote_job.h"
#include "common/net/address.h"

#include <jansson.h>

void weir_state_check_fini(struct weir_state_check *check)
{
    json_decref(check->found);
    json_decref(check->findings);
    weir_takeover_fini(&check->takeover);
}

/* The name of a new job may look like a path, which is then not valid. A wrong savepoint is reported at the submission. */
static enum weir_flink_verdict describe_predecessor(const struct weir_state_check *check, const json_t *request, struct weir_buf *answer,
                                                    struct weir_error *err)
{
    struct weir_buf path = {0};
    weir_buf_put_str(&path, "/state/steps");
    if (!check->is_new) { /* otherwise the request only tells whether the cluster has this route */
        weir_buf_put_str(&path, "?against=");
        weir_url_put_encoded(&path, check->job != NULL ? check->job : weir_json_text(request, "name"), "");
    }
    weir_buf_put_u8(&path, 0);
    json_t *steps = NULL;
    const struct weir_gateway_request call = {.method = "GET", .path = (const char *)path.data, .slow = true};
    enum weir_rc rc = weir_gateway_call_json(check->gateway, &call, &steps, err);
    weir_buf_fini(&path);
    if (rc == WEIR_OK) {
        return weir_flink_answer_take(answer, steps);
    }
    bool has_none = check->is_new || rc == WEIR_NOT_FOUND || rc == WEIR_INVALID || rc == WEIR_UNSUPPORTED;
    return has_none ? weir_flink_answer_take(answer, json_pack("{s:b}", "oldCluster", rc == WEIR_UNSUPPORTED)) : WEIR_FLINK_REFUSED;
}

enum weir_flink_verdict weir_state_check_serve(struct weir_state_check *check, const json_t *request, struct weir_buf *answer,
                                               struct weir_error *err)
{
    if (check != NULL && weir_flink_request_is(request, "predecessor")) {
        return describe_predecessor(check, request, answer, err);
    }
    if (check == NULL || check->skips_types || check->is_new) {
        return weir_flink_answer_take(answer, json_object());
    }
    if (weir_flink_request_is(request, "incompatible")) {
        json_decref(check->findings);
        check->findings = json_incref(json_object_get(request, "chains"));
        return weir_flink_answer_take(answer, json_object());
    }
    const char *job = check->job != NULL ? check->job : weir_json_text(request, "name");
    if (check->found == NULL && weir_remote_job_find(check->gateway, job, &check->found, err) != WEIR_OK) {
        return err->rc == WEIR_NOT_FOUND ? weir_flink_answer_take(answer, json_object()) : WEIR_FLINK_REFUSED;
    }
    /* A job that does not run may have declared states that no checkpoint has, and has no uptime to protect. */
    if (strcmp(weir_json_text(check->found, "state"), "RUNNING") != 0) {
        return weir_flink_answer_take(answer, json_object());
    }
    json_t *document = NULL;
    if (weir_remote_job_get(check->gateway, weir_json_text(check->found, "jid"), weir_json_text(request, "path"), &document, err) !=
        WEIR_OK) {
        return WEIR_FLINK_REFUSED;
    }
    return weir_flink_answer_take(answer, document);
}

bool weir_state_check_amend(const struct weir_state_check *check, json_t *plan, const char *member)
{
    const char *first = NULL;
    json_t *state;
    size_t i;
    json_array_foreach(json_object_get(plan, member), i, state)
    {
        const char *fate = weir_json_text(state, "fate");
        const char *reason = weir_json_text(check->findings, weir_json_text(state, "operator"));
        if (reason[0] != '\0' && (strcmp(fate, "kept") == 0 || strcmp(fate, "converted") == 0)) {
            (void)json_object_update_new(state, json_pack("{s:s, s:s}", "fate", "incompatible", "why", reason));
            first = first != NULL ? first : reason;
        }
    }
    if (first != NULL) {
        (void)json_object_set_new(plan, "refusal", json_sprintf("the program cannot read the job's state: %s", first));
    }
    return first != NULL;
}
