#include "client/warning_lines.h"

#include "client/command.h"

#include <jansson.h>
#include <string.h>

static const json_t *find_record(const json_t *job, const char *text)
{
    const json_t *records = json_object_get(job, "warning-records");
    for (size_t i = 0; i < json_array_size(records); i++) {
        if (strcmp(weir_json_text(json_array_get(records, i), "text"), text) == 0) {
            return json_array_get(records, i);
        }
    }
    return NULL;
}

const char *weir_warning_lines_summary(const json_t *job, const char *text)
{
    const char *summary = weir_json_text(find_record(job, text), "summary");
    return summary[0] != '\0' ? summary : text;
}

bool weir_warning_lines_repeats(const json_t *job, const char *text, const json_t *changes)
{
    const json_t *record = find_record(job, text);
    if (strcmp(weir_json_text(record, "code"), "target-diverged") != 0 || json_is_true(json_object_get(record, "inherited"))) {
        return false;
    }
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        if (strcmp(weir_json_text(change, "table"), weir_json_text(record, "table")) == 0 &&
            strstr(text, weir_json_text(change, "why")) != NULL) {
            return true;
        }
    }
    return false;
}

void weir_warning_lines_put(const json_t *job, bool with_details, struct weir_buf *out)
{
    const json_t *texts = json_object_get(job, "warnings");
    bool has_more = false;
    for (size_t i = 0; i < json_array_size(texts); i++) {
        const json_t *item = json_array_get(texts, i);
        const char *text = json_is_string(item) ? json_string_value(item) : "?";
        const char *code = weir_json_text(find_record(job, text), "code");
        const char *shown = with_details ? text : weir_warning_lines_summary(job, text);
        has_more |= strcmp(shown, text) != 0;
        weir_buf_put_fmt(out, "warning   %s\n", shown);
        if (with_details && code[0] != '\0') {
            weir_buf_put_fmt(out, "          see docs/reference/warnings.md#%s\n", code);
        }
    }
    if (has_more) {
        weir_buf_put_str(out, "          add --details for the consequences and what to do\n");
    }
}

void weir_warning_lines_put_planned(const json_t *plan, struct weir_buf *out)
{
    const json_t *warnings = json_object_get(plan, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const json_t *warning = json_array_get(warnings, i);
        weir_buf_put_fmt(out, "warning: %s [%s]\n", weir_json_text(warning, "text"), weir_json_text(warning, "code"));
    }
}
