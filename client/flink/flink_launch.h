/*
 * Starts a *Flink program*: a jar, or a Python file that uses PyFlink's environments. The program runs
 * with Weir's jar (client/sdk/flink) before Flink's on the class path, so that it talks to this process
 * (flink_session.h) and never starts Flink. Main thread; calls block.
 */
#ifndef WEIR_CLIENT_FLINK_FLINK_LAUNCH_H
#define WEIR_CLIENT_FLINK_FLINK_LAUNCH_H

#include "client/flink/child_process.h"
#include "client/options.h"

extern const struct weir_flag weir_flag_class, weir_flag_flink;
extern const struct weir_flag weir_flag_configure; /* -D of a command that has no daemons of its own */

/* May read the file. */
bool weir_flink_is_program(const char *path, const struct weir_options *options);

/* INVALID: -c or --flink was given, but this file is not a program that takes it. */
enum weir_rc weir_flink_check_options(const char *path, const struct weir_options *options, struct weir_error *err) WEIR_CHECKED;

/* The setting that runs a PyFlink program's functions on the program's own interpreter, since they are
 * pickled for it. The caller frees it. NULL for any other file. */
char *weir_flink_python_setting_copy(const char *path, const struct weir_options *options);

struct weir_flink_launch {
    const char *path; /* of the program, as the user has written it */
    const struct weir_options *options;
    const char *socket; /* the session's */
    int output_fd;      /* the program's standard output */
    bool keeps_2_2;     /* the jar continues a job of that runtime */
    /* Set by the launch: only the jar's overrides have chosen 1.20. Up to 0.16.0, such a jar ran on 2.2. */
    bool is_provisional;
};

/* Chooses the runtime, fetches it if it is missing, and starts the program. INVALID: the jar is damaged
 * or for a Flink that is too old. UNSUPPORTED: Java or the runtime is missing. IO. */
enum weir_rc weir_flink_launch(struct weir_flink_launch *launch, struct weir_child *out_child, struct weir_error *err) WEIR_CHECKED;

#endif
