/* Makes a manifest of Flink's operator (flink_manifest.h) a job of `weir apply`. Calls read files. */
#ifndef WEIR_CLIENT_APPLY_MANIFEST_JOB_H
#define WEIR_CLIENT_APPLY_MANIFEST_JOB_H

#include "client/options.h"
#include "common/base/arena.h"

/* If the last operand of *inout_sources is a manifest, replaces it by the program, adds the program's options and
 * arguments, and warns of the ignored fields. *out_savepoint is that of the job's first start, or NULL. The
 * results lie in the arena. Another file is left alone. INVALID. */
enum weir_rc weir_manifest_job_resolve(struct weir_options *inout_sources, struct weir_arena *arena, const char **out_savepoint,
                                       struct weir_error *err) WEIR_CHECKED;

/* The path of the program that the file names, or NULL unless it is a valid manifest. */
const char *weir_manifest_job_program(const char *path, struct weir_arena *arena);

#endif
