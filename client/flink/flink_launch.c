#include "client/flink/flink_launch.h"

#include "client/command.h"
#include "client/flink/flink_folder.h"
#include "client/interrupt.h"
#include "client/program.h"
#include "client/submission.h"
#include "client/uploaded_main.h"
#include "common/base/assert.h"
#include "common/base/embedded.h"
#include "common/base/executable.h"
#include "common/base/flink_runtime.h"
#include "common/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <limits.h>
#include <regex.h>
#include <stdlib.h>
#include <unistd.h>

#define PROVISIONAL "1.20 or 2.2" /* a verdict of weir.flink.RuntimeChoice */

enum { WORDS_MAX = 64, LOOK_MS = 100, CHOICE_MS_MAX = 10 * 60 * 1000, FETCH_MS_MAX = 2 * 60 * 60 * 1000 };

/* client/sdk/flink/build.mk makes these files. One is empty if it could not be compiled. */
#define EMBED(label, file) \
    __asm__(".pushsection .rodata\n" #label "_begin:\n.incbin \"" file "\"\n" #label "_end:\n.byte 0\n.popsection\n"); \
    WEIR_EMBEDDED const char label##_begin[]; \
    WEIR_EMBEDDED const char label##_end[]
EMBED(weir__flink_jar_1_20, "java/client-1.20.jar"); /* NOLINT(portability-no-assembler) */
EMBED(weir__flink_jar_2_2, "java/client-2.2.jar");   /* NOLINT(portability-no-assembler) */

static struct weir_slice embedded_jar(enum weir_flink flink)
{
    const char *begin = flink == WEIR_FLINK_1_20 ? weir__flink_jar_1_20_begin : weir__flink_jar_2_2_begin;
    const char *end = flink == WEIR_FLINK_1_20 ? weir__flink_jar_1_20_end : weir__flink_jar_2_2_end;
    return weir_slice(begin, (size_t)((uintptr_t)end - (uintptr_t)begin));
}

/* --- options --- */

static enum weir_rc check_flink(const struct weir_options *so_far, const char *value, struct weir_error *err)
{
    (void)so_far;
    enum weir_flink flink = WEIR_FLINK_1_20;
    if (!weir_flink_parse(value, &flink)) {
        return weir_error_set(err, WEIR_INVALID, "--flink: \"%s\" is not valid; use 1.20 for Flink 1.13 to 1.20, or 2.2 for 2.x", value);
    }
    return WEIR_OK;
}

const struct weir_flag weir_flag_class = {"-c", "--class", "CLASS", .help = "the main class of a jar", .once = true};
const struct weir_flag weir_flag_configure = {"-D", NULL, "KEY=VALUE", .help = "a default of a Flink program's configuration"};
const struct weir_flag weir_flag_flink = {NULL, "--flink", "VERSION", .help = "run a Flink program on 1.20 or 2.2", .check = check_flink};

static bool ends_with(const char *path, const char *ending)
{
    const char *dot = strrchr(path, '.');
    return dot != NULL && strcmp(dot, ending) == 0;
}

static bool matches(const char *text, const char *pattern)
{
    regex_t compiled;
    int failure = regcomp(&compiled, pattern, REG_EXTENDED | REG_NEWLINE | REG_NOSUB);
    weir_assert(failure == 0);
    bool found = regexec(&compiled, text, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

/* Programs of Weir's own SDK may import PyFlink too, for their functions. */
static bool uses_pyflink(const char *path)
{
    struct weir_buf source = {0};
    struct weir_error ignored;
    bool is_read = weir_submission_read(path, &source, &ignored) == WEIR_OK;
    weir_buf_put_u8(&source, 0);
    const char *text = (const char *)source.data;
    bool uses = is_read && matches(text, "^[ \t]*(from|import)[ \t]+pyflink") && matches(text, "(Table|Execution)Environment") &&
                !matches(text, "^[ \t]*(from[ \t]+|import[ \t]+([^#]*,[ \t]*)?)weir([^_[:alnum:]]|$)");
    weir_buf_fini(&source);
    return uses;
}

bool weir_flink_is_program(const char *path, const struct weir_options *options)
{
    return ends_with(path, ".jar") || (ends_with(path, ".py") && (weir_options_has(options, &weir_flag_flink) || uses_pyflink(path)));
}

enum weir_rc weir_flink_check_options(const char *path, const struct weir_options *options, struct weir_error *err)
{
    if (weir_options_has(options, &weir_flag_class) && !ends_with(path, ".jar")) {
        return weir_error_set(err, WEIR_INVALID, "-c names the main class of a jar, but %s is not one", path);
    }
    if (weir_options_has(options, &weir_flag_flink) && !weir_flink_is_program(path, options)) {
        return weir_error_set(err, WEIR_INVALID, "--flink applies to a jar or a PyFlink program, but %s is neither", path);
    }
    if (weir_options_has(options, &weir_flag_configure) && !weir_flink_is_program(path, options)) {
        return weir_error_set(err, WEIR_INVALID, "-D configures a Flink program, but %s is not one; use SET in a script", path);
    }
    return WEIR_OK;
}

char *weir_flink_python_setting_copy(const char *path, const struct weir_options *options)
{
    if (!ends_with(path, ".py") || !weir_flink_is_program(path, options)) {
        return NULL;
    }
    struct weir_arena *arena = weir_arena_create(0);
    const char *python = weir_executable_find(arena, weir_program_interpreter(options));
    char *setting = python != NULL ? weir_strfmt("python.executable=%s", python) : NULL;
    weir_arena_destroy(arena);
    return setting;
}

/* --- commands --- */

struct starter {
    struct weir_flink_launch *launch;
    struct weir_arena *arena;
    const char *folder;
    const char *java;
    char *java_options;                 /* of a TaskManager, one a line; or NULL */
    const char *program;                /* absolute */
    const char *jars[WEIR_FLINK_COUNT]; /* Weir's own, in the folder */
};

struct words {
    const char **items; /* ends with NULL */
    size_t count;
};

static void add(struct words *words, const char *word)
{
    words->items[words->count++] = word;
}

static struct words words_of(const struct starter *starter, const char *first)
{
    size_t room = WORDS_MAX + starter->launch->options->narguments + (starter->java_options != NULL ? strlen(starter->java_options) : 0);
    struct words words = {.items = (const char **)weir_arena_zalloc(starter->arena, room * sizeof(*words.items))};
    add(&words, first);
    return words;
}

/* The JVM only builds jobs, so its start matters more than its peak speed. */
static struct words java_command(const struct starter *starter)
{
    static const char *const options[] = {"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dfile.encoding=UTF-8"};
    struct words words = words_of(starter, starter->java);
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        add(&words, options[i]);
    }
    for (const char *const *option = weir_java_open_options; *option != NULL; option++) {
        add(&words, *option);
    }
    char *rest = starter->java_options != NULL ? weir_arena_strdup(starter->arena, starter->java_options) : NULL;
    while (rest != NULL) {
        add(&words, strsep(&rest, "\n"));
    }
    add(&words, weir_arena_fmt(starter->arena, "-Dweir.session=%s", starter->launch->socket));
    return words;
}

static enum weir_rc run_to_end(const struct words *words, int output_fd, int timeout_ms, const char *name, struct weir_error *err)
{
    struct weir_child child;
    if (weir_child_start(&child, words->items, output_fd, err) != WEIR_OK) {
        return err->rc;
    }
    for (int left_ms = timeout_ms; !weir_child_await(&child, LOOK_MS); left_ms -= LOOK_MS) {
        if (left_ms <= 0 || weir_interrupt_pending()) {
            weir_child_stop(&child);
            return weir_error_set(err, WEIR_CANCELED, "%s %s", name, left_ms <= 0 ? "has not ended in time" : "was interrupted");
        }
    }
    return weir_child_check(&child, name, err);
}

static enum weir_rc write_jar(struct starter *starter, enum weir_flink flink, struct weir_error *err)
{
    struct weir_slice bytes = embedded_jar(flink);
    if (bytes.len == 0) {
        return WEIR_OK;
    }
    const char *path = weir_arena_fmt(starter->arena, "%s/weir-%s.jar", starter->folder, weir_flink_name(flink));
    FILE *file = fopen(path, "we");
    bool is_written = file != NULL && fwrite(bytes.data, 1, bytes.len, file) == bytes.len;
    if ((file != NULL && fclose(file) != 0) || !is_written) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot write %s", path);
    }
    starter->jars[flink] = path;
    return WEIR_OK;
}

/* --- jars --- */

static enum weir_rc fetch_runtime(const struct starter *starter, enum weir_flink flink, struct weir_error *err)
{
    const char *name = weir_flink_name(flink);
    if (weir_uploaded_main_is()) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "%s needs the jars of Flink %s, and the TaskManager has none; run `deploy/flink_jars.sh %s` there",
                              starter->launch->path, name, name);
    }
    const char *script = weir_program_find_shipped("deploy/flink_jars.sh", "deploy/flink_jars.sh", starter->arena);
    struct words words = words_of(starter, script);
    add(&words, name);
    struct weir_flink_jars jars;
    if (script != NULL && run_to_end(&words, STDERR_FILENO, FETCH_MS_MAX, script, err) == WEIR_CANCELED) {
        return err->rc;
    }
    if (!weir_flink_find_jars(starter->arena, flink, &jars)) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "%s needs the jars of Flink %s, which could not be fetched; run deploy/flink_jars.sh %s, or set "
                              "FLINK_HOME to that version of Flink",
                              starter->launch->path, name, name);
    }
    return WEIR_OK;
}

