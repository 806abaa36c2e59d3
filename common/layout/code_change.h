/*
 * Finds users' functions whose code differs between two versions of a job.
 *
 * A file of code mostly has several functions, so a new hash does not tell that a function computes
 * something else. State is therefore matched by the functions' names, and a new hash only gives a
 * warning. The body of an inline function is a part of its expression, like that of a SQL function.
 *
 * Pure; any thread.
 */
#ifndef WEIR_COMMON_LAYOUT_CODE_CHANGE_H
#define WEIR_COMMON_LAYOUT_CODE_CHANGE_H

#include "common/expr/spec_function.h"
#include "common/plan/jobgraph.h"

bool weir_code_change_is_same(const struct weir_function_def *a, const struct weir_function_def *b);

/* Returns a flag for each user call of the saved job, in the arena. One is set for each function that
 * the operator calls, and that the saved job had with other code. */
bool *weir_code_change_find(const struct weir_jobgraph *saved, const struct weir_opspec *op, struct weir_arena *arena);

/* True if the operator evaluates a JSON path, whose result depends on the job's plan version (MATCH-11). */
bool weir_code_change_has_json_path(const struct weir_opspec *op);

/* The names of the functions whose flags are set, with commas between them. NULL if there is none. */
const char *weir_code_change_names(const struct weir_jobgraph *saved, const bool *changed, struct weir_arena *arena);

#endif
