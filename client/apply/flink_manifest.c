#include "client/apply/flink_manifest.h"

#include "client/flink/flink_launch.h"

#include <fnmatch.h>

#define PYTHON_DRIVER "org.apache.flink.client.python.PythonDriver"

/* The settings that belong to the job. The others configure Flink's cluster or its operator. */
static const char *const job_settings[] = {
    "execution.*",        "parallelism.*",    "pipeline.*", "restart-strategy*", "table.*", "state.backend",
    "state.backend.type", "job.autoscaler.*", "s3.*",       "functions.*",       NULL};

struct reading {
    const char *file;
    struct weir_arena *arena;
    struct weir_flink_manifest *manifest;
};

static const char *text_of(const struct weir_yaml *node)
{
    return node != NULL && node->kind == WEIR_YAML_SCALAR && !weir_yaml_is_null(node) ? (const char *)node->text.data : NULL;
}

static bool is_text(const struct weir_yaml *node, const char *text)
{
    return text_of(node) != NULL && strcmp(text_of(node), text) == 0;
}

static bool matches_any(const char *name, const char *const *patterns)
{
    while (*patterns != NULL && fnmatch(*patterns, name, 0) != 0) {
        patterns++;
    }
    return *patterns != NULL;
}

bool weir_flink_manifest_is(const struct weir_yaml *root)
{
    return is_text(weir_yaml_get(root, "kind"), "FlinkDeployment") || is_text(weir_yaml_get(root, "kind"), "FlinkSessionJob");
}

static void ignore(const struct reading *reading, const char *path, const char *name)
{
    const char *before = reading->manifest->ignored;
    reading->manifest->ignored = weir_arena_fmt(reading->arena, "%s%s%s%s", before, before[0] != '\0' ? ", " : "", path, name);
}

static void ignore_others(const struct reading *reading, const struct weir_yaml *map, const char *path, const char *const *used)
{
    for (size_t i = 0; i < map->count; i++) {
        if (!matches_any((const char *)map->keys[i]->text.data, used)) {
            ignore(reading, path, (const char *)map->keys[i]->text.data);
        }
    }
}

static void add_option(const struct reading *reading, const struct weir_flag *flag, const char *value)
{
    struct weir_flink_manifest *manifest = reading->manifest;
    struct weir_given_option *options = weir_arena_alloc(reading->arena, (manifest->noptions + 1) * sizeof(*options));
    for (uint32_t i = 0; i < manifest->noptions; i++) {
        options[i] = manifest->options[i];
    }
    options[manifest->noptions++] = (struct weir_given_option){.flag = flag, .value = value};
    manifest->options = options;
}

static void add_setting(const struct reading *reading, const char *key, const char *value)
{
    add_option(reading, &weir_flag_configure, weir_arena_fmt(reading->arena, "%s=%s", key, value));
}

/* Newer manifests may nest the parts of a key. */
static enum weir_rc read_settings(const struct reading *reading, const struct weir_yaml *node, const char *key, struct weir_error *err)
{
    static const char *const starts[] = {"execution.savepoint.path", "execution.state-recovery.path", NULL};
    if (node->kind == WEIR_YAML_MAP) {
        for (size_t i = 0; i < node->count; i++) {
            const char *inner =
                weir_arena_fmt(reading->arena, "%s%s%s", key, key[0] != '\0' ? "." : "", (const char *)node->keys[i]->text.data);
            if (read_settings(reading, node->items[i], inner, err) != WEIR_OK) {
                return err->rc;
            }
        }
    } else if (matches_any(key, starts)) {
        reading->manifest->savepoint = text_of(node);
    } else if (!matches_any(key, job_settings) && key[0] != '\0') {
        ignore(reading, "spec.flinkConfiguration.", key);
    } else if (node->kind == WEIR_YAML_SEQUENCE || reading->manifest->noptions > WEIR_OPTIONS_VARS_MAX) {
        return weir_yaml_error(err, reading->file, node, "expected at most %d settings, each with one value", WEIR_OPTIONS_VARS_MAX);
    } else if (text_of(node) != NULL && key[0] != '\0') {
        add_setting(reading, key, text_of(node));
    }
    return WEIR_OK;
}

static enum weir_rc read_arguments(const struct reading *reading, const struct weir_yaml *list, struct weir_error *err)
{
    if (list == NULL || weir_yaml_is_null(list)) {
        return WEIR_OK;
    }
    struct weir_flink_manifest *manifest = reading->manifest;
    manifest->arguments = (char **)weir_arena_zalloc(reading->arena, (list->count + 1) * sizeof(*manifest->arguments));
    for (size_t i = 0; list->kind == WEIR_YAML_SEQUENCE && i < list->count && list->items[i]->kind == WEIR_YAML_SCALAR; i++) {
        manifest->arguments[manifest->narguments++] = weir_arena_strdup(reading->arena, (const char *)list->items[i]->text.data);
    }
    return list->kind == WEIR_YAML_SEQUENCE && manifest->narguments == list->count
               ? WEIR_OK
               : weir_yaml_error(err, reading->file, list, "spec.job.args must be a list of texts");
}

