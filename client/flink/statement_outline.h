/*
 * Tells a Flink program what kind of statements a text has, so that Weir has only one SQL parser. Pure.
 */
#ifndef WEIR_CLIENT_FLINK_STATEMENT_OUTLINE_H
#define WEIR_CLIENT_FLINK_STATEMENT_OUTLINE_H

#include "common/base/slice.h"

struct json_t;

/* Returns a new object with "problems", the text of the syntax errors, and an array "statements" of:
 *
 *     kind        such as "SELECT" or "DROP_VIEW", or "OTHER" where the kind does not matter
 *     text        the statement without its semicolon
 *     path        the parts of the name that it creates, changes or uses
 *     other       the parts of the new name, if it renames a table or view
 *     sinks       the paths that its job writes to; empty if it starts none, or is a SELECT
 *     temporary   true for CREATE or DROP TEMPORARY
 *     system      true if it names a SYSTEM function
 *     replaces    true for CREATE OR REPLACE
 *     key, value  of SET and RESET
 *     subject     what SHOW lists, or the path of ADD JAR
 */
struct json_t *weir_statement_outline(struct weir_slice text);

#endif
