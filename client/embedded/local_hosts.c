#include "client/embedded/local_hosts.h"

#include "client/command.h"
#include "client/program.h"
#include "common/base/assert.h"
#include "proto/question_codec.h"
#include "taskmanager/daemon/tm_questions.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>

struct script {
    struct script *next;
    struct weir_script_code code;
};

struct weir_local_hosts {
    struct weir_launcher *launcher;
    struct script *scripts;
};

static enum weir_rc find_file(void *ctx, const struct weir_code_hash *hash, char **out_path_copy, struct weir_error *err)
{
    const struct weir_local_hosts *hosts = ctx;
    for (const struct script *script = hosts->scripts; script != NULL; script = script->next) {
        for (uint32_t i = 0; i < script->code.files.count; i++) {
            const struct weir_local_code *local = &script->code.locals[i];
            char resolved[PATH_MAX];
            if (strcmp(local->hash.text, hash->text) != 0) {
                continue;
            }
            if (realpath(local->path, resolved) == NULL) {
                return weir_error_errno(err, WEIR_NOT_FOUND, errno, "cannot open %s", local->path);
            }
            *out_path_copy = weir_strdup(resolved);
            return WEIR_OK;
        }
    }
    return weir_error_set(err, WEIR_NOT_FOUND, "it is on a cluster; name it by its path on this machine");
}

struct weir_local_hosts *weir_local_hosts_create(struct weir_config *config)
{
    struct weir_error err;
    enum weir_rc rc = weir_config_set_pair(config, "functions.code=on", &err);
    weir_assert(rc == WEIR_OK);
    char *interpreter = weir_strfmt("python.executable=%s", weir_program_default_interpreter());
    if (weir_config_set_pair(config, interpreter, &err) != WEIR_OK) {
        weir_print_warning(err.text);
    }
    weir_free(interpreter);
    struct weir_local_hosts *hosts = weir_calloc(1, sizeof(*hosts));
    hosts->launcher = weir_launcher_create(config, (struct weir_code_source){.get = find_file, .ctx = hosts}, NULL, NULL);
    return hosts;
}

void weir_local_hosts_destroy(struct weir_local_hosts *hosts)
{
    weir_launcher_destroy(hosts->launcher);
    while (hosts->scripts != NULL) {
        struct script *script = hosts->scripts;
        hosts->scripts = script->next;
        weir_script_code_fini(&script->code);
        weir_free(script);
    }
    weir_free(hosts);
}

struct weir_launcher *weir_local_hosts_launcher(const struct weir_local_hosts *hosts)
{
    return hosts->launcher;
}

enum weir_rc weir_local_hosts_add_script(struct weir_local_hosts *hosts, struct weir_slice script, const char *name,
                                         const struct weir_script_files *joined, const struct weir_code_files **out_files,
                                         struct weir_error *err)
{
    struct script *added = weir_calloc(1, sizeof(*added));
    added->next = hosts->scripts;
    hosts->scripts = added;
    *out_files = &added->code.files;
    return weir_script_code_find(&added->code, script, name, joined, err);
}

bool weir_local_hosts_answer(const struct weir_local_hosts *hosts, struct weir_slice bytes, struct weir_answers *answers)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    struct weir_question question;
    struct weir_error err;
    bool is_about_code = weir_question_decode(bytes, arena, &question, &err) == WEIR_OK && question.kind == WEIR_QUESTION_DESCRIBE;
    if (is_about_code && weir_tm_questions_answer(NULL, NULL, hosts->launcher, bytes, arena, &text, &err) == WEIR_OK) {
        weir_answers_add(answers, bytes, WEIR_ANSWER_GIVEN, weir_buf_slice(&text));
    } else if (is_about_code) {
        weir_answers_add(answers, bytes, WEIR_ANSWER_FAILED, weir_slice_str(err.text));
    }
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
    return is_about_code;
}
