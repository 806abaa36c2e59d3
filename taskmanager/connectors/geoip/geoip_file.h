/*
 * A MaxMind database in memory. libmaxminddb maps its file, and the process would die of SIGBUS if
 * somebody overwrote that file. So the library gets a copy, which is charged to the job's memory and
 * shared by the job's subtasks in this process. Any thread that may block.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_GEOIP_GEOIP_FILE_H
#define WEIR_TASKMANAGER_CONNECTORS_GEOIP_GEOIP_FILE_H

#include "common/base/mem.h"
#include "common/fs/fs.h"

#include <maxminddb.h>

struct weir_geoip_file;

/* Opens the file in the state that `stat` describes. EXTERNAL: it is changing. INVALID: it is no
 * database. LIMIT: it does not fit the memory. Errors of the file system. */
enum weir_rc weir_geoip_file_open(struct weir_fs *fs, const char *path, struct weir_fs_stat stat, struct weir_mem *mem,
                                  struct weir_geoip_file **out_file, struct weir_error *err) WEIR_CHECKED;
void weir_geoip_file_close(struct weir_geoip_file *file); /* accepts NULL */

const MMDB_s *weir_geoip_file_database(const struct weir_geoip_file *file);

static inline bool weir_geoip_file_is_same(struct weir_fs_stat a, struct weir_fs_stat b)
{
    return a.id == b.id && a.bytes == b.bytes && a.modified_ms == b.modified_ms;
}

#endif