/* Lets weir.flink.RuntimeChoice judge the jar by the runtimes that are installed. */
static enum weir_rc inspect_jar(const struct starter *starter, enum weir_flink *out_flink, struct weir_error *err)
{
    struct words words = java_command(starter);
    add(&words, "-cp");
    add(&words, starter->jars[starter->jars[WEIR_FLINK_2_2] != NULL ? WEIR_FLINK_2_2 : WEIR_FLINK_1_20]);
    add(&words, "weir.flink.RuntimeChoice");
    const char *verdict_path = weir_arena_fmt(starter->arena, "%s/runtime", starter->folder);
    add(&words, verdict_path);
    add(&words, starter->program);
    for (int flink = 0; flink < WEIR_FLINK_COUNT; flink++) {
        struct weir_flink_jars jars;
        bool has_jars = weir_uploaded_main_find_jars(starter->arena, (enum weir_flink)flink, &jars);
        add(&words, has_jars ? weir_flink_class_path(starter->arena, &jars) : "");
    }
    struct weir_buf verdict = {0};
    enum weir_rc rc = run_to_end(&words, STDERR_FILENO, CHOICE_MS_MAX, starter->java, err);
    if (rc == WEIR_OK) {
        rc = weir_submission_read(verdict_path, &verdict, err);
    }
    weir_buf_put_u8(&verdict, 0);
    starter->launch->is_provisional = strcmp((const char *)verdict.data, PROVISIONAL) == 0;
    if (starter->launch->is_provisional) {
        *out_flink = WEIR_FLINK_1_20;
    } else if (rc == WEIR_OK && !weir_flink_parse((const char *)verdict.data, out_flink)) {
        rc = weir_error_set(err, WEIR_INVALID, "%s %s", starter->launch->path, (const char *)verdict.data);
    }
    weir_buf_fini(&verdict);
    return rc;
}

