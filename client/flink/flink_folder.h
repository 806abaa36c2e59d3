/*
 * The private folder of a command that runs Flink or Python programs. It holds Weir's jar, the session's socket
 * and the files that a program writes for its scripts, such as serialized functions. Commands upload
 * those files after the program has ended, so the folder lasts as long as the process. One thread.
 *
 * [FLINK-FOLDER-1] The folder is removed however the process ends. If it is killed, a child process
 *     does that.
 * [FLINK-FOLDER-2] A script names a file of the folder as "program:/NAME". Its text is therefore the
 *     same in every run, which `weir apply` relies on to recognize an unchanged job.
 */
#ifndef WEIR_CLIENT_FLINK_FLINK_FOLDER_H
#define WEIR_CLIENT_FLINK_FLINK_FOLDER_H

#include "client/local/run_folder.h"
#include "common/base/arena.h"

/* Creates the folder at the first call. IO. */
enum weir_rc weir_flink_folder_open(const struct weir_run_folder **out_folder, struct weir_error *err) WEIR_CHECKED;

/* The file that a script means by `path` (FLINK-FOLDER-2), or NULL for any other kind of path. */
const char *weir_flink_folder_resolve(const char *path, struct weir_arena *arena);

#endif
