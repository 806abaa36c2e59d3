#include "jobmanager/rest/jobs/rest_verify.h"

#include "common/base/hash.h"
#include "common/net/http_server.h"
#include "jobmanager/daemon/services/jm_reload.h"
#include "jobmanager/rest/jobs/rest_tables.h"

#include <jansson.h>

void weir_rest_verify_get(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (weir_rest_find_job(request, &job)) {
        json_t *tables = weir_rest_tables(&job, true);
        weir_rest_tables_add_skipped(&job, tables);
        weir_rest_reply_json_take(request, 200, json_pack("{s:o}", "tables", tables));
    }
}

void weir_rest_verify_post(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (!weir_rest_find_job(request, &job)) {
        return;
    }
    struct weir_slice text = weir_http_request_body(request->http);
    json_t *body = text.len == 0 ? NULL : json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
    const char *id = NULL, *table = "";
    int repairs = 0, forces = 0;
    if (json_unpack(body, "{s:s, s?s, s?b, s?b !}", "triggerId", &id, "table", &table, "repair", &repairs, "force", &forces) != 0 ||
        (forces && !repairs)) {
        weir_rest_reply_errors(request, 400,
                               "expected a JSON object with the string \"triggerId\", and optionally the string \"table\" and the "
                               "booleans \"repair\" and \"force\"; \"force\" needs \"repair\"");
        json_decref(body);
        return;
    }
    const struct weir_verify_request wanted = {.id = weir_hash_slice(weir_slice_str(id), 0) | 1,
                                               .allows = (repairs ? WEIR_VERIFY_REPAIR : 0) | (forces ? WEIR_VERIFY_FORCE : 0),
                                               .table = weir_slice_str(table)};
    bool is_accepted = false;
    struct weir_error err;
    if (weir_jm_ask_verify(request->jm, &job, &wanted, &is_accepted, &err) == WEIR_OK) {
        weir_rest_reply_json_take(request, 200, json_pack("{s:b}", "accepted", is_accepted));
    } else {
        weir_rest_reply_failure(request, &err);
    }
    json_decref(body);
}
