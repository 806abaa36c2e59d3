/* Reads values in ClickHouse's format RowBinary. It reverses row_binary.h for the types that CDC tables have. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_ROW_BINARY_READ_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_ROW_BINARY_READ_H

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/data/value.h"
#include "taskmanager/connectors/clickhouse/ch_type.h"

/* Fills a value whose type is set, and is one that the column takes. A string borrows the reader's bytes or the
 * arena. Returns NULL, or a static text that says why the value cannot be read. */
const char *weir__row_binary_read(struct weir_reader *reader, const struct weir_ch_type *type, struct weir_arena *arena,
                                  struct weir_value *value);

#endif
