/*
 * Turns the "did you mean" of a problem into an edit that an editor can offer. Pure.
 */
#ifndef WEIR_JOBMANAGER_SQL_SQL_FIX_H
#define WEIR_JOBMANAGER_SQL_SQL_FIX_H

#include "common/sql/sql_problems.h"

/* Appends the text that should stand at *pos, which is the problem's place or the misspelled word
 * in front of it. False if there is no suggestion, or if it is not about the text at that place. */
bool weir_sql_fix_find(struct weir_slice script, const char *message, struct weir_expr_pos *pos, struct weir_buf *out);

#endif
