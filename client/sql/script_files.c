#include "client/sql/script_files.h"

#include "client/command.h"
#include "client/flink/flink_launch.h"
#include "client/program.h"
#include "client/submission.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/sql/sql_script.h"
#include "common/sql/sql_variables.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

/* As in the lexer, a carriage return alone also ends a line. */
static uint32_t count_lines(struct weir_slice text)
{
    uint32_t lines = 0;
    for (size_t i = 0; i < text.len; i++) {
        lines += text.data[i] == '\r' || (text.data[i] == '\n' && (i == 0 || text.data[i - 1] != '\r'));
    }
    return lines;
}

/* Ends the file's last statement, so that nothing of it reaches into the next file. */
static enum weir_rc close_script(const char *name, struct weir_buf *text, struct weir_error *err)
{
    weir_buf_put_str(text, "\n;\n");
    enum weir_sql_cut cut = WEIR_SQL_CUT_COMPLETE;
    for (size_t at = 0, bytes = 0; cut == WEIR_SQL_CUT_COMPLETE; at += bytes) {
        cut = weir_sql_script_cut(weir_slice(text->data + at, text->len - at), &bytes);
    }
    if (cut == WEIR_SQL_CUT_OPEN) {
        return weir_error_set(err, WEIR_INVALID, "%s ends within a string, a comment or a statement set; close it in that "
                              "file", name);
    }
    return WEIR_OK;
}

enum weir_rc weir_script_fill_variables(const struct weir_options *options, const char *name, bool is_sql, struct weir_buf *text,
                                        struct weir_error *err)
{
    const char *pairs[WEIR_OPTIONS_VARS_MAX];
    struct weir_variables variables = {.pairs = pairs, .count = weir_options_count(options, &weir_flag_var)};
    for (uint32_t i = 0; i < variables.count; i++) {
        pairs[i] = weir_options_text_at(options, &weir_flag_var, i);
    }
    struct weir_buf filled = {0};
    enum weir_rc rc = (is_sql ? weir_variables_fill_sql : weir_variables_fill_yaml)(variables, name, weir_buf_slice(text), &filled, err);
    weir_buf_fini(text);
    *text = filled;
    return rc;
}

/* A planner that fills in the variables, and then asks another one. */
struct filling {
    const struct weir_options *options;
    const struct weir_flink_planner *planner;
};

static json_t *filling_on_plan(void *ctx, struct weir_slice script, const char *name, struct weir_error *err)
{
    const struct filling *filling = ctx;
    struct weir_buf text = {0};
    weir_buf_put_slice(&text, script);
    json_t *planned = NULL;
    if (weir_script_fill_variables(filling->options, name, true, &text, err) == WEIR_OK) {
        planned = filling->planner->plan(filling->planner->ctx, weir_buf_slice(&text), name, err);
    }
    weir_buf_fini(&text);
    return planned;
}

static enum weir_rc read_flink_program(const struct weir_options *options, const char *name, const struct weir_flink_planner *planner,
                                       struct weir_buf *out, struct weir_error *err)
{
    if (planner == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "%s is a Flink program, which this command does not take; try it with "
                              "`weir run --local`", name);
    }
    struct filling filling = {.options = options, .planner = planner};
    const struct weir_flink_planner filler = {
        .plan = filling_on_plan, .ctx = &filling, .steps = planner->steps, .state_check = planner->state_check};
    return weir_flink_record(name, options, &filler, out, err);
}

enum weir_rc weir_script_read(const struct weir_options *options, const char *name, const struct weir_flink_planner *planner,
                              struct weir_buf *out, struct weir_error *err)
{
    if (weir_flink_check_options(name, options, err) != WEIR_OK) {
        return err->rc;
    }
    if (weir_flink_is_program(name, options)) {
        return read_flink_program(options, name, planner, out, err);
    }
    return weir_program_is(name) ? weir_program_run(name, options, out, err) : weir_submission_read(name, out, err);
}

