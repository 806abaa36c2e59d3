/*
 * Definitions as SQL text again, for SHOW CREATE and for saved sessions. Parsing the text gives the
 * same definition. Expressions are printed as they were written.
 */
#ifndef WEIR_COMMON_SQL_SQL_PRINT_H
#define WEIR_COMMON_SQL_SQL_PRINT_H

#include "common/sql/sql_statement.h"

/* Appends the pattern, in which %n stands for a name in backquotes, %q for a string in quotes, and
 * %s for plain text. Each takes one `const char *`. */
void weir_sql_print(struct weir_buf *out, const char *pattern, ...);

/* (`a`, `b`) */
void weir_sql_print_names(struct weir_buf *out, struct weir_sql_names names);

/* "AS expression" or "METADATA ..."; nothing for a physical column. */
void weir_sql_print_origin(struct weir_buf *out, const struct weir_sql_column *column);

/* " WITH (...)", with one option on each line; nothing if there is none. */
void weir_sql_print_options(struct weir_buf *out, struct weir_sql_options options);

/* What follows the name in CREATE TABLE or CREATE MODEL. */
void weir_sql_print_table(struct weir_buf *out, const struct weir_sql_table *table);

#endif