/* A runtime that was fetched may turn out not to fit, so the jar is inspected again after each. */
static enum weir_rc choose_runtime(const struct starter *starter, enum weir_flink *out_flink, struct weir_flink_jars *out_jars,
                                   struct weir_error *err)
{
    const char *given =
        starter->launch->keeps_2_2 ? weir_flink_name(WEIR_FLINK_2_2) : weir_options_text(starter->launch->options, &weir_flag_flink);
    bool is_given = given != NULL && weir_flink_parse(given, out_flink);
    for (;;) {
        if (!is_given && inspect_jar(starter, out_flink, err) != WEIR_OK) {
            return err->rc;
        }
        if (starter->jars[*out_flink] == NULL) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "this Weir was built without Flink %s; run deploy/deps.sh, and then make again",
                                  weir_flink_name(*out_flink));
        }
        if (weir_uploaded_main_find_jars(starter->arena, *out_flink, out_jars)) {
            return WEIR_OK;
        }
        if (fetch_runtime(starter, *out_flink, err) != WEIR_OK) {
            return err->rc;
        }
    }
}

static enum weir_rc prepare_jar(const struct starter *starter, struct words *out_words, struct weir_error *err)
{
    enum weir_flink flink = WEIR_FLINK_2_2;
    struct weir_flink_jars jars;
    if (choose_runtime(starter, &flink, &jars, err) != WEIR_OK) {
        return err->rc;
    }
    const char *main_class = weir_options_text(starter->launch->options, &weir_flag_class);
    *out_words = java_command(starter);
    add(out_words, "-cp");
    add(out_words, weir_arena_fmt(starter->arena, "%s:%s", starter->jars[flink], weir_flink_class_path(starter->arena, &jars)));
    add(out_words, "weir.flink.Main");
    add(out_words, main_class != NULL ? main_class : "");
    return WEIR_OK;
}

