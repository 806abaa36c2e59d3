/*
 * Writes values in ClickHouse's format RowBinary. The server takes such bytes unchecked, and shows a
 * value that is out of range as another one, so all checks are made here. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_ROW_BINARY_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_ROW_BINARY_H

#include "common/data/value.h"
#include "taskmanager/connectors/clickhouse/ch_type.h"

/* Appends a value whose type the column takes. Returns NULL, or a static text that says why the value
 * does not fit; some of its bytes may then have been appended. If the column has a different value
 * afterwards, *change is set to a static text that says how; it is never cleared. */
const char *weir__row_binary_put(struct weir_buf *out, const struct weir_ch_type *type, const struct weir_value *value,
                                 const char **change);

/* Appends NULL, or else the type's zero or empty value. */
void weir__row_binary_put_nothing(struct weir_buf *out, const struct weir_ch_type *type);

void weir__row_binary_put_text(struct weir_buf *out, struct weir_slice text);

#endif
