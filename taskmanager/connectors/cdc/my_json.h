/*
 * MySQL stores and logs JSON in a binary form. This module gives the text that a SELECT would. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_JSON_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_JSON_H

#include "common/base/arena.h"
#include "common/base/buf.h"

/* Appends the document's text after the changes of a partial update, which may be empty. The arena is
 * for scratch. False if the bytes are damaged, or a change does not fit the document. */
bool weir__my_json_put(struct weir_buf *out, struct weir_slice document, struct weir_slice changes, struct weir_arena *arena);

#endif
