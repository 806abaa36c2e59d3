#include "jobmanager/rest/jobs/rest_tables.h"

#include "common/base/buf.h"
#include "common/plan/job_warnings.h"
#include "common/plan/table_status.h"
#include "common/plan/warning_codes.h"
#include "jobmanager/rest/rest_text.h"

static const char *const count_names[WEIR_VERIFY_COUNTS_] = {
    [WEIR_VERIFY_MISSING] = "missing", [WEIR_VERIFY_EXTRA] = "extra", [WEIR_VERIFY_DIFFERENT] = "different",
    [WEIR_VERIFY_FOREIGN] = "foreign", [WEIR_VERIFY_STALE] = "stale", [WEIR_VERIFY_COMPARED] = "rows",
    [WEIR_VERIFY_SKIPPED] = "skipped",
};

static void add_findings(json_t *document, const struct weir_verification *last, bool with_examples)
{
    static const char *const methods[] = {"state", "target", "checksums"};
    (void)json_object_set_new(document, "verified", json_integer(last->time_ms));
    (void)json_object_set_new(document, "comparedWith", json_string(methods[last->method]));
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

static json_t *table_document(const struct weir_table_status *table, const char *job, bool with_examples)
{
    static const char *const states[] = {"snapshotting", "streaming", "paused"};
    static const char *const stages[] = {"idle",           "queued",      "publishing", "ready",    "reading-target",
                                         "reading-source", "catching-up", "counting",   "repairing"};
    static const char *const verdicts[] = {"unverified", "equal", "different", "repaired"};
    const struct weir_verification *last = &table->verification;
    const char *state = table->is_rebuilding && table->state != WEIR_TABLE_PAUSED ? "rebuilding" : states[table->state];
    struct weir_buf trouble = {0};
    json_t *document = json_pack("{s:s, s:s, s:s, s:s, s:s*}", "name", table->name, "state", state, "stage", stages[table->stage],
                                 "verdict", verdicts[last->verdict], "error", last->error[0] != '\0' ? last->error : NULL);
    if (weir_table_status_describe_trouble(table, job, &trouble)) {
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
        (void)json_array_append_new(tables, table_document(&job->tables[i], job->name, with_examples));
    }
    return tables;
}

static bool is_listed(const json_t *tables, const char *name)
{
    for (size_t i = 0; i < json_array_size(tables); i++) {
        if (strcmp(json_string_value(json_object_get(json_array_get(tables, i), "name")), name) == 0) {
            return true;
        }
    }
    return false;
}

void weir_rest_tables_add_skipped(const struct weir_job_view *job, json_t *tables)
{
    const struct weir_job_warning skipped = weir_warning_make(WEIR_WARN_COPY_TABLE_SKIPPED, NULL, NULL, "");
    for (uint32_t i = 0; job->ntables > 0 && i < job->nwarnings; i++) {
        const struct weir_job_warning *warning = &job->warnings[i];
        const char *name = warning->table[0] != '\0' ? warning->table : "(others)";
        if (strcmp(warning->code, skipped.code) == 0 && !is_listed(tables, name)) {
            (void)json_array_append_new(tables, json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "name", name, "state", "paused", "stage",
                                                          "idle", "verdict", "unverified", "error", "the table is not copied", "trouble",
                                                          weir_rest_text(weir_slice_str(warning->text))));
        }
    }
}