/* The driver's own flags come first, and one of them names the program. */
static enum weir_rc read_python_flags(const struct reading *reading, const struct weir_yaml *job, struct weir_error *err)
{
    static const char *const programs[] = {"-py", "--python", NULL}, *const interpreters[] = {"-py*exec", "--py*Executable", NULL};
    struct weir_flink_manifest *manifest = reading->manifest;
    manifest->uri = NULL;
    while (manifest->narguments >= 2 &&
           (strncmp(manifest->arguments[0], "-py", 3) == 0 || strncmp(manifest->arguments[0], "--py", 4) == 0)) {
        if (matches_any(manifest->arguments[0], programs)) {
            manifest->uri = manifest->arguments[1];
        } else if (matches_any(manifest->arguments[0], interpreters)) {
            ignore(reading, "spec.job.args ", manifest->arguments[0]);
        } else {
            return weir_yaml_error(err, reading->file, job, "%s is not supported; name the program with -py, and put its modules beside it",
                                   manifest->arguments[0]);
        }
        manifest->arguments += 2;
        manifest->narguments -= 2;
    }
    return manifest->uri != NULL ? WEIR_OK
                                 : weir_yaml_error(err, reading->file, job, "spec.job.args must name the Python program with -py");
}

static enum weir_rc read_job(const struct reading *reading, const struct weir_yaml *job, struct weir_error *err)
{
    static const char *const used[] = {"jarURI", "entryClass", "args", "parallelism", "state", "initialSavepointPath", NULL};
    struct weir_flink_manifest *manifest = reading->manifest;
    const char *main_class = text_of(weir_yaml_get(job, "entryClass")), *parallelism = text_of(weir_yaml_get(job, "parallelism"));
    const char *savepoint = text_of(weir_yaml_get(job, "initialSavepointPath"));
    manifest->uri = text_of(weir_yaml_get(job, "jarURI"));
    manifest->savepoint = savepoint != NULL && savepoint[0] != '\0' ? savepoint : manifest->savepoint;
    if (text_of(weir_yaml_get(job, "state")) != NULL && !is_text(weir_yaml_get(job, "state"), "running")) {
        return weir_yaml_error(err, reading->file, weir_yaml_get(job, "state"),
                               "the job is not to run; start the file's name with _, and stop the job with `weir stop` or --prune");
    }
    if (parallelism != NULL) {
        add_setting(reading, "parallelism.default", parallelism);
    }
    ignore_others(reading, job, "spec.job.", used);
    if (read_arguments(reading, weir_yaml_get(job, "args"), err) != WEIR_OK) {
        return err->rc;
    }
    if (main_class != NULL && strcmp(main_class, PYTHON_DRIVER) == 0) {
        return read_python_flags(reading, job, err);
    }
    if (main_class != NULL) {
        add_option(reading, &weir_flag_class, main_class);
    }
    return manifest->uri != NULL ? WEIR_OK : weir_yaml_error(err, reading->file, job, "spec.job has no jarURI");
}

enum weir_rc weir_flink_manifest_read(const struct weir_yaml *root, const char *file, struct weir_arena *arena,
                                      struct weir_flink_manifest *out_manifest, struct weir_error *err)
{
    static const char *const used[] = {"job", "flinkConfiguration", "flinkVersion", NULL};
    const struct reading reading = {file, arena, out_manifest};
    const struct weir_yaml *spec = weir_yaml_get(root, "spec"), *job = weir_yaml_get(spec, "job");
    const struct weir_yaml *settings = weir_yaml_get(spec, "flinkConfiguration");
    const char *name = text_of(weir_yaml_get(weir_yaml_get(root, "metadata"), "name"));
    const char *version = text_of(weir_yaml_get(spec, "flinkVersion"));
    *out_manifest = (struct weir_flink_manifest){.ignored = ""};
    if (job == NULL || job->kind != WEIR_YAML_MAP) {
        return weir_yaml_error(err, file, root, "it has no spec.job, so it describes a cluster; start the file's name with _ to skip it");
    }
    if (name != NULL) {
        add_setting(&reading, "pipeline.name", name);
    }
    if (version != NULL) {
        add_option(&reading, &weir_flag_flink, strncmp(version, "v1_", 3) == 0 ? "1.20" : "2.2");
    }
    ignore_others(&reading, spec, "spec.", used);
    return settings != NULL && read_settings(&reading, settings, "", err) != WEIR_OK ? err->rc : read_job(&reading, job, err);
}
