/*
 * Decides whether `weir sql` or `weir run` works on a cluster or by itself.
 */
#ifndef WEIR_CLIENT_LOCAL_LOCAL_CHOICE_H
#define WEIR_CLIENT_LOCAL_LOCAL_CHOICE_H

#include "client/command.h"
#include "client/local/local_cluster.h"
#include "client/sql/script_files.h"

enum { WEIR_LOCAL_SETTINGS_MAX = 3 };

/* What the command is going to run. */
struct weir_local_work {
    struct weir_slice texts[2];            /* in their order, with their variables filled in; may be empty */
    const char *names[2];                  /* of the texts; NULL where there is none */
    const struct weir_script_files *files; /* if a text was joined of files; may be NULL */
    bool is_sql;
    bool takes_defines;                            /* on a cluster, -D sets its jobs' settings */
    const char *savepoint;                         /* or NULL */
    const char *settings[WEIR_LOCAL_SETTINGS_MAX]; /* each "KEY=VALUE", which -D overrides; the first NULL ends them */
};

/* Starts weir-local if --local or --state asks for it. It also does, and says so, if no cluster is
 * named, none listens at the default address, and the work needs none. Otherwise *out_local is left
 * alone. Options that contradict each other set *out_exit. */
enum weir_rc weir_local_choose(const struct weir_options *options, const struct weir_local_work *work, struct weir_gateway *gateway,
                               struct weir_local_cluster **out_local, enum weir_exit *out_exit, struct weir_error *err) WEIR_CHECKED;

/* `script` has the work's first text. If an earlier release made the folder of --state for the same
 * program, this replaces both by the script that it wrote, so that the same requests are sent again. */
void weir_local_restore_script(const struct weir_options *options, struct weir_local_work *work, struct weir_buf *script);

/* True if the script changes or asks for something that outlasts its session. Pure. */
bool weir_local_script_needs_cluster(struct weir_slice text);

#endif
