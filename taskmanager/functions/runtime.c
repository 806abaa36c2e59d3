#include "taskmanager/functions/runtime.h"

#include "common/base/buf.h"
#include "common/base/executable.h"
#include "common/base/mem.h"
#include "taskmanager/functions/host_folder.h"

#include <stdarg.h>
#include <stdio.h>

void weir_launch_add(struct weir_launch *launch, struct weir_words *words, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t bytes = (size_t)vsnprintf(NULL, 0, format, args) + 1;
    va_end(args);
    char *word = weir_arena_alloc(launch->arena, bytes);
    va_start(args, format);
    (void)vsnprintf(word, bytes, format, args);
    va_end(args);

    const char **items = weir_arena_zalloc(launch->arena, (words->count + 2) * sizeof(*items));
    for (uint32_t i = 0; i < words->count; i++) {
        items[i] = words->items[i];
    }
    items[words->count++] = word;
    words->items = items;
}

enum weir_rc weir_launch_write(const struct weir_launch *launch, const char *path, struct weir_slice bytes, struct weir_error *err)
{
    if (launch->lib_dir[0] == '\0') {
        return WEIR_OK;
    }
    return weir__host_folder_write(weir_arena_fmt(launch->arena, "%s/%s", launch->lib_dir, path), bytes, err);
}

enum weir_rc weir_runtime_probe(const struct weir_runtime *runtime, const struct weir_config *config, struct weir_error *err)
{
    struct weir_launch launch = {.config = config,
                                 .arena = weir_arena_create(0),
                                 .lib_dir = "",
                                 .first_file = "",
                                 .memory_bytes = (uint64_t)weir_config_int(config, runtime->memory_setting)};
    enum weir_rc rc = runtime->prepare(&launch, err);
    weir_arena_destroy(launch.arena);
    return rc;
}

const char *weir_launch_find(const struct weir_launch *launch, const char *name)
{
    return weir_executable_find(launch->arena, name);
}

static enum weir_rc prepare_c(struct weir_launch *launch, struct weir_error *err)
{
    if (launch->first_file == NULL) {
        return weir_error_set(err, WEIR_INVALID, "a function in C needs its program; name it with USING FILE");
    }
    weir_launch_add(launch, &launch->argv, "%s", launch->first_file);
    return WEIR_OK;
}

const struct weir_runtime weir_runtime_c = {.name = "C", .memory_setting = WEIR_CFG_FUNCTIONS_MEMORY, .prepare = prepare_c};
