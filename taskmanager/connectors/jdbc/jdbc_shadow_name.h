/* The names of the tables that a rebuild creates beside a table (jdbc_shadow.h). Later releases look for the same names. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SHADOW_NAME_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SHADOW_NAME_H

#include "common/base/arena.h"

const char *weir__jdbc_shadow_name(const char *table, struct weir_arena *arena);

/* The name of a table that a swap has replaced. They are numbered from 1. */
const char *weir__jdbc_old_name(const char *table, uint32_t number, struct weir_arena *arena);

#endif
