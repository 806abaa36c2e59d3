/*
 * Formats a job's warnings for people. `job` is a document with the members `warnings` and
 * `warning-records`. A warning without a record, as from a JobManager of 0.9.0, is shown in full. Pure.
 */
#ifndef WEIR_CLIENT_WARNING_LINES_H
#define WEIR_CLIENT_WARNING_LINES_H

#include "common/base/buf.h"

#include <stdbool.h>

struct json_t;

/* The first sentence of the warning with this text. Borrowed from `job` or `text`. */
const char *weir_warning_lines_summary(const struct json_t *job, const char *text);

/* Whether the warning reports one of the `changes` of a plan, which may be NULL. */
bool weir_warning_lines_repeats(const struct json_t *job, const char *text, const struct json_t *changes);

/* Appends the warnings as lines of `weir status`. */
void weir_warning_lines_put(const struct json_t *job, bool with_details, struct weir_buf *out);

/* Appends a line for each warning of a release's dry run. */
void weir_warning_lines_put_planned(const struct json_t *plan, struct weir_buf *out);

#endif
