/*
 * The formats "avro" and "avro-confluent". A record of the second begins with a zero byte and the
 * id of its schema in four bytes, the most significant first.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_AVRO_H
#define WEIR_TASKMANAGER_FORMATS_FMT_AVRO_H

#include "taskmanager/formats/format.h"

extern const struct weir_format weir__fmt_avro, weir__fmt_avro_confluent;

#endif
