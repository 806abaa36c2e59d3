/* Starts Python with Weir's package, which lies in the program so that it fits the engine. */
#include "taskmanager/functions/runtime.h"

#include "common/base/embedded.h"
#include "common/base/mem.h"
#include "common/expr/spec_function.h"
#include "taskmanager/functions/confine.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ASK_TIMEOUT_MS = 10000 };

/* The Makefile writes the list, with one PYTHON_FILE for each module below client/sdk/python. */
#define PYTHON_FILE(number, path) \
    __asm__(".pushsection .rodata\nweir__python_" #number "_begin:\n.incbin \"client/sdk/python/" path "\"\nweir__python_" #number \
            "_end:\n.byte 0\n.popsection\n"); \
    WEIR_EMBEDDED const char weir__python_##number##_begin[]; \
    WEIR_EMBEDDED const char weir__python_##number##_end[];
#include <python/files.inc>
#undef PYTHON_FILE

struct module {
    const char *path, *begin, *end;
};

static const struct module modules[] = {
#define PYTHON_FILE(number, path) {path, weir__python_##number##_begin, weir__python_##number##_end},
#include <python/files.inc>
#undef PYTHON_FILE
    {NULL, NULL, NULL},
};

/* An interpreter PREFIX/bin/python has its libraries below PREFIX, which may also hold much else. */
static void allow_installation(struct weir_launch *launch, const char *program)
{
    static const char *const parts[] = {"bin", "lib", "lib64", "pyvenv.cfg", "ssl", "share/zoneinfo"};
    const char *name = strrchr(program, '/');
    size_t len = (size_t)(name - program);
    weir_launch_add(launch, &launch->readable, "%s", program);
    if (len < strlen("/bin") || memcmp(name - strlen("/bin"), "/bin", strlen("/bin")) != 0) {
        return;
    }
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        weir_launch_add(launch, &launch->readable, "%.*s/%s", (int)(len - strlen("/bin")), program, parts[i]);
    }
}

static bool is_script(const char *path)
{
    char start[2] = {0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!read(fd, start, sizeof(start));
        (void)close(fd);
    }
    return memcmp(start, "#!", sizeof(start)) == 0;
}

/* Runs Python as the TaskManager's user would, with no code of a job. `out` gets what it writes to
 * descriptor 3, and stays empty if it fails or takes too long. */
static void ask_python(const char *const *argv, int timeout_ms, char out[PATH_MAX])
{
    int answer[2] = {-1, -1}, life_fd = -1, null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
    memset(out, 0, PATH_MAX);
    pid_t pid = 0;
    struct weir_error ignored;
    if (null_fd >= 0 && pipe2(answer, O_CLOEXEC) == 0) {
        const struct weir_confined confined = {
            .argv = argv, .env = (const char *const *)environ, .dir = ".", .input_fd = -1, .output_fd = null_fd, .socket_fd = answer[1]};
        enum weir_rc rc = weir_confine_start(&confined, &pid, &life_fd, &ignored);
        (void)close(answer[1]);
        if (rc == WEIR_OK && poll(&(struct pollfd){.fd = answer[0], .events = POLLIN}, 1, timeout_ms) == 1) {
            (void)!read(answer[0], out, PATH_MAX - 1);
        }
        if (rc == WEIR_OK) {
            (void)kill(-pid, SIGKILL);
            (void)waitpid(pid, NULL, 0);
            (void)close(life_fd);
        }
        (void)close(answer[0]);
    }
    if (null_fd >= 0) {
        (void)close(null_fd);
    }
}

/* Returns the path of the interpreter that a script starts, which the caller frees, or NULL. */
static char *ask_interpreter_copy(const char *script)
{
    const char *const argv[] = {script, "-I", "-c", "import os, sys; os.write(3, os.fsencode(sys.executable))", NULL};
    char path[PATH_MAX];
    ask_python(argv, ASK_TIMEOUT_MS, path);
    return path[0] == '/' ? weir_strdup(path) : NULL;
}

/* pyenv and its like put a script in PATH, which a confined host could not follow. */
static const char *find_interpreter(const struct weir_launch *launch, const char *name)
{
    const char *program = weir_launch_find(launch, name);
    if (program == NULL || launch->memo == NULL || !is_script(program)) {
        return program;
    }
    if (atomic_load(launch->memo) == NULL) {
        char *none = NULL, *found = ask_interpreter_copy(program);
        if (!atomic_compare_exchange_strong(launch->memo, &none, found)) {
            weir_free(found);
        }
    }
    const char *known = atomic_load(launch->memo);
    return known != NULL ? known : program;
}

