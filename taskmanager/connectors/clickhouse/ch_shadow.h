/*
 * (COPY-13) Rebuilds a table whose key needs another type, which ClickHouse cannot alter. The job fills a *shadow table*, which
 * has the table's own definition with the new types. A swap then renames both, and keeps the old table. The functions block on the link.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_SHADOW_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_SHADOW_H

#include "common/catalog/catalog_hooks.h"
#include "taskmanager/connectors/clickhouse/ch_link.h"

/* Describes the table that the link's client writes or verifies, which is the shadow table during a rebuild. *out_name is its name
 * within the database, and lies in the arena or the client's table. */
enum weir_rc weir__ch_shadow_describe_own(struct weir_ch_link *link, struct weir_arena *arena, struct weir_ch_target *out_target,
                                          const char **out_name, struct weir_error *err) WEIR_CHECKED;

/* INVALID if the table has something that would stay with the old table in a swap, or if the user lacks a privilege. The text is a
 * clause. `written` has the job's columns. */
enum weir_rc weir__ch_shadow_check(struct weir_ch_link *link, struct weir_catalog_place place, const struct weir_ch_target *target,
                                   const struct weir_schema *written, struct weir_arena *arena, struct weir_error *err) WEIR_CHECKED;

/* Creates the shadow table, or with only_tries just checks that it can be defined. `types` has each column's new type, or NULL
 * if it keeps its own. INVALID. */
enum weir_rc weir__ch_shadow_create(struct weir_ch_link *link, struct weir_catalog_place place, const struct weir_ch_target *target,
                                    const char *const *types, bool only_tries, struct weir_arena *arena, struct weir_error *err)
    WEIR_CHECKED;

/* The shadow table exists. The server renames one table after the other, so an interrupted swap leaves no table of that name. */
enum weir_rc weir__ch_shadow_swap(struct weir_ch_link *link, struct weir_catalog_place place, bool has_table, struct weir_arena *arena,
                                  struct weir_error *err) WEIR_CHECKED;

/* Warns of each old table that a swap of this one has left. */
enum weir_rc weir__ch_shadow_warn_of_old(struct weir_ch_link *link, struct weir_catalog_place place, struct weir_arena *arena,
                                         struct weir_error *err) WEIR_CHECKED;

#endif
