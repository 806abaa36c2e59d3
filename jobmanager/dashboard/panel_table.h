/*
 * Finds the table whose database answers a panel's query. Pure.
 */
#ifndef WEIR_JOBMANAGER_DASHBOARD_PANEL_TABLE_H
#define WEIR_JOBMANAGER_DASHBOARD_PANEL_TABLE_H

#include "common/catalog/stored_catalog.h"
#include "common/plan/jobgraph.h"

/* Each copies the table's name, connector and options into the arena, and sets nothing else.
 * NOT_FOUND; INVALID: no database that takes queries is behind the table. */
enum weir_rc weir_panel_table_of_job(const struct weir_jobgraph *graph, const char *name, struct weir_arena *arena,
                                     struct weir_table_spec *out_table, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir_panel_table_of_catalog(const struct weir_stored_catalog *catalog, const char *name,
                                         struct weir_arena *arena, struct weir_table_spec *out_table,
                                         struct weir_error *err) WEIR_CHECKED;

#endif