const char *weir_launch_allow_python(struct weir_launch *launch)
{
    const char *program = find_interpreter(launch, weir_config_string(launch->config, WEIR_CFG_PYTHON_EXECUTABLE));
    char target[PATH_MAX];
    if (program == NULL || realpath(program, target) == NULL) {
        return NULL;
    }
    allow_installation(launch, program); /* perhaps a virtual environment */
    allow_installation(launch, target);
    weir_launch_add(launch, &launch->readable, "/etc/%s", strrchr(target, '/') + 1); /* Debian's sitecustomize.py */

    weir_launch_add(launch, &launch->env, "PYTHONHASHSEED=0");  /* a replay must find sets in the same order */
    weir_launch_add(launch, &launch->env, "OMP_NUM_THREADS=1"); /* each task has a host already */
    return program;
}

bool weir_launch_is_wheel(const struct weir_function_def *def, uint32_t file)
{
    const char *ending = strrchr(def->files[file].name, '.');
    return def->language == WEIR_LANGUAGE_PYTHON && ending != NULL && strcmp(ending, ".whl") == 0;
}

/* weir/_environment.py describes the arguments and the cache. */
static enum weir_rc install_wheels(struct weir_launch *launch, const char *program, struct weir_error *err)
{
    struct weir_words argv = {0};
    weir_launch_add(launch, &argv, "%s", program);
    weir_launch_add(launch, &argv, "-ISB");
    weir_launch_add(launch, &argv, "%s/weir/_environment.py", launch->lib_dir);
    weir_launch_add(launch, &argv, "%s", launch->cache_dir);
    weir_launch_add(launch, &argv, "%lld", (long long)weir_config_int(launch->config, WEIR_CFG_PYTHON_CACHE_SIZE));
    weir_launch_add(launch, &argv, "%s/site-packages", launch->lib_dir);
    for (uint32_t i = 0; i < launch->def->nfiles; i++) {
        if (weir_launch_is_wheel(launch->def, i)) {
            weir_launch_add(launch, &argv, "%s=%s", launch->def->files[i].hash.text, launch->files[i]);
        }
    }
    char answer[PATH_MAX];
    ask_python(argv.items, (int)weir_config_int(launch->config, WEIR_CFG_FUNCTIONS_LOAD_TIMEOUT), answer);
    if (strcmp(answer, "ok") != 0) {
        return weir_error_set(err, WEIR_EXTERNAL, "its wheels cannot be installed: %s",
                              answer[0] != '\0' ? answer : "Python has failed, or has exceeded functions.load-timeout");
    }
    weir_launch_add(launch, &launch->env, "WEIR_WHEELS=%s/site-packages", launch->lib_dir);
    return WEIR_OK;
}

static enum weir_rc prepare(struct weir_launch *launch, struct weir_error *err)
{
    const char *program = weir_launch_allow_python(launch);
    if (program == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "the TaskManager does not find the program %s; install Python 3, or set python.executable",
                              weir_config_string(launch->config, WEIR_CFG_PYTHON_EXECUTABLE));
    }
    for (const struct module *module = modules; module->path != NULL; module++) {
        struct weir_slice bytes = weir_slice(module->begin, (size_t)((uintptr_t)module->end - (uintptr_t)module->begin));
        if (weir_launch_write(launch, module->path, bytes, err) != WEIR_OK) {
            return err->rc;
        }
    }
    const char *const words[] = {program, "-s", "-B", "-u", "-m", "weir._host"};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        weir_launch_add(launch, &launch->argv, "%s", words[i]);
    }
    weir_launch_add(launch, &launch->env, "PYTHONPATH=%s", launch->lib_dir);
    weir_launch_add(launch, &launch->env, "PYTHONFAULTHANDLER=1");
    return launch->cache_dir != NULL ? install_wheels(launch, program, err) : WEIR_OK;
}

const struct weir_runtime weir_runtime_python = {.name = "Python", .memory_setting = WEIR_CFG_FUNCTIONS_MEMORY, .prepare = prepare};
