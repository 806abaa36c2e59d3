/*
 * The format "debezium-json": an envelope with `op` and the rows `before` and `after`, which the
 * format "json" reads and writes. As in Flink, an update is written as a delete and an insert.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_DEBEZIUM_H
#define WEIR_TASKMANAGER_FORMATS_FMT_DEBEZIUM_H

#include "taskmanager/formats/format.h"

extern const struct weir_format weir__fmt_debezium;

#endif
