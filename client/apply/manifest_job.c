#include "client/apply/manifest_job.h"

#include "client/apply/flink_manifest.h"
#include "client/command.h"
#include "client/submission.h"

#include <fnmatch.h>
#include <unistd.h>

/* NULL unless the file is a manifest. Other errors are found when it is read as a job file. */
static const struct weir_yaml *parse(const char *path, struct weir_arena *arena)
{
    struct weir_buf text = {0};
    struct weir_error ignored;
    const struct weir_yaml *root = NULL;
    bool is_manifest = fnmatch("*.y*ml", path, 0) == 0 && weir_submission_read(path, &text, &ignored) == WEIR_OK &&
                       weir_yaml_parse(weir_buf_slice(&text), path, arena, &root, &ignored) == WEIR_OK && weir_flink_manifest_is(root);
    weir_buf_fini(&text);
    return is_manifest ? root : NULL;
}

/* The URI usually names a file of an image or a server, so a file of that name beside the manifest comes first. */
static enum weir_rc find_program(const char *manifest, const char *uri, struct weir_arena *arena, const char **out_path,
                                 struct weir_error *err)
{
    const char *folder_end = strrchr(manifest, '/'), *slash = strrchr(uri, '/');
    const char *name = slash != NULL ? slash + 1 : uri;
    name = weir_arena_strndup(arena, name, strcspn(name, "?"));
    if (fnmatch("*.jar", name, 0) != 0 && fnmatch("*.py", name, 0) != 0) {
        return weir_error_set(err, WEIR_INVALID, "the name of its program, %s, must end in .jar or .py", name);
    }
    *out_path = weir_arena_fmt(arena, "%.*s%s", folder_end != NULL ? (int)(folder_end + 1 - manifest) : 0, manifest, name);
    if (access(*out_path, F_OK) == 0) {
        return WEIR_OK;
    }
    *out_path = fnmatch("local:///*", uri, 0) == 0 || fnmatch("file:///*", uri, 0) == 0 ? strstr(uri, "///") + 2 : uri;
    if ((*out_path)[0] == '/' && access(*out_path, F_OK) == 0) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_INVALID, "its program is not on this machine, and Weir downloads none; put %s beside the manifest",
                          name);
}

enum weir_rc weir_manifest_job_resolve(struct weir_options *inout_sources, struct weir_arena *arena, const char **out_savepoint,
                                       struct weir_error *err)
{
    const char **operand = &inout_sources->operands[inout_sources->noperands - 1];
    const char *path = *operand;
    const struct weir_yaml *root = parse(path, arena);
    struct weir_flink_manifest manifest;
    *out_savepoint = NULL;
    if (root == NULL) {
        return WEIR_OK;
    }
    if (weir_flink_manifest_read(root, path, arena, &manifest, err) != WEIR_OK ||
        find_program(path, manifest.uri, arena, operand, err) != WEIR_OK) {
        return err->rc;
    }
    if (manifest.ignored[0] != '\0') {
        weir_printf(stderr, "%s: warning: these fields are ignored: %s\n", path, manifest.ignored);
    }
    struct weir_given_option *given = weir_arena_alloc(arena, (inout_sources->ngiven + manifest.noptions + 1) * sizeof(*given));
    for (uint32_t i = 0; i < inout_sources->ngiven + manifest.noptions; i++) {
        given[i] = i < inout_sources->ngiven ? inout_sources->given[i] : manifest.options[i - inout_sources->ngiven];
    }
    inout_sources->given = given;
    inout_sources->ngiven += manifest.noptions;
    inout_sources->arguments = manifest.arguments;
    inout_sources->narguments = manifest.narguments;
    *out_savepoint = manifest.savepoint;
    return WEIR_OK;
}

const char *weir_manifest_job_program(const char *path, struct weir_arena *arena)
{
    const struct weir_yaml *root = parse(path, arena);
    struct weir_flink_manifest manifest;
    struct weir_error ignored;
    const char *program = NULL;
    bool is_found = root != NULL && weir_flink_manifest_read(root, path, arena, &manifest, &ignored) == WEIR_OK &&
                    find_program(path, manifest.uri, arena, &program, &ignored) == WEIR_OK;
    return is_found ? program : NULL;
}
