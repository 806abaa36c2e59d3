#include "jobmanager/rest/jobs/rest_source.h"

#include "common/base/mem.h"
#include "common/base/secret_names.h"
#include "common/expr/spec_function.h"
#include "jobmanager/api/jm_code.h"
#include "jobmanager/api/jm_teams.h"

#include <jansson.h>

enum { SOURCE_BYTES_MAX = 256 << 10 };

/* A program writes source marks, and names itself as the first file of its functions. */
static const struct weir_function_file *find_program(const struct weir_jobgraph *graph)
{
    for (uint32_t i = 0; graph != NULL && graph->source_map != NULL && i < graph->nuser_calls; i++) {
        const struct weir_function_def *def = &graph->user_calls[i]->def;
        if (def->language == WEIR_LANGUAGE_PYTHON && def->nfiles > 0 && strstr(def->symbol, "__main__") != NULL) {
            return &def->files[0];
        }
    }
    return NULL;
}

/* Returns where the line's secret may begin, or NULL: at the user of a URL, or after a suspicious name. */
static const char *find_secret(const char *line)
{
    const char *url = strstr(line, "://");
    const char *user = url != NULL && strchr(url, '@') != NULL ? url + strlen("://") : NULL;
    const char *name = weir_secret_name_find_in_code(line);
    const char *separator = name != NULL ? strpbrk(name, "=:, ") : NULL;
    return separator != NULL && (user == NULL || separator < user) ? separator + strspn(separator, "=:, ") : user;
}

/* Only lines with a string literal are cut. If a name's line ends before its value, the next line is hidden. */
static void put_without_secrets(char *text, struct weir_buf *out)
{
    bool awaits_value = false;
    while (text != NULL) {
        const char *line = strsep(&text, "\n");
        const char *secret = awaits_value ? line + strspn(line, " \t") : find_secret(line);
        awaits_value = secret != NULL && strchr(line, '=') != NULL && secret[strspn(secret, "(\\ \r")] == '\0';
        if (secret != NULL && strpbrk(line, "'\"") != NULL) {
            weir_buf_put_fmt(out, "%.*s<hidden-secret>", (int)(secret - line), line);
        } else {
            weir_buf_put_str(out, line);
        }
        weir_buf_put_str(out, text != NULL ? "\n" : "");
    }
}

static void get_on_read(void *ctx, const struct weir_buf *bytes, const struct weir_error *err)
{
    if (bytes == NULL) {
        weir_rest_reply_failure(ctx, err);
        return;
    }
    char *text = weir_strndup(bytes->data, bytes->len);
    struct weir_buf shown = {0};
    put_without_secrets(text, &shown);
    weir_rest_reply_json_take(ctx, 200, json_pack("{s:o?}", "text", json_stringn((const char *)shown.data, shown.len)));
    weir_buf_fini(&shown);
    weir_free(text);
}

void weir_rest_source_get(struct weir_rest_request *request)
{
    struct weir_job_view job;
    struct weir_error err;
    if (!weir_rest_find_job(request, &job)) {
        return;
    }
    const struct weir_function_file *program = find_program(job.graph);
    if (program == NULL) {
        weir_rest_reply_json_take(request, 200, json_pack("{s:n}", "text"));
    } else if (request->user[0] != '\0' && weir_jm_teams_check_owner(request->jm, request->user, job.id, job.name, &err) != WEIR_OK) {
        weir_rest_reply_errors(request, 403, err.text);
    } else {
        weir_jm_code_read(request->jm, &program->hash, SOURCE_BYTES_MAX, get_on_read, request);
    }
}
