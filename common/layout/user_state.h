/*
 * Decides whether a new version of a user's function can take over the fields of the old one's state.
 * The code itself is never compared. Pure; any thread.
 *
 * [USERSTATE-1] Fields are found by their names. A new one starts empty, and a type may change as
 *     common/expr/conversion.h allows.
 * [USERSTATE-2] Fields and maps may be removed, so that a release that added some can be taken back.
 *     A version that removes one and adds another has probably renamed it, and does not fit.
 * [USERSTATE-3] A key without stored state takes the new defaults. That includes the keys that a
 *     Python host before 0.10.0 dropped because they equalled the old ones. So a field is named if
 *     its default has changed, or if the code has and the old default is unknown.
 */
#ifndef WEIR_COMMON_LAYOUT_USER_STATE_H
#define WEIR_COMMON_LAYOUT_USER_STATE_H

#include "common/expr/spec_function.h"
#include "common/plan/opspec.h"

/* Returns why the state of `saved` does not fit, in the arena, or NULL. What has to be converted is
 * appended to `notes`, behind "; " if there are some already. */
const char *weir_user_state_compare(const struct weir_user_call *saved, const struct weir_user_call *call, struct weir_buf *notes,
                                    struct weir_arena *arena);

/* Adds to the reason for a lost state how a process function keeps it under another name. */
const char *weir_user_state_advise_uid(const char *why, const struct weir_opspec *saved, struct weir_arena *arena);

/* True if the function fails on a NULL in this column of its table argument. */
bool weir_user_state_requires_column(const struct weir_user_call *call, uint32_t argument, const char *column);

/* If a function has gained or lost `merge` or `retract`, and the operators differ for that reason,
 * says so. Else NULL. */
const char *weir_user_state_other_plan(const struct weir_opspec *saved, const struct weir_opspec *op, struct weir_arena *arena);

#endif
