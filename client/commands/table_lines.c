#include "client/commands/table_lines.h"

#include "client/command.h"
#include "client/render.h"

#include <jansson.h>
#include <string.h>

static bool has(const json_t *table, const char *key, const char *text)
{
    return strcmp(weir_json_text(table, key), text) == 0;
}

static size_t count_with(const json_t *tables, const char *key, const char *text)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(tables); i++) {
        count += has(json_array_get(tables, i), key, text);
    }
    return count;
}

static void put_summary(const json_t *tables, struct weir_buf *out)
{
    static const char *const states[] = {"streaming", "snapshotting", "rebuilding", "paused"};
    const char *separator = "tables    ";
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
        if (count_with(tables, "state", states[i]) > 0) {
            weir_buf_put_fmt(out, "%s%zu %s", separator, count_with(tables, "state", states[i]), states[i]);
            separator = ", ";
        }
    }
    size_t count = json_array_size(tables), busy = count - count_with(tables, "stage", "idle");
    size_t unverified = count_with(tables, "verdict", "unverified");
    int64_t oldest_ms = INT64_MAX;
    for (size_t i = 0; i < count; i++) {
        int64_t time_ms = weir_json_int(json_array_get(tables, i), "verified");
        oldest_ms = time_ms > 0 && time_ms < oldest_ms ? time_ms : oldest_ms;
    }
    char text[WEIR_RENDER_TEXT];
    if (unverified < count) {
        weir_buf_put_fmt(out, "; %zu verified since %s UTC", count - unverified, weir_render_time(oldest_ms, text));
    } else {
        weir_buf_put_str(out, "; not verified yet");
    }
    if (busy > 0) {
        weir_buf_put_fmt(out, "; verifying %zu", busy);
    }
    weir_buf_put_u8(out, '\n');
}

void weir_table_lines_put(const json_t *tables, bool with_details, struct weir_buf *out)
{
    if (json_array_size(tables) > 0) {
        put_summary(tables, out);
    }
    for (size_t i = 0; with_details && i < json_array_size(tables); i++) {
        const json_t *table = json_array_get(tables, i);
        char text[WEIR_RENDER_TEXT];
        weir_buf_put_fmt(out, "          %s: %s, %s", weir_json_text(table, "name"), weir_json_text(table, "state"),
                         weir_json_text(table, "verdict"));
        if (weir_json_int(table, "verified") > 0) {
            weir_buf_put_fmt(out, " at %s UTC", weir_render_time(weir_json_int(table, "verified"), text));
        }
        weir_buf_put_u8(out, '\n');
    }
}

static bool has_failed(const json_t *table)
{
    return !has(table, "error", "");
}

bool weir_table_lines_is_equal(const json_t *table)
{
    return !has_failed(table) && (has(table, "verdict", "equal") || has(table, "verdict", "repaired"));
}

static void put_remarks(const json_t *table, size_t width_max, struct weir_buf *out)
{
    const json_t *examples = has_failed(table) ? NULL : json_object_get(table, "examples");
    const char *remark = weir_json_text(table, has_failed(table) && !has(table, "state", "paused") ? "error" : "trouble");
    if (remark[0] == '\0' && has(table, "state", "rebuilding")) {
        remark = "the table is being rebuilt, so its readers may not see these rows yet";
    }
    if (json_array_size(examples) == 0 && remark[0] == '\0') {
        return;
    }
    weir_buf_put_fmt(out, "\n%s\n", weir_json_text(table, "name"));
    static const char *const kinds[] = {"missing", "extra", "different", "skipped"};
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        for (size_t i = 0; i < json_array_size(examples); i++) {
            if (has(json_array_get(examples, i), "kind", kinds[k])) {
                weir_buf_put_fmt(out, "  %-9s  %s\n", kinds[k], weir_json_text(json_array_get(examples, i), "key"));
            }
        }
    }
    if (remark[0] != '\0') {
        weir_render_paragraph("  ! ", remark, width_max, out);
    }
}

void weir_table_lines_put_report(const json_t *tables, size_t width_max, struct weir_buf *out)
{
    static const char *const counts[] = {"rows", "missing", "extra", "different", "skipped"};
    struct weir_table *report = weir_table_create(
        (const char *const[]){"~TABLE", "RESULT", "AGAINST", ">ROWS", ">MISSING", ">EXTRA", ">DIFFERENT", ">SKIPPED", NULL});
    for (size_t i = 0; i < json_array_size(tables); i++) {
        const json_t *table = json_array_get(tables, i);
        weir_table_add(report, weir_json_text(table, "name"));
        weir_table_add(report, has_failed(table) ? "failed" : weir_json_text(table, "verdict"));
        weir_table_add(report, has_failed(table) ? "-" : weir_json_text(table, "comparedWith"));
        for (size_t k = 0; k < sizeof(counts) / sizeof(counts[0]); k++) {
            if (has_failed(table)) {
                weir_table_add(report, "-");
            } else {
                weir_table_add_int(report, weir_json_int(table, counts[k]));
            }
        }
    }
    weir_table_render(report, width_max, out);
    weir_table_destroy(report);
    for (size_t i = 0; i < json_array_size(tables); i++) {
        put_remarks(json_array_get(tables, i), width_max, out);
    }
}
