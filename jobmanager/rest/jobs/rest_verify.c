#include "jobmanager/rest/jobs/rest_verify.h"

#include "common/base/hash.h"
#include "common/net/http_server.h"
#include "jobmanager/daemon/services/jm_reload.h"

#include <jansson.h>

static const char *const count_names[WEIR_VERIFY_COUNTS_] = {
    [WEIR_VERIFY_MISSING] = "missing", [WEIR_VERIFY_EXTRA] = "extra", [WEIR_VERIFY_DIFFERENT] = "different",
    [WEIR_VERIFY_FOREIGN] = "foreign", [WEIR_VERIFY_STALE] = "stale", [WEIR_VERIFY_COMPARED] = "rows",
    [WEIR_VERIFY_SKIPPED] = "skipped",
};

static void add_findings(json_t *document, const struct weir_verification *last, bool with_examples)
{
    (void)json_object_set_new(document, "verified", json_integer(last->time_ms));
    (void)json_object_set_new(document, "comparedWith", json_string(last->has_target ? "target" : "state"));
    for (uint32_t i = 0; i < WEIR_VERIFY_COUNTS_; i++) {
        if (count_names[i] != NULL) {
            (void)json_object_set_new(document, count_names[i], json_integer((json_int_t)last->findings.counts[i]));
        }
    }
    if (!with_examples) {
        return;
    }
    json_t *examples = json_array();
    for (uint32_t i = 0; i < last->findings.nexamples; i++) {
        const struct weir_verify_example *example = &last->findings.examples[i];
        (void)json_array_append_new(examples, json_pack("{s:s, s:s}", "kind", count_names[example->kind], "key", example->key));
    }
    (void)json_object_set_new(document, "examples", examples);
}

static json_t *table_document(const struct weir_table_status *table, bool with_examples)
{
    static const char *const states[] = {"snapshotting", "streaming", "paused"};
    static const char *const stages[] = {"idle",           "queued",      "publishing", "ready",    "reading-target",
                                         "reading-source", "catching-up", "counting",   "repairing"};
    static const char *const verdicts[] = {"unverified", "equal", "different", "repaired"};
    const struct weir_verification *last = &table->verification;
    struct weir_buf trouble = {0};
    json_t *document =
        json_pack("{s:s, s:s, s:s, s:s, s:s*}", "name", table->name, "state", states[table->state], "stage", stages[table->stage],
                  "verdict", verdicts[last->verdict], "error", last->error[0] != '\0' ? last->error : NULL);
    if (weir_table_status_describe_trouble(table, &trouble)) {
        (void)json_object_set_new(document, "trouble", weir_rest_text(weir_buf_slice(&trouble)));
    }
    if (last->verdict != WEIR_VERDICT_UNVERIFIED) {
        add_findings(document, last, with_examples);
    }
    weir_buf_fini(&trouble);
    return document;
}

json_t *weir_rest_tables(const struct weir_job_view *job, bool with_examples)
{
    json_t *tables = json_array();
    for (uint32_t i = 0; i < job->ntables; i++) {
        (void)json_array_append_new(tables, table_document(&job->tables[i], with_examples));
    }
    return tables;
}

void weir_rest_verify_get(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (weir_rest_find_job(request, &job)) {
        weir_rest_reply_json_take(request, 200, json_pack("{s:o}", "tables", weir_rest_tables(&job, true)));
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
