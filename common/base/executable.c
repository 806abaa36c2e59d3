#include "common/base/executable.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_program(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0;
}

const char *weir_executable_find(struct weir_arena *arena, const char *name)
{
    if (strchr(name, '/') != NULL) {
        char here[4096];
        bool is_relative = name[0] != '/' && getcwd(here, sizeof(here)) != NULL;
        const char *path = weir_arena_fmt(arena, "%s%s%s", is_relative ? here : "", is_relative ? "/" : "", name);
        return is_program(path) ? path : NULL;
    }
    const char *list = getenv("PATH"); /* NOLINT(concurrency-mt-unsafe): no thread changes the environment */
    for (const char *at = list != NULL ? list : "/usr/local/bin:/usr/bin:/bin"; *at != '\0';) {
        size_t len = strcspn(at, ":");
        const char *path = weir_arena_fmt(arena, "%.*s/%s", (int)len, at, name);
        if (path[0] == '/' && len > 0 && is_program(path)) {
            return path;
        }
        at += at[len] == ':' ? len + 1 : len;
    }
    return NULL;
}
