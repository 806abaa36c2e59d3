#include "common/store/flink_savepoint.h"

#include "common/base/mem.h"
#include "common/store/fs_s3.h"
#include "common/store/store.h"

static const uint8_t magic[] = {0x49, 0x60, 0x67, 0x2d};

void weir_flink_savepoint_fini(struct weir_flink_savepoint *savepoint)
{
    weir_fs_close(savepoint->file);
    weir_free(savepoint->name);
    savepoint->file = NULL;
    savepoint->name = NULL;
}

/* A pipe would block its reader for ever. */
static enum weir_rc open_file(struct weir_flink_savepoint *savepoint, const char *name, struct weir_error *err)
{
    weir_flink_savepoint_fini(savepoint);
    char *path = weir_strfmt("%s/%s", savepoint->dir, name);
    struct weir_fs_stat stat = {0};
    enum weir_rc rc = weir_fs_stat(savepoint->fs, path, &stat, err);
    if (rc == WEIR_OK && (stat.is_dir || stat.is_special)) {
        rc = weir_error_set(err, WEIR_NOT_FOUND, "%s is not a regular file", path);
    }
    if (rc == WEIR_OK) {
        rc = weir_fs_open(savepoint->fs, path, WEIR_FS_READ, &savepoint->file, err);
    }
    if (rc == WEIR_OK) {
        weir_fs_s3_read_sparsely(savepoint->file); /* callers ask for large pieces, or for a header only */
        savepoint->name = weir_strdup(name);
        savepoint->file_bytes = stat.bytes;
    }
    weir_free(path);
    return rc;
}

enum weir_rc weir_flink_savepoint_recognize(struct weir_fs *fs, const char *dir, struct weir_error *err)
{
    struct weir_flink_savepoint savepoint = {.fs = fs, .dir = dir};
    uint8_t head[sizeof(magic)] = {0};
    size_t got = 0;
    enum weir_rc rc = open_file(&savepoint, WEIR_FLINK_METADATA_FILE, err);
    if (rc == WEIR_OK) {
        rc = weir_fs_pread(savepoint.file, 0, head, sizeof(head), &got, err);
    }
    if (rc == WEIR_OK && memcmp(head, magic, sizeof(magic)) != 0) {
        rc = weir_error_set(err, WEIR_NOT_FOUND, "%s/" WEIR_FLINK_METADATA_FILE " is damaged, or Flink did not write it", dir);
    }
    weir_flink_savepoint_fini(&savepoint);
    return rc;
}

enum weir_rc weir_flink_savepoint_read(struct weir_flink_savepoint *savepoint, const char *name, uint64_t offset, uint64_t bytes_max,
                                       struct weir_buf *out, struct weir_error *err)
{
    if (!weir_store_name_is_valid(name) || strchr(name, '/') != NULL || bytes_max > WEIR_FLINK_PIECE_BYTES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "expected the name of a file in %s, and a length of at most %d bytes", savepoint->dir,
                              WEIR_FLINK_PIECE_BYTES_MAX);
    }
    if (!savepoint->is_recognized && weir_flink_savepoint_recognize(savepoint->fs, savepoint->dir, err) != WEIR_OK) {
        return err->rc;
    }
    savepoint->is_recognized = true;
    bool is_open = savepoint->name != NULL && strcmp(savepoint->name, name) == 0;
    if (!is_open && open_file(savepoint, name, err) != WEIR_OK) {
        return err->rc;
    }
    size_t got = 0;
    if (bytes_max > 0 && offset < savepoint->file_bytes &&
        weir_fs_pread(savepoint->file, offset, weir_buf_reserve(out, bytes_max), bytes_max, &got, err) != WEIR_OK) {
        return err->rc;
    }
    out->len += got;
    return WEIR_OK;
}
