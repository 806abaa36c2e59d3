/*
 * Sorts records into named piles, and keeps their order within each pile. What does not fit its
 * memory goes into one scratch file, however many piles there are. Blocks; one thread at a time.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FILES_SPOOL_H
#define WEIR_TASKMANAGER_CONNECTORS_FILES_SPOOL_H

#include "common/base/mem.h"
#include "common/fs/fs.h"

struct weir_spool;

/* Borrows its arguments. The file at `path` is created when it is needed, and removed by destroy. */
struct weir_spool *weir__spool_create(struct weir_fs *fs, const char *path, size_t memory_bytes, struct weir_mem *mem);
void weir__spool_destroy(struct weir_spool *spool);

enum weir_rc weir__spool_add(struct weir_spool *spool, struct weir_slice name, struct weir_slice record,
                             struct weir_error *err) WEIR_CHECKED;

/* After the last record: turns to the next pile and returns its name, or NULL. */
const char *weir__spool_next_pile(struct weir_spool *spool);

/* Gives the pile's next records, whole and joined, borrowed until the next call. END: it has no more. */
enum weir_rc weir__spool_read(struct weir_spool *spool, struct weir_slice *out_records, struct weir_error *err) WEIR_CHECKED;

#endif
