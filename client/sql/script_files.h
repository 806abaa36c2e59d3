/*
 * Several files as one script. The cluster gets one text under the first file's name, and checks
 * all of it before anything runs. The places in its messages are translated back here.
 */
#ifndef WEIR_CLIENT_SQL_SCRIPT_FILES_H
#define WEIR_CLIENT_SQL_SCRIPT_FILES_H

#include "client/flink/flink_record.h"
#include "client/options.h"
#include "common/base/buf.h"

/* {0} stands for a single text, whose places need no translation. */
struct weir_script_files {
    const char *const *names;                         /* borrowed from the options */
    uint32_t lines_before[WEIR_OPTIONS_OPERANDS_MAX]; /* in the joined text, before each file */
    uint32_t count;
};

/* Replaces each ${var:NAME} in a script or a job file by what --var says. INVALID, LIMIT. */
enum weir_rc weir_script_fill_variables(const struct weir_options *options, const char *name, bool is_sql, struct weir_buf *text,
                                        struct weir_error *err) WEIR_CHECKED;

/* Reads a file into an empty buffer. A program is run instead, and gives its script. A Flink program
 * needs the planner, and is refused if that is NULL. */
enum weir_rc weir_script_read(const struct weir_options *options, const char *name, const struct weir_flink_planner *planner,
                              struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* Reads the command's operands into an empty buffer, and fills in their variables. A single one may
 * also be a job file or a program. Fails as weir_submission_read does. */
enum weir_rc weir_script_files_read(struct weir_script_files *files, const struct weir_options *options,
                                    const struct weir_flink_planner *planner, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* As weir_program_read_earlier, but it replaces the buffer's content, and fills in the variables. */
bool weir_script_read_earlier(const struct weir_options *options, const char *name, uint32_t number, struct weir_buf *out);

/* Turns a line of the joined text into the line of its file, and returns that file's index. */
uint32_t weir_script_files_locate(const struct weir_script_files *files, uint32_t *line);

/* Translates the lines of a message that begin with "NAME:LINE:" or "LINE |". The caller frees it. */
char *weir_script_files_translate_copy(const struct weir_script_files *files, const char *message);

void weir_script_files_translate_error(const struct weir_script_files *files, struct weir_error *err);

struct json_t;

/* "FILE:LINE:COLUMN: text" for a notice of an answer. `name` is that of a single text. The caller frees it. */
char *weir_script_files_notice_copy(const struct weir_script_files *files, const char *name, const struct json_t *notice);

/* Prints the answer's "notices" as warnings. */
void weir_script_files_print_notices(const struct weir_script_files *files, const char *name, const struct json_t *answer);

#endif
