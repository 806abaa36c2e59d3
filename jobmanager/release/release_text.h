/*
 * Prepares a job's text for being kept and shown. The planner refuses passwords that are written out,
 * but a text can still have secrets: in an HTTP header, in a URL, in a table that the job does not use,
 * or in a comment. They are replaced before the text is stored. Going back to a release does not need
 * them, because it runs that release's graph.
 *
 * A value is secret if the name of its option or URL parameter says so, and it has no ${file:...} or
 * ${env:...}. Pure; any thread.
 */
#ifndef WEIR_JOBMANAGER_RELEASE_RELEASE_TEXT_H
#define WEIR_JOBMANAGER_RELEASE_RELEASE_TEXT_H

#include "proto/release_record.h"

#define WEIR_RELEASE_HIDDEN "<hidden-secret>"

enum { WEIR_RELEASE_TEXT_BYTES_MAX = 128 << 10 };

/* The text as UTF-8 and without its secrets, in the arena. It is "" if the text is too long to be kept,
 * has a NUL, or is no valid YAML although it should be. */
const char *weir_release_text_hide(struct weir_slice text, enum weir_release_language language, struct weir_arena *arena);

bool weir_release_text_is_secret(struct weir_slice option);

#endif
