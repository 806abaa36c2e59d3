/*
 * One listed object of S3 as a file, for code that reads files. `fs` opens it under any path; of the
 * file's functions only pread, size and close exist. A read fails with CORRUPT if the object was
 * replaced since it was listed.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FILES_OBJECT_FILE_H
#define WEIR_TASKMANAGER_CONNECTORS_FILES_OBJECT_FILE_H

#include "common/base/mem.h"
#include "common/store/store.h"

struct weir_object_file {
    /* The owner sets these, and zeroes the rest. */
    struct weir_store *store;
    struct weir_store_object object; /* each read sets its time */
    size_t ahead_bytes;              /* a request asks for at least so many */
    struct weir_mem *mem;

    struct weir_fs fs;
    struct weir_fs_file file;
    uint8_t *held; /* the answer to the last request */
    size_t held_bytes;
    uint64_t held_offset;
};

struct weir_fs *weir__object_file_fs(struct weir_object_file *file);

#endif
