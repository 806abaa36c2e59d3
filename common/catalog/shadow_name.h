/* The names of the tables that a rebuild creates beside a table (COPY-13). Later releases look for the same names. Pure. */
#ifndef WEIR_COMMON_CATALOG_SHADOW_NAME_H
#define WEIR_COMMON_CATALOG_SHADOW_NAME_H

#include "common/base/arena.h"

enum { WEIR_SHADOW_OLD_MAX = 20 }; /* old tables beside one table */

/* The text of WEIR_WARN_OLD_TABLE_KEPT, which the table's quoted name follows. */
#define WEIR_SHADOW_OLD_WARNING "it was rebuilt with new column types, and the old table is kept. To free its space, run: DROP TABLE "

/* A sink reports this as a rejection (CDC-15), so that the table is written again before any swap. */
#define WEIR_SHADOW_LOST "its shadow table was dropped during the rebuild, and is filled again"

/* An obstacle to the swap. */
#define WEIR_SHADOW_GONE "its shadow table is gone; `weir release` starts the rebuild again"

const char *weir_shadow_name(const char *table, struct weir_arena *arena);

/* The name of a table that a swap has replaced. They are numbered from 1. */
const char *weir_shadow_old_name(const char *table, uint32_t number, struct weir_arena *arena);

#endif
