/*
 * Reads the files of a savepoint that Flink has written. Only Java can decode them, but neither a
 * program's JVM nor a host can open them: they may lie on S3, or outside the sandbox. So the daemons
 * hand them out in pieces. Calls block; one thread at a time.
 *
 * [FLINK-SAVEPOINT-1] Nothing is written, and only files beside a `_metadata` of Flink are read.
 */
#ifndef WEIR_COMMON_STORE_FLINK_SAVEPOINT_H
#define WEIR_COMMON_STORE_FLINK_SAVEPOINT_H

#include "common/base/buf.h"
#include "common/fs/fs.h"

#define WEIR_FLINK_METADATA_FILE "_metadata"

enum { WEIR_FLINK_PIECE_BYTES_MAX = 1 << 20 };

struct weir_flink_savepoint {
    struct weir_fs *fs; /* the caller sets these two, which stay borrowed, and zeroes the rest */
    const char *dir;
    bool is_recognized;
    char *name; /* of the file that was read last, which stays open */
    struct weir_fs_file *file;
    uint64_t file_bytes;
};

void weir_flink_savepoint_fini(struct weir_flink_savepoint *savepoint);

/* NOT_FOUND: the folder has no `_metadata` that begins like Flink's. Also the errors of fs.h. */
enum weir_rc weir_flink_savepoint_recognize(struct weir_fs *fs, const char *dir, struct weir_error *err) WEIR_CHECKED;

/* Appends up to `bytes_max` bytes of a file, and sets `file_bytes`. NOT_FOUND: the folder is not
 * recognized, or the file is missing. INVALID: the name leads out of the folder, or the piece is too large. */
enum weir_rc weir_flink_savepoint_read(struct weir_flink_savepoint *savepoint, const char *name, uint64_t offset, uint64_t bytes_max,
                                       struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

#endif
