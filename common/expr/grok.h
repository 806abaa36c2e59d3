/*
 * Patterns that take named fields out of a text. A pattern is a regular expression in Java's
 * syntax, whose named groups are the fields. A grok pattern may also hold %{NAME}, which stands for
 * a pattern of grok_patterns.def, and %{NAME:field}, which makes a field of what that matches.
 *
 * [GROK-1] A pattern is searched for; ^ and $ tie it to the ends of the text.
 * [GROK-2] If %{NAME:field} names a field several times, the first that took part gives its text.
 * [GROK-3] The work for one text is bounded by a constant plus a multiple of its length.
 */
#ifndef WEIR_COMMON_EXPR_GROK_H
#define WEIR_COMMON_EXPR_GROK_H

#include "common/base/error.h"
#include "common/base/slice.h"

enum weir_grok_syntax { WEIR_GROK_REGEX, WEIR_GROK_NAMES };

struct weir_grok; /* one thread at a time */

/* INVALID: the pattern is wrong, or uses what is not supported. */
enum weir_rc weir_grok_create(const char *pattern, enum weir_grok_syntax syntax, struct weir_grok **out_grok,
                              struct weir_error *err) WEIR_CHECKED;
void weir_grok_destroy(struct weir_grok *grok); /* accepts NULL */

/* The number by which weir_grok_field knows a field. INVALID: the message lists the fields. */
enum weir_rc weir_grok_find_field(const struct weir_grok *grok, const char *name, uint32_t *out_field,
                                  struct weir_error *err) WEIR_CHECKED;

/* NOT_FOUND: the text does not match. LIMIT: see GROK-3. DATA: the text is not UTF-8. */
enum weir_rc weir_grok_match(struct weir_grok *grok, struct weir_slice text) WEIR_CHECKED;

/* What the last match has cost, in the units of common/base/effort.h. */
uint64_t weir_grok_effort(const struct weir_grok *grok);

/* A part of the text that matched last. False if the field took no part in the match. */
bool weir_grok_field(const struct weir_grok *grok, uint32_t field, struct weir_slice *out_text);

#endif
