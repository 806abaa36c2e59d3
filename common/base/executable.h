/* Finds a program as a shell does. */
#ifndef WEIR_COMMON_BASE_EXECUTABLE_H
#define WEIR_COMMON_BASE_EXECUTABLE_H

#include "common/base/arena.h"

/* Returns the absolute path of a program, in the arena: `name` itself if it has a slash, or else the
 * first match in PATH. Returns NULL if that is no executable file. It may block on local files. */
const char *weir_executable_find(struct weir_arena *arena, const char *name);

#endif
