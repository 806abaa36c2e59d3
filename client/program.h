/*
 * Runs a user's program to get the SQL script of its job. A *program* is a file whose name ends in
 * .py or .jar, or an executable in the ELF format. docs/internals/host-protocol.md has the contract.
 * Programs that were written for Flink have their own launcher (client/flink/flink_launch.h).
 */
#ifndef WEIR_CLIENT_PROGRAM_H
#define WEIR_CLIENT_PROGRAM_H

#include "client/options.h"
#include "common/base/arena.h"
#include "common/base/buf.h"

/* May read the file's first bytes. */
bool weir_program_is(const char *path);

/* Runs it with the command line's arguments, and waits for its end. Its script goes into an empty
 * buffer, and what it prints goes to standard error. INVALID: it has failed, or written no script. */
enum weir_rc weir_program_run(const char *path, const struct weir_options *options, struct weir_buf *out_script, struct weir_error *err)
    WEIR_CHECKED;

/* After that run, reads one of the scripts that earlier releases wrote for the same program, if they
 * differ from today's. `number` counts from 1. False if there are no more. */
bool weir_program_read_earlier(const char *path, uint32_t number, struct weir_buf *out_script);

/* WEIR_PYTHON, or else python3. It runs programs, and also their hosts where no cluster is involved. */
const char *weir_program_default_interpreter(void);

/* The same, unless -D python.executable names another. */
const char *weir_program_interpreter(const struct weir_options *options);

/* Finds a file of this release by its path in an installation or a distribution, or else by its path in
 * a checkout. Returns NULL if it is missing. */
const char *weir_program_find_shipped(const char *shipped, const char *source, struct weir_arena *arena);

#endif
