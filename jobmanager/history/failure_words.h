/* What people are shown with a failure besides its text. Pure; any thread. */
#ifndef WEIR_JOBMANAGER_HISTORY_FAILURE_WORDS_H
#define WEIR_JOBMANAGER_HISTORY_FAILURE_WORDS_H

#include "common/base/slice.h"

enum { WEIR_FAILURE_LOG_LINES = 20, WEIR_FAILURE_LOG_LINES_AFTER = 6, WEIR_FAILURE_LOG_LINE_BYTES_MAX = 800 };

/* The first line of the text, with '#' for each number and each hexadecimal id. It is equal for
 * failures of one cause. The caller frees it. */
char *weir_failure_cause_copy(const char *text);

/* Picks the lines around at_ms from the logs of two daemons, in the order of their times. Lines
 * are as common/base/log.h writes them. The caller frees the text. */
char *weir_failure_log_copy(struct weir_slice one, struct weir_slice other, int64_t at_ms);

#endif
