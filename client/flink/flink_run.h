/*
 * `weir run` for a Flink program. Its statements run on the cluster while its main method goes on, and
 * the jobs that it has not waited for are then followed as those of a script are. Main thread.
 *
 * [FLINK-RUN-1] A SELECT runs for as long as the program may still read it, however slowly it does.
 *     It is cancelled when the program ends.
 */
#ifndef WEIR_CLIENT_FLINK_FLINK_RUN_H
#define WEIR_CLIENT_FLINK_FLINK_RUN_H

#include "client/command.h"

/* The program is the command's only operand. `savepoint` is the absolute path of -s, or NULL. */
enum weir_rc weir_flink_run(const struct weir_options *options, struct weir_gateway *gateway, const char *savepoint,
                            enum weir_exit *out_exit, struct weir_error *err) WEIR_CHECKED;

#endif
