#include "jobmanager/rest/jobs/rest_reload.h"

#include "common/base/hash.h"
#include "common/net/http_server.h"
#include "jobmanager/daemon/services/jm_reload.h"

#include <jansson.h>

void weir_rest_reload_post(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (!weir_rest_find_job(request, &job)) {
        return;
    }
    struct weir_slice text = weir_http_request_body(request->http);
    json_t *body = text.len == 0 ? NULL : json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
    const char *table = json_string_value(json_object_get(body, "table"));
    const char *id = json_string_value(json_object_get(body, "triggerId"));
    bool is_committed = false;
    struct weir_error err;
    if (table == NULL || id == NULL || json_object_size(body) != 2) {
        weir_rest_reply_errors(request, 400, "expected a JSON object with the strings \"table\" and \"triggerId\"");
    } else if (weir_jm_ask_reload(request->jm, &job, table, weir_hash_slice(weir_slice_str(id), 0) | 1, &is_committed, &err) != WEIR_OK) {
        weir_rest_reply_failure(request, &err);
    } else {
        weir_rest_reply_json_take(request, 200, json_pack("{s:b}", "committed", is_committed));
    }
    json_decref(body);
}