/* --- Python --- */

/* Only the interpreter knows PyFlink's version, so the script completes the JVM's command. */
static enum weir_rc prepare_python(const struct starter *starter, struct words *out_words, struct weir_error *err)
{
    const struct weir_options *options = starter->launch->options;
    const char *python = weir_executable_find(starter->arena, weir_program_interpreter(options));
    const char *script =
        weir_program_find_shipped("python/weir/_pyflink_main.py", "client/sdk/python/weir/_pyflink_main.py", starter->arena);
    if (python == NULL) {
        return weir_error_set(err, WEIR_INVALID, "cannot find %s (WEIR_PYTHON names another interpreter)",
                              weir_program_interpreter(options));
    }
    if (script == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "Weir's Python package is missing from this installation; install Weir again");
    }
    json_t *java = json_array();
    json_t *jars = json_object();
    for (const char **word = java_command(starter).items; *word != NULL; word++) {
        (void)json_array_append_new(java, weir_json_string_of(weir_slice_str(*word)));
    }
    for (int flink = 0; flink < WEIR_FLINK_COUNT; flink++) {
        if (starter->jars[flink] != NULL) {
            (void)json_object_set_new(jars, weir_flink_name((enum weir_flink)flink), json_string(starter->jars[flink]));
        }
    }
    json_t *settings = json_pack("{s:o, s:o, s:s?}", "java", java, "jars", jars, "flink", weir_options_text(options, &weir_flag_flink));
    struct weir_buf text = {0};
    weir_json_put_line(&text, settings);
    *out_words = words_of(starter, python);
    add(out_words, script);
    add(out_words, weir_arena_strndup(starter->arena, text.data, text.len));
    add(out_words, starter->launch->path);
    weir_buf_fini(&text);
    json_decref(settings);
    return WEIR_OK;
}

/* --- both --- */

static enum weir_rc prepare(struct starter *starter, struct weir_error *err)
{
    const char *path = starter->launch->path;
    char resolved[PATH_MAX];
    const struct weir_run_folder *folder = NULL;
    if (access(path, R_OK) != 0 || realpath(path, resolved) == NULL) {
        return weir_error_errno(err, WEIR_INVALID, errno, "cannot open the program %s", path);
    }
    if (weir_flink_folder_open(&folder, err) != WEIR_OK) {
        return err->rc;
    }
    starter->program = weir_arena_strdup(starter->arena, resolved);
    starter->folder = folder->path;
    if (write_jar(starter, WEIR_FLINK_1_20, err) != WEIR_OK || write_jar(starter, WEIR_FLINK_2_2, err) != WEIR_OK) {
        return err->rc;
    }
    if (starter->jars[WEIR_FLINK_1_20] == NULL && starter->jars[WEIR_FLINK_2_2] == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "this Weir was built without Flink programs; run deploy/deps.sh, and then make again");
    }
    if (weir_uploaded_main_is()) {
        starter->java_options = weir_arena_strdup(starter->arena, weir_uploaded_main_java());
        starter->java = strsep(&starter->java_options, "\n");
        return WEIR_OK;
    }
    struct weir_java java = weir_java_find(starter->arena, "java");
    if (java.program == NULL || java.is_too_old) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "%s needs Java %d or later; install it (on Debian: default-jre-headless), or set JAVA_HOME", path,
                              WEIR_JAVA_VERSION_MIN);
    }
    starter->java = java.program;
    return WEIR_OK;
}

enum weir_rc weir_flink_launch(struct weir_flink_launch *launch, struct weir_child *out_child, struct weir_error *err)
{
    struct starter starter = {.launch = launch, .arena = weir_arena_create(0)};
    struct words words = {0};
    enum weir_rc rc = prepare(&starter, err);
    if (rc == WEIR_OK) {
        rc = ends_with(launch->path, ".py") ? prepare_python(&starter, &words, err) : prepare_jar(&starter, &words, err);
    }
    if (rc == WEIR_OK && words.items != NULL) {
        for (uint32_t i = 0; i < launch->options->narguments; i++) {
            add(&words, launch->options->arguments[i]);
        }
        rc = weir_child_start(out_child, words.items, launch->output_fd, err);
    }
    weir_arena_destroy(starter.arena);
    return rc;
}
