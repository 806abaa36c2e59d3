/*
 * Reads the job of a FlinkDeployment or FlinkSessionJob, the resources of Flink's Kubernetes operator. The
 * result is the program with the options that `weir run` would need for it. Pure.
 */
#ifndef WEIR_CLIENT_APPLY_FLINK_MANIFEST_H
#define WEIR_CLIENT_APPLY_FLINK_MANIFEST_H

#include "client/options.h"
#include "common/base/arena.h"
#include "common/base/yaml.h"

/* All of it lies in the arena, or in the manifest's tree. */
struct weir_flink_manifest {
    const char *uri;       /* of the jar, or of a PyFlink program's file */
    const char *savepoint; /* for the first start, or NULL */
    struct weir_given_option *options;
    uint32_t noptions;
    char **arguments;
    uint32_t narguments;
    const char *ignored; /* the fields that have no effect, separated by commas; may be "" */
};

bool weir_flink_manifest_is(const struct weir_yaml *root);

/* `file` names the manifest in errors. INVALID. */
enum weir_rc weir_flink_manifest_read(const struct weir_yaml *root, const char *file, struct weir_arena *arena,
                                      struct weir_flink_manifest *out_manifest, struct weir_error *err) WEIR_CHECKED;

#endif
