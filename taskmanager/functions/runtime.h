/*
 * A runtime says how the hosts of one language are started. The launcher does the rest: it makes
 * the folders, confines the process, and watches it.
 *
 * [RUNTIME-1] A host runs in an empty private folder, which is also its HOME and TMPDIR. It can read
 *     the system's libraries, its code, `functions.paths`, and what its runtime adds here.
 * [RUNTIME-2] A shared runtime has one process for each attempt of a job. For each byte that this
 *     process reads from its standard input, it connects to the Unix socket "engine.sock" in its
 *     folder, and serves that connection as one host. It exits when the input ends.
 */
#ifndef WEIR_TASKMANAGER_FUNCTIONS_RUNTIME_H
#define WEIR_TASKMANAGER_FUNCTIONS_RUNTIME_H

#include "common/base/arena.h"
#include "common/base/config.h"

#define WEIR_HOST_PATH "/usr/local/bin:/usr/bin:/bin" /* the PATH of a host */

struct weir_function_def;

/* A list of texts that ends with NULL once it has any. {0} is empty. */
struct weir_words {
    const char **items;
    uint32_t count;
};

/* What a runtime is told, and what it fills in. */
struct weir_launch {
    const struct weir_config *config;
    struct weir_arena *arena;
    const char *lib_dir;                 /* an empty folder for Weir's own files, which the host can only read; "" in a probe */
    const char *work_dir;                /* the host's own, writable folder; NULL in a probe */
    const char *first_file;              /* the path of the first function's first file; NULL if it has none */
    const struct weir_function_def *def; /* the first function; NULL in a probe */
    const char *const *files;            /* the paths of its files */
    const char *cache_dir;               /* outlives the host; NULL unless the function has wheels */
    uint64_t memory_bytes;               /* the value of the runtime's memory_setting */
    bool is_for_describe;                /* the host only answers the planner */
    _Atomic(char *) *memo;               /* a text that the runtime may set once, and that the launcher frees; may be NULL */

    struct weir_words argv;     /* the first is the program's absolute path */
    struct weir_words env;      /* "NAME=value", besides WEIR_HOST, HOME, TMPDIR, PATH and LANG */
    struct weir_words readable; /* files and folders to read and run; a missing one is skipped */
    bool keeps_cwd;             /* a shared host starts in the daemon's working directory, and has work_dir open as descriptor 3 */
};

struct weir_runtime {
    const char *name;                    /* for messages: "Python" */
    bool is_shared;                      /* RUNTIME-2 */
    enum weir_config_key memory_setting; /* the resident memory at which the process is killed */
    /* It may block on local files. Any thread. An error says what to install or to set. */
    enum weir_rc (*prepare)(struct weir_launch *launch, struct weir_error *err);
};

extern const struct weir_runtime weir_runtime_c, weir_runtime_python, weir_runtime_java;

/* Finds out whether this machine has what the runtime needs, without starting a host or writing a
 * file. The error is that of `prepare`. */
enum weir_rc weir_runtime_probe(const struct weir_runtime *runtime, const struct weir_config *config, struct weir_error *err) WEIR_CHECKED;

/* Appends a formatted word to one of the lists. */
void weir_launch_add(struct weir_launch *launch, struct weir_words *words, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Writes a file below lib_dir, and makes the folders of its relative path. IO. */
enum weir_rc weir_launch_write(const struct weir_launch *launch, const char *path, struct weir_slice bytes, struct weir_error *err)
    WEIR_CHECKED;

/* The absolute path of a program: `name` itself if it has a slash, else the first match in the
 * TaskManager's PATH. It lies in the arena. NULL if that is no executable file. */
const char *weir_launch_find(const struct weir_launch *launch, const char *name);

/* Whether that file of a function is a wheel, which is unpacked for its hosts. */
bool weir_launch_is_wheel(const struct weir_function_def *def, uint32_t file);

/* Lets the host run the interpreter of python.executable, and returns its path. NULL if there is none. */
const char *weir_launch_allow_python(struct weir_launch *launch);

#endif
