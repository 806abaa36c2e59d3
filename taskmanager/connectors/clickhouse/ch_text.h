/*
 * ClickHouse's SQL text, as far as its catalog prints it: lists, brackets, names and literals. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_TEXT_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_TEXT_H

#include "common/base/arena.h"
#include "common/base/buf.h"

/* Takes what stands before the first `mark` outside all quotes and brackets, and the mark too. Without
 * such a mark it takes everything. The result has no blanks at its ends. */
struct weir_slice weir__ch_take_until(struct weir_slice *rest, const char *mark);

/* Takes a name, which may stand in backticks, or a literal in single quotes. The result lies in the
 * arena, without quotes and escapes. Its data is NULL if the text begins with anything else. */
struct weir_slice weir__ch_take_name(struct weir_slice *rest, struct weir_arena *arena);

/* Takes "(...)" and returns what is inside. The result is empty if the text begins with no bracket. */
struct weir_slice weir__ch_take_brackets(struct weir_slice *rest);

/* Appends the text between quotes: ` for a name, and ' for a literal. */
void weir__ch_put_quoted(struct weir_buf *sql, char quote, const char *text);

#endif
