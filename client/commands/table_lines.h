/* The status of a job's CDC tables as text. `tables` is the array of the HTTP API, or NULL. Pure. */
#ifndef WEIR_CLIENT_COMMANDS_TABLE_LINES_H
#define WEIR_CLIENT_COMMANDS_TABLE_LINES_H

#include "common/base/buf.h"

struct json_t;

/* For `weir status`: one line for all tables, and with details one for each. */
void weir_table_lines_put(const struct json_t *tables, bool with_details, struct weir_buf *out);

/* For `weir verify`: the counts of each table, and then its example keys and what to do. */
void weir_table_lines_put_report(const struct json_t *tables, size_t width_max, struct weir_buf *out);

/* True if the table's last verification has succeeded, and has left no difference. */
bool weir_table_lines_is_equal(const struct json_t *table);

#endif
