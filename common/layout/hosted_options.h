/*
 * Judges whether the state of a hosted table fits its new options. Only the connector knows what they mean,
 * so this goes by their usual names. Pure.
 */
#ifndef WEIR_COMMON_LAYOUT_HOSTED_OPTIONS_H
#define WEIR_COMMON_LAYOUT_HOSTED_OPTIONS_H

#include "common/expr/spec_function.h"

/* The calls are those of a chain, whose arguments are the table's options. Returns why the state belongs to
 * other data, or NULL. Other changed options are added to `notes`. No text quotes a value. */
const char *weir_hosted_options_compare(const struct weir_user_call *saved, const struct weir_user_call *now, struct weir_buf *notes,
                                        struct weir_arena *arena);

#endif
