/* The options of the connector "filesystem" that say which files a source reads. Pure. */
#ifndef WEIR_COMMON_CATALOG_FILESYSTEM_TABLE_H
#define WEIR_COMMON_CATALOG_FILESYSTEM_TABLE_H

#include "common/expr/grok.h"
#include "common/plan/table_spec.h"

/* True if the table follows a log or a folder, and so has no end. */
bool weir_filesystem_follows(const struct weir_table_spec *table);

/* Compiles source.path.regex-pattern to match whole paths. The caller destroys the pattern, which
 * is not written if the option is not set. INVALID. */
enum weir_rc weir_filesystem_path_pattern(const struct weir_table_spec *table, struct weir_grok **out_pattern,
                                          struct weir_error *err) WEIR_CHECKED;

#endif
