/*
 * Parses the expressions of flink-faker: a text in which #{provider.name 'argument','argument'}
 * stands for a made-up value. Names ignore case, underscores and a plural s. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_BUILTIN_TABLE_FAKER_EXPRESSION_H
#define WEIR_TASKMANAGER_CONNECTORS_BUILTIN_TABLE_FAKER_EXPRESSION_H

#include "taskmanager/connectors/builtin/table/faker_node.h"

/* The tree lies in the arena and borrows the text. Its size is at most WEIR_FAKER_TEXT_BYTES_MAX.
 * NULL after INVALID. */
const struct faker_node *weir__faker_expression(const char *text, struct weir_arena *arena, struct weir_error *err);

/* The first level whose daemons know all names in the text, or 0 if the connector has always had them. */
uint32_t weir__faker_expression_level(const char *text);

/* The names in turn, and then NULL. One that takes arguments may come several times. */
const char *weir__faker_name_at(uint32_t i);

#endif