enum weir_rc weir_script_files_read(struct weir_script_files *files, const struct weir_options *options,
                                    const struct weir_flink_planner *planner, struct weir_buf *out, struct weir_error *err)
{
    weir_assert(options->noperands > 1);
    *files = (struct weir_script_files){.names = options->operands + 1, .count = options->noperands - 1};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < files->count; i++) {
        const char *name = files->names[i];
        struct weir_buf text = {0};
        if (files->count > 1 && weir_program_is(name)) {
            return weir_error_set(err, WEIR_INVALID, "%s is a program, and cannot be joined with other files; put its own "
                                  "arguments after --", name);
        }
        rc = weir_script_read(options, name, planner, &text, err);
        if (rc == WEIR_OK && files->count > 1 && !weir_submission_is_sql(name, weir_buf_slice(&text))) {
            rc = weir_error_set(err, WEIR_INVALID, "%s is not a SQL script, and only scripts can be joined; give a job "
                                "file alone", name);
        }
        if (rc == WEIR_OK) {
            rc = weir_script_fill_variables(options, name, weir_submission_is_sql(name, weir_buf_slice(&text)), &text, err);
        }
        if (rc == WEIR_OK && i + 1 < files->count) {
            rc = close_script(name, &text, err);
            files->lines_before[i + 1] = files->lines_before[i] + count_lines(weir_buf_slice(&text));
        }
        weir_buf_put_slice(out, weir_buf_slice(&text));
        weir_buf_fini(&text);
    }
    return rc;
}

bool weir_script_read_earlier(const struct weir_options *options, const char *name, uint32_t number, struct weir_buf *out)
{
    struct weir_error ignored;
    weir_buf_clear(out);
    return weir_program_read_earlier(name, number, out) && weir_script_fill_variables(options, name, true, out, &ignored) == WEIR_OK;
}

uint32_t weir_script_files_locate(const struct weir_script_files *files, uint32_t *line)
{
    uint32_t idx = 0;
    while (idx + 1 < files->count && files->lines_before[idx + 1] < *line) {
        idx++;
    }
    *line -= files->lines_before[idx];
    return idx;
}

/* Appends the translation of the place with which the text begins, and returns what follows it. */
static const char *translate_place(const struct weir_script_files *files, const char *text, struct weir_buf *out)
{
    size_t name_len = strlen(files->names[0]);
    uint32_t line = 0;
    int len = 0;
    if (strncmp(text, files->names[0], name_len) == 0 && sscanf(text + name_len, ":%9u:%n", &line, &len) == 1 && len > 0) {
        const char *name = files->names[weir_script_files_locate(files, &line)];
        weir_buf_put_fmt(out, "%s:%u:", name, line);
        return text + name_len + len;
    }
    if (sscanf(text, "%9u |%n", &line, &len) == 1 && len > 0) {
        (void)weir_script_files_locate(files, &line);
        weir_buf_put_fmt(out, "%*u |", len - 2, line);
    }
    return text + len;
}

char *weir_script_files_translate_copy(const struct weir_script_files *files, const char *message)
{
    struct weir_buf out = {0};
    while (*message != '\0') {
        message = files->count > 1 ? translate_place(files, message, &out) : message;
        size_t len = strcspn(message, "\n");
        len += message[len] == '\n';
        weir_buf_put(&out, message, len);
        message += len;
    }
    weir_buf_put_u8(&out, 0);
    return (char *)out.data;
}

void weir_script_files_translate_error(const struct weir_script_files *files, struct weir_error *err)
{
    char *text = weir_script_files_translate_copy(files, err->text);
    (void)snprintf(err->text, sizeof(err->text), "%s", text);
    weir_free(text);
}

char *weir_script_files_notice_copy(const struct weir_script_files *files, const char *name, const json_t *notice)
{
    uint32_t line = (uint32_t)weir_json_int(notice, "line");
    bool has_file = json_is_string(json_object_get(notice, "file"));
    if (has_file) {
        name = weir_json_text(notice, "file");
    } else if (files->count > 1) {
        name = files->names[weir_script_files_locate(files, &line)];
    }
    char column[24] = "";
    if (!has_file || weir_json_int(notice, "column") > 0) {
        (void)snprintf(column, sizeof(column), ":%" PRId64, weir_json_int(notice, "column"));
    }
    return weir_strfmt("%s:%" PRIu32 "%s: %s", name, line, column, weir_json_text(notice, "text"));
}

void weir_script_files_print_notices(const struct weir_script_files *files, const char *name, const json_t *answer)
{
    size_t i;
    json_t *notice;
    json_array_foreach (json_object_get(answer, "notices"), i, notice) {
        char *text = weir_script_files_notice_copy(files, name, notice);
        weir_print_warning(text);
        weir_free(text);
    }
}
