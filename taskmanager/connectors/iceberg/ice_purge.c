#include "taskmanager/connectors/iceberg/ice_purge.h"

#include "common/base/hmap.h"

#include <strings.h>

struct purge {
    struct ice_files *files;
    const char *folder;
    int64_t deadline_ms;
    struct weir_hmap *manifests; /* that are done, by place */
};

static void remove_empty_folders(const struct purge *purge, const char *url)
{
    const char *path = weir__ice_local_path(url);
    if (path == NULL) {
        return;
    }
    char *parent = weir_strdup(path);
    struct weir_error ignored;
    for (bool is_gone = true; is_gone && weir__ice_lies_below(parent, purge->folder);) {
        *strrchr(parent, '/') = '\0';
        is_gone = weir_fs_rmdir(weir__ice_files_fs(purge->files), parent, &ignored) == WEIR_OK;
    }
    weir_free(parent);
}

/* (PURGE-1) */
static enum weir_rc remove_file(const struct purge *purge, const char *url, struct weir_error *err)
{
    if (weir_client_now_ms(weir__ice_files_client(purge->files)) > purge->deadline_ms) {
        return weir_error_set(err, WEIR_INVALID, "deleting them took more than %d s", ICE_PURGE_MS_MAX / 1000);
    }
    if (!weir__ice_lies_below(url, purge->folder)) {
        return WEIR_OK;
    }
    if (weir__ice_remove(purge->files, url, err) != WEIR_OK) {
        return err->rc;
    }
    remove_empty_folders(purge, url);
    return WEIR_OK;
}

static enum weir_rc remove_entry(void *purge, const struct ice_entry *entry, struct weir_error *err)
{
    return remove_file(purge, entry->file.path, err);
}

/* A file that is missing may have been deleted by an expiry that was interrupted. */
static enum weir_rc remove_manifest(struct purge *purge, const struct ice_manifest *manifest, struct weir_error *err)
{
    if (weir_hmap_put(purge->manifests, weir_slice_str(weir__ice_place_of(manifest->path)), purge) != NULL) {
        return WEIR_OK;
    }
    enum weir_rc rc = weir__ice_manifest_each(purge->files, manifest, remove_entry, purge, err);
    return rc == WEIR_OK || rc == WEIR_NOT_FOUND ? remove_file(purge, manifest->path, err) : rc;
}

static enum weir_rc remove_snapshot(struct purge *purge, const struct ice_snapshot *snapshot, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_manifests list = {0};
    enum weir_rc rc = weir__ice_list_read(purge->files, snapshot, arena, &list, err);
    for (size_t i = 0; rc == WEIR_OK && i < list.count; i++) {
        rc = remove_manifest(purge, &list.items[i], err);
    }
    weir_arena_destroy(arena);
    return rc == WEIR_OK || rc == WEIR_NOT_FOUND ? remove_file(purge, snapshot->manifest_list, err) : rc;
}

enum weir_rc weir__ice_purge(struct ice_files *files, const struct ice_table *table, const char *folder, struct weir_error *err)
{
    struct purge purge = {files, folder, weir_client_now_ms(weir__ice_files_client(files)) + ICE_PURGE_MS_MAX, weir_hmap_create(0)};
    const char *collects = weir__ice_pairs_get(table->properties, "gc.enabled");
    bool owns_data = collects == NULL || strcasecmp(collects, "true") == 0; /* (PURGE-2) */
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && owns_data && i < table->nsnapshots; i++) {
        rc = remove_snapshot(&purge, &table->snapshots[i], err);
    }
    for (uint32_t i = 0; rc == WEIR_OK && i <= table->nolder; i++) {
        rc = remove_file(&purge, i < table->nolder ? table->older_paths[i] : table->metadata_path, err);
    }
    weir_hmap_destroy(purge.manifests);
    return rc == WEIR_OK ? WEIR_OK
                         : weir_error_prefix(err, "the table is dropped, but you must delete its remaining files in %.200s", folder);
}
