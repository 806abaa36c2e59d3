/*
 * Deletes the files of a table that has just been dropped from a catalog without a server. Blocks.
 *
 * [PURGE-1] A file is deleted only if the table's metadata names it, and it lies below the table's own
 *     folder. So imported files stay, and so does whatever else is in that folder.
 * [PURGE-2] No data file or manifest is deleted if `gc.enabled` is false, since other tables may share it.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PURGE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_PURGE_H

#include "taskmanager/connectors/iceberg/ice_files.h"

enum { ICE_PURGE_MS_MAX = 15000 };

/* `folder` is the table's own, without a slash at its end. Local folders that become empty are removed
 * too, up to that one. An error says that the table is dropped, and that files remain. */
enum weir_rc weir__ice_purge(struct ice_files *files, const struct ice_table *table, const char *folder, struct weir_error *err)
    WEIR_CHECKED;

#endif
