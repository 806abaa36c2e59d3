#include "jobmanager/checkpoint/ckpt_copy.h"

#include "common/base/failpoint.h"
#include "common/base/mem.h"
#include "common/store/store_dir.h"
#include "jobmanager/checkpoint/storage.h"

static enum weir_rc copy_one(const char *dir, const char *name, struct weir_store *to, struct weir_error *err)
{
    char *path = weir_strfmt("%s/%s", dir, name);
    enum weir_rc rc = weir_store_put(to, name, path, err);
    WEIR_FAILPOINT("jm.copy_file");
    weir_free(path);
    return rc;
}

/* Tasks that run below WEIR_LEVEL_0_3 have files beside their own that no manifest lists. */
static enum weir_rc copy_folder(const char *dir, struct weir_store *to, struct weir_error *err)
{
    struct weir_fs_names names = {0};
    enum weir_rc rc = weir_fs_names_read(to->fs, dir, &names, err);
    for (size_t i = 0; rc == WEIR_OK && i < names.len; i++) {
        const char *name = names.items[i].name;
        if (!names.items[i].is_dir && name[0] != '_' && name[0] != '.') {
            rc = copy_one(dir, name, to, err);
        }
    }
    weir_fs_names_fini(&names);
    return rc;
}

static enum weir_rc copy_shared(const char *dir, const struct weir_shared_file *file, struct weir_store *to,
                                struct weir_error *err)
{
    char *shared_dir = weir_shared_dir_copy(to->fs, dir, file->name);
    enum weir_rc rc = copy_one(shared_dir, file->name, to, err);
    if (rc == WEIR_OK && weir_store_verify(to, file->name, file->content, err) != WEIR_OK) {
        rc = weir_error_prefix(err, "copying from %s", shared_dir);
    }
    weir_free(shared_dir);
    return rc;
}

static enum weir_rc complete_part(const char *dir, const struct weir_ckpt_handle *handle, struct weir_store *to,
                                  struct weir_error *err)
{
    struct weir_ckpt_handle copied = *handle;
    char *path = weir_strfmt("%s/%s", to->root, weir_ckpt_handle_name(handle));
    copied.path = path;
    enum weir_rc rc = weir_ckpt_verify_part(to->fs, &copied, err);
    weir_free(path);
    if (rc != WEIR_OK) {
        return weir_error_prefix(err, "copying from %s", dir);
    }
    for (size_t i = 0; rc == WEIR_OK && i < handle->shared.len; i++) {
        rc = copy_shared(dir, &handle->shared.items[i], to, err);
    }
    return rc;
}

enum weir_rc weir_ckpt_copy(struct weir_fs *fs, const char *metadata_path, const char *to_dir, struct weir_error *err)
{
    char *dir = weir_fs_dirname_copy(metadata_path);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_store *to = weir_store_dir_create(fs, to_dir);
    struct weir_ckpt_manifest manifest = {0};
    enum weir_rc rc = weir_ckpt_open(fs, dir, arena, &manifest, err);
    if (rc == WEIR_OK) {
        rc = copy_folder(dir, to, err);
    }
    for (uint32_t i = 0; rc == WEIR_OK && i < manifest.nhandles; i++) {
        rc = complete_part(dir, &manifest.handles[i], to, err);
    }
    if (rc == WEIR_OK) {
        rc = copy_one(dir, "_metadata", to, err);
    }
    weir_store_destroy(to);
    weir_arena_destroy(arena);
    weir_free(dir);
    return rc;
}
